// /api/v1: labels and series.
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
  timeParameter,
} from './openapi-operation.ts'
import { listOf, ref, text } from './openapi-schemas.ts'
import {
  bucketParametersOf,
  type BucketParameters,
  invalidParameter,
  limitOf,
  maxTimeMs,
  minTimeMs,
  partialResponseOf,
  timeOr,
} from './parameters.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import { type Found, type QueryResponse, type QueryLanguage, type Scoped, truncated } from './query-routes.ts'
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
    /** In a hive: whether the response may lack what no available node has, and warn instead. Default: true. */
    partialResponse?: boolean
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

/** A request for label names, for values of the label `name`, or for label sets. */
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
  warnings: readonly string[]
}>

/** `skipsBucket`: only local samples are read. */
export type RawQuery = Scoped & ReadQuery & Readonly<{ skipsBucket: boolean }>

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

const both = ['GET', 'POST']

const rangeParameters: readonly Parameter[] = [
  timeParameter('start', 'Only series with samples at or after this time.'),
  timeParameter('end', 'Only series with samples at or before this time.'),
]

type Edge = EdgeOf<Readonly<{ language: QueryLanguage; series: SeriesBackend }>>

export function labelRoutes(edge: Edge): ApiRoute[] {
  const { backend } = edge
  return [
    {
      methods: both,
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
        const { query, warnings } = seriesQuery(edge, form)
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
            ...parameter('name', 'The label; names outside the legacy alphabet in the form U__…', text, 'job', {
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
        const given = parameters['name'] ?? ''
        // Decodes a name in the form `U__…`
        const name = unescapeName(given, 'values')
        if (name === '' || !name.isWellFormed() || name.includes('\ufffd'))
          throw badRequest(`invalid label name: ${quote(name)}`)
        const { query, warnings } = seriesQuery(edge, form)
        return listResponse(backend.series, { ...query, kind: 'labelValues', name }, warnings, cancellation)
      },
    },
  ]
}

export function seriesRoute(edge: Edge): ApiRoute {
  const { backend } = edge
  return {
    methods: both,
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
      const { query, warnings } = seriesQuery(edge, form, { namesParameter: true })
      return listResponse(backend.series, { ...query, kind: 'series', name: '' }, warnings, cancellation)
    },
  }
}

/** Parses the selectors in match[]. Each must contain a matcher that does not match the empty text. */
export function matcherSets(language: QueryLanguage, texts: readonly string[]): (readonly Matcher[])[] {
  let bytes = 0
  const sets = texts.map((text) => {
    const matchers = language.selector(text)
    // Adds up the memory of all regular expressions, and throws if it is too much
    bytes = checkPatterns(matchers, bytes)
    return matchers
  })
  for (const matchers of sets) {
    if (matchers.every((matcher) => compileMatcher(matcher).isEmptyMatch)) {
      throw badRequest('match[] must contain at least one non-empty matcher')
    }
  }
  return sets
}

/** With `namesParameter`, errors in selectors name the parameter match[]. */
function seriesQuery(
  { backend, options, clock }: Edge,
  form: Form,
  { namesParameter = false } = {},
): Readonly<{ query: SeriesQuery; warnings: readonly string[] }> {
  const limit = limitOf(form)
  const given = { startMs: timeOr(form, 'start', minTimeMs), endMs: timeOr(form, 'end', maxTimeMs) }
  const { startMs, endMs, warnings } = defaultRange(form, given, options.listRangeMsDefault, clock.nowMs())
  const thanos = { partialResponse: partialResponseOf(form), ...bucketParametersOf(form) }
  try {
    const matchers = matcherSets(backend.language, form.all('match[]'))
    return { query: { matchers, startMs, endMs, limit, ...thanos }, warnings }
  } catch (thrown) {
    if (namesParameter && thrown instanceof PromhiveError) throw invalidParameter('match[]', thrown.message)
    throw thrown
  }
}

/**
 * Responds within the memory for queries.
 * @param more further warnings for the response.
 */
function listResponse(
  series: SeriesBackend,
  query: ListQuery,
  more: readonly string[],
  signal: Cancellation,
): Promise<ApiResponse> {
  return reservedResponse(series, signal, 'narrow match[], set limit, shorten the range', async (reservation) => {
    const { data, truncated: cut, warnings, infos } = await series.listed(query, reservation)
    return successBytes(data, [...warnings, ...(cut ? [truncated] : []), ...more], infos)
  })
}
