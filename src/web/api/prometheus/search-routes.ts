// /api/v1/search/*: names and values for autocompletion, scored, as lines of JSON. Source: prometheus
// web/api/v1/search.go.
import { PromhiveError } from '../../../core/base/errors.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import { compareText, metricNameLabel, quote } from '../../../core/model/labels.ts'
import { badRequest, type Form } from '../edge/form.ts'
import type { ApiRequest, Streaming } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import { defaultRange } from './default-range.ts'
import { type ApiRoute, matchParameter, type Parameter, parameter, timeParameter } from './openapi-operation.ts'
import { flag, integer, listOf, oneOfTexts, text } from './openapi-schemas.ts'
import {
  parseBoolean,
  parseBucketParameters,
  parseInteger,
  noLimit,
  parsePartialResponse,
  optionalTime,
} from './parameters.ts'
import type { Found } from './query-routes.ts'
import { expressionScorer, parseSearchExpression } from './search-expression.ts'
import { MetadataByName } from './search-metadata.ts'
import { scorerOf, type SearchTerms } from './search-score.ts'
import { parseSelectors, type SeriesQuery } from './series-routes.ts'
import { allMetrics } from './target-routes.ts'

const searchParameters: readonly Parameter[] = [
  matchParameter('Only names and values of series that fit one of these selectors.'),
  parameter('search[]', 'Words to look for, at most 32: what fits one of them is found.', listOf(text), {
    example: ['http'],
  }),
  parameter('search_expr', 'Instead of search[]: words with AND, OR, NOT and parentheses.', text, {
    example: 'http AND NOT bucket',
  }),
  parameter('fuzz_threshold', 'How well it must fit, 0 to 100.', integer, { example: 50 }),
  parameter('fuzz_alg', 'How it is compared.', oneOfTexts('subsequence', 'jarowinkler'), { example: 'subsequence' }),
  parameter('case_sensitive', 'Whether capitals count. Default: true.', flag, { example: false }),
  parameter('sort_by', 'Default: alpha.', oneOfTexts('alpha', 'score'), { example: 'score' }),
  parameter('sort_dir', 'With sort_by=alpha.', oneOfTexts('asc', 'dsc'), { example: 'asc' }),
  parameter('include_score', 'Whether results tell how well they fit.', flag, { example: true }),
  timeParameter('start', 'Default: an hour ago.'),
  timeParameter('end', 'Default: now.'),
  parameter('limit', 'Most results; not more than --web.search.max-limit.', integer, { example: 100 }),
  parameter('batch_size', 'Results in one line of the answer.', integer, { example: 100 }),
]

const responseDescription =
  'Lines of JSON: objects with `results`, at last one with `status`, `has_more` and how many were `returned`.'
const featureNote = 'Needs --enable-feature=search-api.'
const limitDefault = 100
const batchDefault = 100
const batchMax = 1000
const termsMax = 32
const algorithms = ['subsequence', 'jarowinkler'] as const

/** How long the metadata of all targets is reused, because autocompletion sends a request at every keystroke. */
const metadataAgeMaxMs = 5_000

const defaultRangeMs = hourMs
/** What the error tells users to do if label values do not fit into the memory for queries. */
const memoryAdvice = 'narrow match[], shorten the range'

type Result = Readonly<{ value: string; score: number }>

