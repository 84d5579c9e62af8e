// Implements `remote_read`. For each leaf of a query (a part that reads samples for one selector), it fetches the
// matching series from other servers, and the query merges them with local data. If a server fails, its samples are
// missing and the response has a warning.
//
//   leaves of a query ─▶ those that match an endpoint ─▶ POST ─▶ chunks or samples ─▶ columns, by leaf
import { appendAll } from '../../../core/base/append-all.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { HistogramMetric, MetricsRegistry, Numbers } from '../../../core/base/metrics.ts'
import type { Span } from '../../../core/base/span.ts'
import type { RemoteReadOptions } from '../../../config/remote-config.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import { labelPairs, withoutLabels, type Labels } from '../../../core/model/labels.ts'
import { equals } from '../../../core/model/matcher.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Http, HttpClient } from '../../../core/ports/http.ts'
import { chunkEncoding, decodeChunk, isChunkEncoding } from '../../tsdb/chunks/decode.ts'
import {
  chunkedContentType,
  decodeFrames,
  type ChunkedSeries,
  type ReadChunk,
} from '../../../../protocols/remote/read-chunks.ts'
import {
  decodeReadResponse,
  encodeReadRequest,
  readRequestHeaders,
  type AskedQuery,
} from '../../../../protocols/remote/read-client.ts'
import type { SeriesColumns } from '../../shards/shared/operations.ts'
import { reservationOf } from '../../../core/base/query-memory/reservation.ts'
import { ReservedBody } from '../../../core/ports/reserved-body.ts'

export type RemoteReadDependencies = Readonly<{
  http: Http
  clock: Clock
  metrics: MetricsRegistry
  logger: Logger
  userAgent: string
  /** The time from which this server has all samples itself. */
  localStartMs: () => Promise<number>
}>

/** `series` has a list for each requested selector. */
export type RemoteSeries = Readonly<{ series: readonly (readonly SeriesColumns[])[]; warnings: readonly string[] }>

/** Limit of the size of a response. */
const responseBytesMax = 1 << 30
/** Memory for each byte of a response: a sample takes a few bytes there, and 16 in this thread and in the worker. */
const responseExpansion = 16
/** How long the result of `localStartMs` is cached. */
const localStartCacheMs = 60_000
/** How much of the body of a failed response an error shows. */
const errorTextBytes = 1024

type Endpoint = Readonly<{
  options: RemoteReadOptions
  name: string
  /** Redacted, for metrics and messages. */
  url: string
  /** This server's external labels; empty unless `filter_external_labels` is set. */
  external: Labels
  client: HttpClient
}>

export class RemoteRead {
  readonly #deps: RemoteReadDependencies
  #endpoints: readonly Endpoint[] = []
  #localStart: Readonly<{ ms: number; askedMs: number }> | null = null
  readonly #runningReads = new Set<Promise<unknown>>()
  readonly #inFlight: Numbers
  readonly #queriesTotal: Numbers
  readonly #durations: HistogramMetric

