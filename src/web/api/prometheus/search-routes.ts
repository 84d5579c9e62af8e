// /api/v1/search/*: names and values for autocompletion, scored, as lines of JSON. Source: prometheus
// web/api/v1/search.go.
import { PromhiveError } from '../../../core/base/errors.ts'
import { compareText, metricNameLabel, quote } from '../../../core/model/labels.ts'
import { badRequest, type Form } from '../edge/form.ts'
import type { ApiRequest, Streaming } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import { defaultRange } from './default-range.ts'
import { type ApiRoute, matchParameter, type Parameter, parameter, timeParameter } from './openapi-operation.ts'
import { flag, integer, listOf, oneOfTexts, text } from './openapi-schemas.ts'
import { booleanOf, bucketParametersOf, integerOf, partialResponseOf, timeOr } from './parameters.ts'
import type { Found } from './query-routes.ts'
import { expressionScorer, parseSearchExpression } from './search-expression.ts'
import { MetadataByName } from './search-metadata.ts'
import { scorerOf } from './search-score.ts'
import { matcherSets, type SeriesQuery } from './series-routes.ts'

const searchParameters: readonly Parameter[] = [
  matchParameter('Only names and values of series that fit one of these selectors.'),
  parameter('search[]', 'Words to look for, at most 32: what fits one of them is found.', listOf(text), ['http']),
  parameter(
    'search_expr',
    'Instead of search[]: words with AND, OR, NOT and parentheses.',
    text,
    'http AND NOT bucket',
  ),
  parameter('fuzz_threshold', 'How well it must fit, 0 to 100.', integer, 50),
  parameter('fuzz_alg', 'How it is compared.', oneOfTexts('subsequence', 'jarowinkler'), 'subsequence'),
  parameter('case_sensitive', 'Whether capitals count. Default: true.', flag, false),
  parameter('sort_by', 'Default: alpha.', oneOfTexts('alpha', 'score'), 'score'),
  parameter('sort_dir', 'With sort_by=alpha.', oneOfTexts('asc', 'dsc'), 'asc'),
  parameter('include_score', 'Whether results tell how well they fit.', flag, true),
  timeParameter('start', 'Default: an hour ago.'),
  timeParameter('end', 'Default: now.'),
  parameter('limit', 'Most results; not more than --web.search.max-limit.', integer, 100),
  parameter('batch_size', 'Results in one line of the answer.', integer, 100),
]

const lines =
  'Lines of JSON: objects with `results`, at last one with `status`, `has_more` and how many were `returned`.'
const searching = 'Needs --enable-feature=search-api.'
const limitDefault = 100
const batchDefault = 100
const batchMax = 1000
const termsMax = 32
const algorithms = ['subsequence', 'jarowinkler'] as const

/** How long the metadata of all targets is reused, because autocompletion sends a request at every keystroke. */
const metadataAgeMaxMs = 5_000

type Result = Readonly<{ value: string; score: number }>