export function searchRoutes(edge: Edge): ApiRoute[] {
  const { backend, clock } = edge
  const methods = ['GET', 'POST']

  let cachedMetadata: { builtMs: number; byName: MetadataByName } | null = null
  const metadataByName = async (): Promise<MetadataByName> => {
    const nowMs = clock.monotonicMs()
    if (cachedMetadata === null || nowMs - cachedMetadata.builtMs >= metadataAgeMaxMs) {
      // `written` is the metadata from remote write and OTLP
      const { targets } = backend
      const [scraped, written] = await Promise.all([
        targets.jobMetadata(allMetrics),
        targets.writtenMetadata(allMetrics),
      ])
      const byName = new MetadataByName()
      for (const { entries } of [...scraped, ...written]) {
        for (const entry of entries) byName.add(entry.metric, entry)
      }
      cachedMetadata = { builtMs: nowMs, byName }
    }
    return cachedMetadata.byName
  }

  // Reads label values within the memory for queries
  const readLabelValues: typeof backend.series.labelValues = (name, query, signal) =>
    backend.series.reserving(signal, memoryAdvice, (reservation) =>
      backend.series.labelValues(name, query, reservation),
    )

  return [
    {
      methods,
      readsOnly: true,
      path: '/api/v1/search/metric_names',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'metadata',
        id: 'search-metric-names',
        summary: 'Metric names that fit some words',
        description: featureNote,
        parameters: [
          ...searchParameters,
          parameter('include_metadata', 'Whether results contain type, help and unit.', flag, { example: true }),
        ],
        response: { kind: 'lines', description: responseDescription },
      },
      compress: false,
      handler: async (request) => {
        const search = parseSearch(edge, request.form, 'metric_names')
        const withMetadata = optionalBoolean(request.form, 'include_metadata') ?? false
        const found = await readLabelValues(metricNameLabel, search.query, request.signal)
        const byName = withMetadata ? await metadataByName() : null
        return streamResults(request, search, found, ({ value }) => {
          const family = byName?.lookUp(value)
          if (family === undefined) return { name: value }
          const nonEmptyFields = Object.entries(family).filter(([, text]) => text !== '')
          return { name: value, ...Object.fromEntries(nonEmptyFields) }
        })
      },
    },
    {
      methods,
      readsOnly: true,
      path: '/api/v1/search/label_names',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'labels',
        id: 'search-label-names',
        summary: 'Label names that fit some words',
        description: featureNote,
        parameters: searchParameters,
        response: { kind: 'lines', description: responseDescription },
      },
      compress: false,
      handler: async (request) => {
        const search = parseSearch(edge, request.form, 'label_names')
        const found = await backend.series.labelNames(search.query, request.signal)
        return streamResults(request, search, found, ({ value }) => ({ name: value }))
      },
    },
    {
      methods,
      readsOnly: true,
      path: '/api/v1/search/label_values',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'labels',
        id: 'search-label-values',
        summary: 'Values of a label that fit some words',
        description: featureNote,
        parameters: [parameter('label', 'The label.', text, { example: 'job', required: true }), ...searchParameters],
        response: { kind: 'lines', description: responseDescription },
      },
      compress: false,
      handler: async (request) => {
        const search = parseSearch(edge, request.form, 'label_values')
        const label = request.form.first('label')
        if (label === '') throw badRequest('missing required parameter "label"')
        const found = await readLabelValues(label, search.query, request.signal)
        return streamResults(request, search, found, ({ value }) => ({ value }))
      },
    },
  ]
}

type Search = Readonly<{
  query: SeriesQuery
  warnings: readonly string[]
  /** How well a value matches, from 0 to 1; null if it does not. */
  score: (value: string) => number | null
  compare: (a: Result, b: Result) => number
  includeScore: boolean
  limit: number
  batchSize: number
}>

function parseSearch({ options, backend, clock }: Edge, form: Form, endpoint: string): Search {
  if (!options.enableSearch) throw new PromhiveError('UNAVAILABLE', 'search API disabled')
  if (options.agent) throw new PromhiveError('PROMQL_EXECUTION', 'unavailable with Prometheus Agent')
  // Throws if a parameter is malformed
  form.demand()

  const nowMs = clock.nowMs()
  const requestedRange = {
    startMs: withoutParameterName(() => optionalTime(form, 'start', nowMs - defaultRangeMs)),
    endMs: withoutParameterName(() => optionalTime(form, 'end', nowMs)),
  }
  const { startMs, endMs, warnings } = defaultRange(form, requestedRange, options.listRangeMsDefault, nowMs)
  if (endMs < startMs) throw badRequest('end timestamp must not be before start timestamp')
  const matchers = parseSelectors(backend.language, form.all('match[]'))

  const terms = form.all('search[]')
  if (terms.length > termsMax) throw badRequest(`too many search[] terms: got ${terms.length}, maximum is ${termsMax}`)
  const expressionText = form.first('search_expr')
  if (expressionText !== '' && terms.some((term) => term !== ''))
    throw badRequest('search[] and search_expr are mutually exclusive')
  const expression = expressionText === '' ? null : parseSearchExpression(expressionText)
  const scoring = parseScoring(form)
  const includeScore = optionalBoolean(form, 'include_score') ?? false

  const sortBy = form.first('sort_by')
  const sortDir = form.first('sort_dir')
  if (sortDir !== '' && sortBy === '') throw badRequest('sort_dir is only valid when sort_by is set')
  if (sortDir !== '' && sortBy === 'score') throw badRequest('sort_dir is not supported for sort_by=score')
  if (sortDir !== '' && sortDir !== 'asc' && sortDir !== 'dsc')
    throw badRequest(`invalid sort_dir ${quote(sortDir)}: must be "asc" or "dsc"`)
  if (sortBy === 'score' && terms.length === 0 && expression === null)
    throw badRequest('sort_by=score requires search[] or search_expr to be set')

  const limit = parseSearchLimit(form, options.searchLimitMax)
  const batchSize = optionalPositiveInteger(form, 'batch_size') ?? batchDefault
  if (sortBy !== '' && sortBy !== 'alpha' && sortBy !== 'score') {
    throw badRequest(`invalid sort_by ${quote(sortBy)} for ${endpoint}: must be "alpha" or "score"`)
  }

  return {
    query: {
      matchers,
      startMs,
      endMs,
      // All values are read, because `limit` applies only after scoring and sorting
      limit: noLimit,
      partialResponse: parsePartialResponse(form, options.partialResponse),
      ...parseBucketParameters(form),
    },
    warnings,
    score: expression === null ? scorerOf({ terms, ...scoring }) : expressionScorer(expression, scoring),
    compare: resultOrder(sortBy, sortDir),
    includeScore,
    limit,
    batchSize: Math.min(batchSize, batchMax),
  }
}