  constructor(deps: RemoteReadDependencies) {
    this.#deps = deps
    const { metrics } = deps
    const labels = ['remote_name', 'url']
    this.#inFlight = metrics.gauge(
      'prometheus_remote_read_client_queries',
      'The number of in-flight remote read queries.',
      labels,
    )
    this.#queriesTotal = metrics.counter(
      'prometheus_remote_read_client_queries_total',
      'The total number of remote read queries.',
      [...labels, 'response_type', 'code'],
    )
    this.#durations = metrics.histogram(
      'prometheus_remote_read_client_request_duration_seconds',
      'Histogram of the latency for remote read requests.',
      [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60],
      [...labels, 'response_type'],
    )
  }

  get isOn(): boolean {
    return this.#endpoints.length > 0
  }

  /** Replaces the endpoints by those of a new configuration. */
  async apply(endpointOptions: readonly RemoteReadOptions[], externalLabels: Labels): Promise<void> {
    const previous = this.#endpoints
    this.#endpoints = endpointOptions.map((options) => {
      const url = redactUrl(options.url)
      const external = options.filterExternalLabels ? externalLabels : []
      return {
        options,
        name: options.name || url,
        url,
        external,
        client: this.#deps.http.client(options.http, 'remote_storage_read_client'),
      }
    })
    // Creates the series of the metric
    for (const { name, url } of this.#endpoints) this.#inFlight.labels(name, url).inc(0)

    const close = (): Promise<unknown> => Promise.allSettled(previous.map(({ client }) => client.close()))
    // Running reads still need the old clients, and a reload must not wait for a slow server
    if (this.#runningReads.size > 0) void Promise.allSettled(this.#runningReads).then(close)
    else await close()
  }

  /**
   * Fetches the series of the leaves from all endpoints. Errors become warnings. Throws only if the query's memory
   * reservation was cancelled, for example to run the query again with more memory.
   * @param parentSpan for tracing.
   */
  async read(leaves: readonly AskedQuery[], signal: Cancellation, parentSpan?: Span | null): Promise<RemoteSeries> {
    const series = leaves.map((): SeriesColumns[] => [])
    const warnings: string[] = []
    const reads = Promise.all(
      this.#endpoints.map(async (endpoint) => {
        try {
          const leafQueries = await this.#queriesFor(endpoint, leaves)
          if (leafQueries.length === 0) return
          const results = await this.#request(endpoint, leafQueries, signal, parentSpan)
          for (const [i, { index }] of leafQueries.entries()) appendAll(series[index]!, results[i]!)
        } catch (thrown) {
          if (reservationOf(signal)?.aborted === true) throw thrown
          const warning = `remote_read: ${messageOf(thrown)}`
          warnings.push(warning)
          this.#deps.logger.warn(
            { remote_name: endpoint.name, url: endpoint.url, err: messageOf(thrown) },
            'a remote read has failed',
          )
        }
      }),
    )

    this.#runningReads.add(reads)
    await reads.finally(() => this.#runningReads.delete(reads))
    return { series, warnings }
  }

  /**
   * The leaves to request from an endpoint: those that have its `required_matchers`, and need samples that this server
   * may lack. Each has its `index` in `leaves`.
   */
  async #queriesFor({ options }: Endpoint, leaves: readonly AskedQuery[]): Promise<(AskedQuery & { index: number })[]> {
    const required = Object.entries(options.requiredMatchers)
    const localStartMs = options.readRecent ? Infinity : await this.#localStartMs()
    return leaves.flatMap((leaf, index) => {
      const hasRequiredMatchers = required.every(([name, value]) =>
        leaf.matchers.some((matcher) => matcher.kind === '=' && matcher.name === name && matcher.value === value),
      )
      if (!hasRequiredMatchers || leaf.startMs > localStartMs) return []
      return [{ ...leaf, endMs: Math.min(leaf.endMs, localStartMs), index }]
    })
  }

  async #localStartMs(): Promise<number> {
    const nowMs = this.#deps.clock.monotonicMs()
    if (this.#localStart === null || nowMs - this.#localStart.askedMs > localStartCacheMs) {
      this.#localStart = { ms: await this.#deps.localStartMs(), askedMs: nowMs }
    }
    return this.#localStart.ms
  }

  async #request(
    endpoint: Endpoint,
    leafQueries: readonly AskedQuery[],
    signal: Cancellation,
    parentSpan?: Span | null,
  ): Promise<SeriesColumns[][]> {
    const { options, name, url, external, client } = endpoint
    const { clock, userAgent } = this.#deps

    // Series that were sent to the other server carry the external labels, but local ones do not. So these labels are
    // added to the matchers, and removed from the results.
    const addedLabels = leafQueries.map(({ matchers }) =>
      [...labelPairs(external)].filter(([label]) => !matchers.some((matcher) => matcher.name === label)),
    )
    const queries = leafQueries.map((query, i) => ({
      ...query,
      matchers: [...query.matchers, ...addedLabels[i]!.map(([label, value]) => equals(label, value))],
    }))
    const headers = { ...options.headers, ...readRequestHeaders, 'user-agent': userAgent }

    const startedMs = clock.monotonicMs()
    const inFlight = this.#inFlight.labels(name, url)
    const reservation = reservationOf(signal)
    // The response counts towards the query's memory while it arrives
    const into = reservation === null ? undefined : new ReservedBody(reservation, responseExpansion)
    inFlight.inc()
    try {
      const response = await client
        .request({
          method: 'POST',
          url: options.url,
          headers,
          body: encodeReadRequest(queries),
          timeoutMs: options.timeoutMs,
          bodyBytesMax: responseBytesMax,
          compression: false,
          signal,
          within: parentSpan,
          ...(into !== undefined && { into }),
        })
        .catch((thrown: unknown) => {
          throw new PromhiveError('UNAVAILABLE', `error sending request: ${messageOf(thrown)}`, {}, thrown)
        })
      into?.checkComplete()

      const contentType = response.headers['content-type'] ?? ''
      const kind = responseKind(contentType)
      if (response.status < 200 || response.status > 299) {
        const text = new TextDecoder().decode(response.body.subarray(0, errorTextBytes)).trim()
        throw new PromhiveError('UNAVAILABLE', `remote server ${url} returned http status ${response.status}: ${text}`)
      }
      this.#queriesTotal.labels(name, url, kind, String(response.status)).inc()
      this.#durations.labels(name, url, kind).observe((clock.monotonicMs() - startedMs) / 1000)
      if (kind === 'unsupported') throw new PromhiveError('DECODE', `unsupported content type: ${contentType}`)

      const results: (readonly SeriesColumns[])[] =
        kind === 'chunked'
          ? decodeChunkedResponse(response.body, queries, options.chunkedReadLimitBytes)
          : decodeReadResponse(response.body, responseBytesMax)
      if (results.length !== queries.length)
        throw new PromhiveError('DECODE', `responses: want ${queries.length}, got ${results.length}`)

      return results.map((seriesList, i) => {
        const names = new Set(addedLabels[i]!.map(([label]) => label))
        return seriesList.map((series) => ({ ...series, labels: withoutLabels(series.labels, names) }))
      })
    } finally {
      inFlight.inc(-1)
    }
  }
}

