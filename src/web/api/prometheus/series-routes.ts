// /api/v1/labels, /api/v1/label/‹name›/values and /api/v1/series. The file first declares the backend for all reads of
// series without PromQL, which federation and remote read use too.
import type { FederationFormat, FederationPart } from '../../../../protocols/exposition/federation.ts'
import { unescapeName } from '../../../../protocols/exposition/names.ts'
import type { ChunkedSeries } from '../../../../protocols/remote/read-chunks.ts'
import type { ReadQuery } from '../../../../protocols/remote/read.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { type Labels, quote } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { checkPatterns, compileMatcher } from '../../../core/model/matching.ts'
import type { PartialResponse } from '../../../../protocols/http/prometheus-responses.ts'
import { type ApiResponse, successBytes } from '../edge/envelope.ts'
import { badRequest, type Form } from '../edge/form.ts'
import { defaultRange } from './default-range.ts'
import {
  type ApiRoute,
  json,
  limitParameter,
  matchParameter,
  type Parameter,
  parameter,
  partialResponseParameter,
  timeParameter,
} from './openapi-operation.ts'
import { listOf, ref, text } from './openapi-schemas.ts'
import {
  parseBucketParameters,
  type BucketParameters,
  invalidParameter,
  parseLimit,
  maxTimeMs,
  minTimeMs,
  parsePartialResponse,
  optionalTime,
} from './parameters.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import { type Found, type QueryResponse, type QueryLanguage, type Scoped, truncationWarning } from './query-routes.ts'
import { type ReadMemory, reservedResponse } from './reserved-response.ts'

/**
 * A request for label sets or names. `matchers`: at least one of the selectors must match; without selectors,
 * everything does. Ranges include both ends.
 */
export type SeriesQuery = Scoped &
  Readonly<{
    matchers: readonly (readonly Matcher[])[]
    startMs: number
    endMs: number
    /** The maximum number of results; 0 for no limit. */
    limit: number
    /** Default: true. */
    partialResponse?: PartialResponse
    /** Parameters for reading from object storage. */
    bucket?: BucketParameters
    /** Reads only local samples. Set by callers that need only current series. */
    skipsBucket?: boolean
    /**
     * Set when the server checks a selector of its own rules. The record of which metrics are used then ignores this
     * request.
     */
    isCheck?: boolean
  }>

/** A request for label names, for values of the label `name`, or for label sets. `name` is '' unless it is used. */
export type ListQuery = SeriesQuery & Readonly<{ kind: 'labelNames' | 'labelValues' | 'series'; name: string }>

export type FederationQuery = SeriesQuery & Readonly<{ format: FederationFormat }>

export interface SeriesBackend extends ReadMemory {
  /** Sorted. */
  labelNames(query: SeriesQuery, signal: Cancellation): Promise<Found<string>>
  /** Sorted. */
  labelValues(name: string, query: SeriesQuery, signal: Cancellation): Promise<Found<string>>
  /** A JSON array of at most `limit` texts, sorted, or of unique label sets. */
  listed(query: ListQuery, signal: Cancellation): Promise<QueryResponse>
  /** The newest sample of every series in the range, without stale series. */
  latest(query: SeriesQuery, signal: Cancellation): Promise<LatestSamples>
  /** The samples of `latest`, written for /federate. */
  federate(query: FederationQuery, signal: Cancellation): Promise<Found<FederationPart>>
  /**
   * Raw samples for remote read, with series sorted by labels and samples by time.
   * Throws TOO_LARGE if there are more than `samplesMax` samples.
   */
  samples(query: SamplesQuery, signal: Cancellation): Promise<readonly SeriesSamples[]>
  /** Like `samples`, as chunks. Throws TOO_LARGE if they have more than `bytesMax` bytes. */
  chunks(query: ChunksQuery, signal: Cancellation): Promise<readonly ChunkedSeries[]>
}