export function searchRoutes(edge: Edge): ApiRoute[] {
  const { backend, clock } = edge
  const methods = ['GET', 'POST']
  let metadata: { builtMs: number; byName: MetadataByName } | null = null
  const metadataByName = async (): Promise<MetadataByName> => {
    const nowMs = clock.monotonicMs()
    if (metadata === null || nowMs - metadata.builtMs >= metadataAgeMaxMs) {
      // Collects the metadata of all metrics (''), from scrapes and from remote write and OTLP
      const byName = new MetadataByName()
      for (const { entries } of (
        await Promise.all([backend.targets.jobMetadata(''), backend.targets.writtenMetadata('')])
      ).flat()) {
        for (const each of entries) byName.add(each.metric, each)
      }
      metadata = { builtMs: nowMs, byName }
    }
    return metadata.byName
  }
  // Reads label values within the memory for queries. The text is the advice in the error if they do not fit
  const valuesOf: typeof backend.series.labelValues = (name, query, signal) =>
    backend.series.reserving(signal, 'narrow match[], shorten the range', (reservation) =>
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
        description: searching,
        parameters: [
          ...searchParameters,
          parameter('include_metadata', 'Whether results contain type, help and unit.', flag, true),
        ],
        response: { kind: 'lines', description: lines },
      },
      compress: false,
      handler: async (request) => {
        const search = searchOf(edge, request.form, 'metric_names')
        const withMetadata = boolean(request.form, 'include_metadata', false)
        const found = await valuesOf(metricNameLabel, search.query, request.signal)
        const byName = withMetadata ? await metadataByName() : null
        return stream(request, search, found, ({ value }) => {
          const known = byName?.of(value)
          if (known === undefined) return { name: value }
          return Object.fromEntries([['name', value], ...Object.entries(known).filter(([, text]) => text !== '')])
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
        description: searching,
        parameters: searchParameters,
        response: { kind: 'lines', description: lines },
      },
      compress: false,
      handler: async (request) => {
        const search = searchOf(edge, request.form, 'label_names')
        return stream(request, search, await backend.series.labelNames(search.query, request.signal), ({ value }) => ({
          name: value,
        }))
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
        description: searching,
        parameters: [parameter('label', 'The label.', text, 'job', { required: true }), ...searchParameters],
        response: { kind: 'lines', description: lines },
      },
      compress: false,
      handler: async (request) => {
        const search = searchOf(edge, request.form, 'label_values')
        const label = request.form.first('label')
        if (label === '') throw badRequest('missing required parameter "label"')
        return stream(request, search, await valuesOf(label, search.query, request.signal), ({ value }) => ({ value }))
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

function searchOf({ options, backend, clock }: Edge, form: Form, endpoint: string): Search {
  if (!options.enableSearch) throw new PromhiveError('UNAVAILABLE', 'search API disabled')
  if (options.agent) throw new PromhiveError('PROMQL_EXECUTION', 'unavailable with Prometheus Agent')
  // Throws if a parameter is malformed
  form.demand()
  const nowMs = clock.nowMs()
  const given = {
    startMs: bare(() => timeOr(form, 'start', nowMs - 3_600_000)),
    endMs: bare(() => timeOr(form, 'end', nowMs)),
  }
  const { startMs, endMs, warnings } = defaultRange(form, given, options.listRangeMsDefault, nowMs)
  if (endMs < startMs) throw badRequest('end timestamp must not be before start timestamp')
  const matchers = matcherSets(backend.language, form.all('match[]'))
  const terms = form.all('search[]')
  if (terms.length > termsMax) throw badRequest(`too many search[] terms: got ${terms.length}, maximum is ${termsMax}`)
  const expressionText = form.first('search_expr')
  if (expressionText !== '' && terms.some((term) => term !== ''))
    throw badRequest('search[] and search_expr are mutually exclusive')
  const expression = expressionText === '' ? null : parseSearchExpression(expressionText)
  const thresholdText = form.first('fuzz_threshold')
  const threshold = thresholdText === '' ? 0 : integerOrNaN(thresholdText)
  if (!(threshold >= 0 && threshold <= 100))
    throw badRequest(`invalid fuzz_threshold ${quote(thresholdText)}: must be 0-100`)
  const algorithmText = form.first('fuzz_alg')
  const algorithm = algorithmText === '' ? 'subsequence' : algorithms.find((name) => name === algorithmText)
  if (algorithm === undefined)
    throw badRequest(`unsupported fuzz_alg ${quote(algorithmText)}: must be one of [${algorithms.join(' ')}]`)
  const caseSensitive = boolean(form, 'case_sensitive', true)
  const includeScore = boolean(form, 'include_score', false)
  const sortBy = form.first('sort_by')
  const sortDir = form.first('sort_dir')
  if (sortDir !== '' && sortBy === '') throw badRequest('sort_dir is only valid when sort_by is set')
  if (sortDir !== '' && sortBy === 'score') throw badRequest('sort_dir is not supported for sort_by=score')
  if (sortDir !== '' && sortDir !== 'asc' && sortDir !== 'dsc')
    throw badRequest(`invalid sort_dir ${quote(sortDir)}: must be "asc" or "dsc"`)
  if (sortBy === 'score' && terms.length === 0 && expression === null)
    throw badRequest('sort_by=score requires search[] or search_expr to be set')
  const limitMax = options.searchLimitMax
  let limit = limitMax > 0 ? Math.min(limitDefault, limitMax) : limitDefault
  const limitText = form.first('limit')
  if (limitText !== '') {
    limit = integerOrNaN(limitText)
    if (!(limit > 0)) throw badRequest(`invalid limit ${quote(limitText)}: must be a positive integer`)
    if (limitMax > 0 && limit > limitMax)
      throw badRequest(`limit ${limit} exceeds the configured maximum (${limitMax}, see --web.search.max-limit)`)
  }
  const batchText = form.first('batch_size')
  const batchSize = batchText === '' ? batchDefault : integerOrNaN(batchText)
  if (!(batchSize > 0)) throw badRequest(`invalid batch_size ${quote(batchText)}: must be a positive integer`)
  if (sortBy !== '' && sortBy !== 'alpha' && sortBy !== 'score') {
    throw badRequest(`invalid sort_by ${quote(sortBy)} for ${endpoint}: must be "alpha" or "score"`)
  }
  const byValue = (a: Result, b: Result): number => compareText(a.value, b.value)
  const byScore = (a: Result, b: Result): number => b.score - a.score || byValue(a, b)
  const how = { algorithm, threshold: threshold / 100, caseSensitive }
  return {
    query: {
      matchers,
      startMs,
      endMs,
      // All values are read, because `limit` applies only after scoring and sorting
      limit: 0,
      partialResponse: partialResponseOf(form),
      ...bucketParametersOf(form),
    },
    warnings,
    score: expression === null ? scorerOf({ terms, ...how }) : expressionScorer(expression, how),
    compare: sortBy === 'score' ? byScore : sortDir === 'dsc' ? (a, b) => byValue(b, a) : byValue,
    includeScore,
    limit,
    batchSize: Math.min(batchSize, batchMax),
  }
}

/** Removes the parameter's name from errors of `run`. Prometheus' search API omits it for invalid times. */
function bare<T>(run: () => T): T {
  try {
    return run()
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw badRequest(thrown.message.replace(/^invalid parameter "[a-z]+": /, ''))
    throw thrown
  }
}

function integerOrNaN(text: string): number {
  try {
    return integerOf(text)
  } catch {
    return NaN
  }
}

function boolean(form: Form, name: string, otherwise: boolean): boolean {
  const text = form.first(name)
  if (text === '') return otherwise
  const value = booleanOf(text)
  if (value === null) throw badRequest(`invalid ${name} ${quote(text)}: must be boolean`)
  return value
}

/** Writes one line per batch, then a line with the final status. Stops if the client disconnects or does not read. */
function stream(
  { signal }: ApiRequest,
  search: Search,
  found: Found<string>,
  write: (result: Result) => object,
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
    const count = Math.min(results.length, search.limit)
    let at = 0
    do {
      const batch = results.slice(at, Math.min(count, at + search.batchSize))
      at += batch.length
      const line = {
        results: batch.map((result) => (search.includeScore ? withScore(write(result), result.score) : write(result))),
        // Only the first line has the warnings
        ...(at === batch.length && warnings.length > 0 && { warnings }),
      }
      if (!response.write(JSON.stringify(line) + '\n') && !signal.aborted) {
        await new Promise<void>((resolve) => {
          response.once('drain', resolve)
          signal.addEventListener('abort', () => resolve(), { once: true })
        })
      }
    } while (at < count && !signal.aborted)
    response.end(JSON.stringify({ status: 'success', has_more: results.length > search.limit, returned: count }) + '\n')
  }
}

/** Adds the score after the name. */
function withScore(result: object, score: number): object {
  const [first, ...rest] = Object.entries(result)
  return Object.fromEntries([first!, ['score', score], ...rest])
}