function parseScoring(form: Form): Omit<SearchTerms, 'terms'> {
  const thresholdText = form.first('fuzz_threshold')
  const thresholdPercent = thresholdText === '' ? 0 : integerOrNull(thresholdText)
  if (thresholdPercent === null || thresholdPercent < 0 || thresholdPercent > 100)
    throw badRequest(`invalid fuzz_threshold ${quote(thresholdText)}: must be 0-100`)

  const algorithmText = form.first('fuzz_alg')
  const algorithm = algorithmText === '' ? 'subsequence' : algorithms.find((name) => name === algorithmText)
  if (algorithm === undefined)
    throw badRequest(`unsupported fuzz_alg ${quote(algorithmText)}: must be one of [${algorithms.join(' ')}]`)

  const caseSensitive = optionalBoolean(form, 'case_sensitive') ?? true
  return { algorithm, threshold: thresholdPercent / 100, caseSensitive }
}

/** @param limitMax the value of --web.search.max-limit; 0 allows any limit. */
function parseSearchLimit(form: Form, limitMax: number): number {
  const hasMaximum = limitMax > 0
  const limit = optionalPositiveInteger(form, 'limit')
  if (limit === null) return hasMaximum ? Math.min(limitDefault, limitMax) : limitDefault
  if (hasMaximum && limit > limitMax)
    throw badRequest(`limit ${limit} exceeds the configured maximum (${limitMax}, see --web.search.max-limit)`)
  return limit
}

function resultOrder(sortBy: string, sortDir: string): Search['compare'] {
  if (sortBy === 'score') return (a, b) => b.score - a.score || compareText(a.value, b.value)
  if (sortDir === 'dsc') return (a, b) => compareText(b.value, a.value)
  return (a, b) => compareText(a.value, b.value)
}

/** Removes the parameter's name from errors of `run`. Prometheus' search API omits it for invalid times. */
function withoutParameterName<T>(run: () => T): T {
  try {
    return run()
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw badRequest(thrown.message.replace(/^invalid parameter "[a-z]+": /, ''))
    throw thrown
  }
}

function integerOrNull(text: string): number | null {
  try {
    return parseInteger(text)
  } catch {
    return null
  }
}

/** Null if the parameter is missing. */
function optionalPositiveInteger(form: Form, name: string): number | null {
  const text = form.first(name)
  if (text === '') return null
  const value = integerOrNull(text)
  if (value === null || value <= 0) throw badRequest(`invalid ${name} ${quote(text)}: must be a positive integer`)
  return value
}

/** Null if the parameter is missing. */
function optionalBoolean(form: Form, name: string): boolean | null {
  const text = form.first(name)
  if (text === '') return null
  const value = parseBoolean(text)
  if (value === null) throw badRequest(`invalid ${name} ${quote(text)}: must be boolean`)
  return value
}

/**
 * Scores and sorts the values. The response has one line per batch, and then a line with the final status. Writing
 * pauses while the client does not read, and stops if it disconnects.
 */
function streamResults(
  { signal }: ApiRequest,
  search: Search,
  found: Found<string>,
  resultData: (result: Result) => object,
): Streaming {
  const results: Result[] = []
  for (const value of found.values) {
    const score = search.score(value)
    if (score !== null) results.push({ value, score })
  }
  results.sort(search.compare)
  const warnings = [...search.warnings, ...found.warnings].sort()

  return async (response) => {
    response.writeHead(200, { 'Content-Type': 'application/x-ndjson; charset=utf-8' })
    const returnedCount = Math.min(results.length, search.limit)
    let writtenCount = 0
    do {
      const isFirstLine = writtenCount === 0
      const batch = results.slice(writtenCount, Math.min(returnedCount, writtenCount + search.batchSize))
      writtenCount += batch.length
      const line = {
        results: batch.map((result) =>
          search.includeScore ? withScore(resultData(result), result.score) : resultData(result),
        ),
        ...(isFirstLine && warnings.length > 0 && { warnings }),
      }
      const hasBufferRoom = response.write(JSON.stringify(line) + '\n')
      if (!hasBufferRoom && !signal.aborted) {
        await new Promise<void>((resolve) => {
          response.once('drain', resolve)
          signal.addEventListener('abort', () => resolve(), { once: true })
        })
      }
    } while (writtenCount < returnedCount && !signal.aborted)
    response.end(
      JSON.stringify({ status: 'success', has_more: results.length > search.limit, returned: returnedCount }) + '\n',
    )
  }
}

/** Adds the score after the name. */
function withScore(result: object, score: number): object {
  const [nameEntry, ...otherEntries] = Object.entries(result)
  return Object.fromEntries([nameEntry!, ['score', score], ...otherEntries])
}