function responseKind(contentType: string): 'chunked' | 'sampled' | 'unsupported' {
  if (contentType.startsWith(chunkedContentType)) return 'chunked'
  return contentType.startsWith('application/x-protobuf') ? 'sampled' : 'unsupported'
}

/** Returns the series of each query. */
function decodeChunkedResponse(
  body: Uint8Array,
  queries: readonly AskedQuery[],
  frameBytesMax: number,
): SeriesColumns[][] {
  const seriesByQuery = decodeFrames(body, queries.length, frameBytesMax)
  return seriesByQuery.map((seriesList, i) => seriesList.map((series) => decodeSeries(series, queries[i]!)))
}

/** Decodes chunks, and leaves out samples outside of the requested time. */
export function decodeSeries(
  { labels, chunks }: ChunkedSeries,
  { startMs, endMs }: Pick<AskedQuery, 'startMs' | 'endMs'>,
): SeriesColumns {
  const columns = new SampleColumns()
  for (const chunk of chunks) decodeRemoteChunk(chunk, startMs, endMs, columns)
  const { length } = columns
  return {
    labels,
    times: columns.times.slice(0, length),
    // Copied as bits, two words for each value, so that staleness markers stay intact
    values: new Float64Array(columns.bits.slice(0, length * 2).buffer),
    histograms: columns.histograms,
  }
}

/** Appends the samples in [startMs, endMs]. Throws PromhiveError DECODE. */
export function decodeRemoteChunk(
  { encoding, bytes }: ReadChunk,
  startMs: number,
  endMs: number,
  into: SampleColumns,
): void {
  // The encoding `dense` is Promhive's own. From another server, its number would mean something else
  if (!isChunkEncoding(encoding) || encoding === chunkEncoding.dense)
    throw new PromhiveError('DECODE', `a chunk with encoding ${encoding}, which is not known`)
  decodeChunk(encoding, bytes, startMs, endMs, into)
}