/** Columns, in which entry i belongs to series i. `histograms` is null if there are none. */
export type LatestSamples = Readonly<{
  labels: readonly Labels[]
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>

/** `skipsBucket`: only local samples are read. */
export type RawQuery = Scoped & ReadQuery & Readonly<{ skipsBucket: boolean; partialResponse: PartialResponse }>

/** `samplesMax` is Infinity for no limit. */
export type SamplesQuery = RawQuery & Readonly<{ samplesMax: number }>

/** `bytesMax` is 0 for no limit. */
export type ChunksQuery = RawQuery & Readonly<{ bytesMax: number }>

export type SeriesSamples = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>

const getAndPost = ['GET', 'POST']

const rangeParameters: readonly Parameter[] = [
  timeParameter('start', 'Only series with samples at or after this time.'),
  timeParameter('end', 'Only series with samples at or before this time.'),
  partialResponseParameter,
]

type Edge = EdgeOf<Readonly<{ language: QueryLanguage; series: SeriesBackend }>>

export function labelRoutes(edge: Edge): ApiRoute[] {
  const { backend } = edge
  return [
    {
      methods: getAndPost,
      readsOnly: true,
      path: '/api/v1/labels',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'labels',
        id: 'labels',
        summary: 'Label names',
        parameters: [
          ...rangeParameters,
          matchParameter('Only of series that fit one of these selectors.'),
          limitParameter('names'),
        ],
        response: json('LabelsOutputBody', listOf(text)),
      },
      serverOnly: true,
      handler: async ({ form, cancellation }) => {
        const { query, warnings } = parseSeriesQuery(edge, form)
        return listResponse(backend.series, { ...query, kind: 'labelNames', name: '' }, warnings, cancellation)
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/label/:name/values',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'labels',
        id: 'label-values',
        summary: 'Values of a label',
        parameters: [
          {
            ...parameter('name', 'The label; names outside the legacy alphabet in the form U__…', text, {
              example: 'job',
              required: true,
            }),
            in: 'path',
          },
          ...rangeParameters,
          matchParameter('Only of series that fit one of these selectors.'),
          limitParameter('values'),
        ],
        response: json('LabelValuesOutputBody', listOf(text)),
      },
      serverOnly: true,
      handler: async ({ form, cancellation, parameters }) => {
        const escapedName = parameters['name'] ?? ''
        // Decodes a name in the form `U__…`
        const name = unescapeName(escapedName, 'values')
        // Invalid UTF-8 has been decoded as the replacement character
        const isValidUtf8 = name.isWellFormed() && !name.includes('\ufffd')
        if (name === '' || !isValidUtf8) throw badRequest(`invalid label name: ${quote(name)}`)
        const { query, warnings } = parseSeriesQuery(edge, form)
        return listResponse(backend.series, { ...query, kind: 'labelValues', name }, warnings, cancellation)
      },
    },
  ]
}

export function seriesRoute(edge: Edge): ApiRoute {
  const { backend } = edge
  return {
    methods: getAndPost,
    readsOnly: true,
    path: '/api/v1/series',
    right: 'read',
    forTenants: true,
    openapi: {
      tag: 'series',
      id: 'series',
      summary: 'Label sets of series',
      parameters: [
        ...rangeParameters,
        matchParameter('The series: those that fit one of these selectors.', { required: true }),
        limitParameter('series'),
      ],
      response: json('SeriesOutputBody', listOf(ref('Labels'))),
    },
    serverOnly: true,
    handler: async ({ form, cancellation }) => {
      // Throws if a parameter is malformed
      form.demand()
      if (form.all('match[]').length === 0) throw badRequest('no match[] parameter provided')
      const { query, warnings } = parseSeriesQuery(edge, form, { namesParameterInErrors: true })
      return listResponse(backend.series, { ...query, kind: 'series', name: '' }, warnings, cancellation)
    },
  }
}

/** Parses the selectors in match[]. Each must contain a matcher that does not match the empty text. */
export function parseSelectors(language: QueryLanguage, texts: readonly string[]): (readonly Matcher[])[] {
  let patternBytes = 0
  const selectors = texts.map((text) => {
    const matchers = language.selector(text)
    // Adds up the memory of all regular expressions, and throws if it is too much
    patternBytes = checkPatterns(matchers, patternBytes)
    return matchers
  })
  for (const matchers of selectors) {
    if (matchers.every((matcher) => compileMatcher(matcher).isEmptyMatch)) {
      throw badRequest('match[] must contain at least one non-empty matcher')
    }
  }
  return selectors
}

/** With `namesParameterInErrors`, errors in selectors name the parameter match[]. */
function parseSeriesQuery(
  { backend, options, clock }: Edge,
  form: Form,
  { namesParameterInErrors = false } = {},
): Readonly<{ query: SeriesQuery; warnings: readonly string[] }> {
  const limit = parseLimit(form)
  const requestedRange = {
    startMs: optionalTime(form, 'start', minTimeMs),
    endMs: optionalTime(form, 'end', maxTimeMs),
  }
  const { startMs, endMs, warnings } = defaultRange(form, requestedRange, options.listRangeMsDefault, clock.nowMs())
  const thanosParameters = {
    partialResponse: parsePartialResponse(form, options.partialResponse),
    ...parseBucketParameters(form),
  }
  try {
    const matchers = parseSelectors(backend.language, form.all('match[]'))
    return { query: { matchers, startMs, endMs, limit, ...thanosParameters }, warnings }
  } catch (thrown) {
    if (namesParameterInErrors && thrown instanceof PromhiveError) throw invalidParameter('match[]', thrown.message)
    throw thrown
  }
}

/** Responds within the memory for queries. */
function listResponse(
  series: SeriesBackend,
  query: ListQuery,
  extraWarnings: readonly string[],
  signal: Cancellation,
): Promise<ApiResponse> {
  const adviceIfTooLarge = 'narrow match[], set limit, shorten the range'
  return reservedResponse(series, signal, adviceIfTooLarge, async (reservation) => {
    const { data, truncated, warnings, infos } = await series.listed(query, reservation)
    return successBytes(data, [...warnings, ...(truncated ? [truncationWarning] : []), ...extraWarnings], infos)
  })
}
