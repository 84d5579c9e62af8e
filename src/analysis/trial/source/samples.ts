// Reads samples by remote read from the Prometheus beside which Promhive runs in a trial, up to --max-samples. The
// series have the labels that queries in Prometheus see.
//
// Remote read adds the external labels to every series that lacks them, and turns a matcher for one of them into a
// matcher for its absence. Both are undone here. Where series also have such a label as their own, those with and
// without it are requested separately.
import { chunkedContentType, decodeFrames, type ChunkedSeries } from '../../../../protocols/remote/read-chunks.ts'
import { decodeReadResponse, encodeReadRequest } from '../../../../protocols/remote/read-client.ts'
import type { ReadQuery } from '../../../../protocols/remote/read.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelPairs, labelsFrom, labelValue, withoutLabels, type Labels } from '../../../core/model/labels.ts'
import { equals } from '../../../core/model/matcher.ts'
import type { HttpResponse } from '../../../core/ports/http.ts'
import { decodeSeries } from '../../../storage/query/remote-read/reader.ts'
import { columnsOf } from '../../../storage/query/remote-read/series-part.ts'
import type { SeriesColumns } from '../../../storage/shards/shared/operations.ts'
import { sampleCount } from '../../../storage/tsdb/chunks/decode.ts'
import { encodeChunks } from '../../../storage/tsdb/chunks/encode.ts'
import { requestTimeoutMs, type Prometheus, type PrometheusFacts } from './prometheus.ts'

const responseBytesMax = 16 << 20
const decompressedBytesMax = 16 * responseBytesMax
/** An error message quotes this much of an unexpected response. */
const quotedBytesMax = 200
const requestHeaders = {
  'content-encoding': 'snappy',
  'accept-encoding': 'snappy',
  'content-type': 'application/x-protobuf',
  'x-prometheus-remote-read-version': '0.1.0',
}

export type ExternalLabels = Pick<PrometheusFacts, 'externalLabels' | 'storedExternal'>

export class PrometheusSamples {
  /** Infinity without --max-samples. */
  readonly max: number
  /** The number of samples read so far. */
  count = 0
  /** The external labels of Prometheus, and the names of those that some series also have as their own. */
  external: ExternalLabels = { externalLabels: [], storedExternal: [] }
  readonly #prometheus: Prometheus

  constructor(prometheus: Prometheus, max: number) {
    this.#prometheus = prometheus
    this.max = max
  }

  /** Like `chunks`, but decoded. */
  async read(query: ReadQuery, signal: Cancellation): Promise<readonly SeriesColumns[]> {
    const encoded = await this.chunks(query, signal)
    return encoded.map((series) => decodeSeries(series, query)).filter(({ times }) => times.length > 0)
  }

  /**
   * The chunks may reach beyond the range. The result is never partial: throws TOO_LARGE beyond the limits, UNAVAILABLE
   * or DECODE.
   */
  async chunks({ matchers, startMs, endMs }: ReadQuery, signal: Cancellation): Promise<readonly ChunkedSeries[]> {
    if (this.count >= this.max)
      throw new PromhiveError('TOO_LARGE', `the trial has read its ${this.max} samples: raise --max-samples`)

    const parts = splitSelector(matchers, this.external)
    const request = encodeReadRequest(parts.map((part) => ({ matchers: part.matchers, startMs, endMs, stepMs: 0 })))
    const results = decodeResults(await this.#post(request, signal), parts.length)

    const found = parts.flatMap(({ added }, i) =>
      results[i]!.map((series) => ({ ...series, labels: withoutPairs(series.labels, added) })),
    )
    for (const { chunks } of found) {
      for (const { encoding, bytes } of chunks) this.count += sampleCount(encoding, bytes)
    }
    return found
  }

  async #post(body: Uint8Array, signal: Cancellation): Promise<HttpResponse> {
    const { url, client } = this.#prometheus
    const limits = { timeoutMs: requestTimeoutMs, bodyBytesMax: responseBytesMax, signal }
    try {
      return await client.request({
        ...limits,
        method: 'POST',
        url: `${url}/api/v1/read`,
        headers: requestHeaders,
        body,
        compression: false,
      })
    } catch (thrown) {
      if (!hasCode(thrown, 'TOO_LARGE')) throw thrown
      // Prometheus has done the work all the same, so count its samples, at about one byte each
      this.count += responseBytesMax
      throw new PromhiveError('TOO_LARGE', `a trial reads at most ${responseBytesMax >> 20} MiB for one selector`)
    }
  }
}

export const hasCode = (thrown: unknown, ...codes: readonly PromhiveError['code'][]): boolean =>
  thrown instanceof PromhiveError && codes.includes(thrown.code)

/** The series for each of the request's queries. Prometheus responds with either chunks or samples. */
function decodeResults({ status, headers, body }: HttpResponse, queries: number): ChunkedSeries[][] {
  const contentType = headers['content-type'] ?? ''
  if (status === 200 && contentType.startsWith(chunkedContentType)) return decodeFrames(body, queries, responseBytesMax)
  if (status !== 200 || !contentType.startsWith('application/x-protobuf')) {
    const text = new TextDecoder().decode(body.subarray(0, quotedBytesMax)).trim()
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot read samples of Prometheus: status ${status}, type "${contentType}". ${text}`.trim(),
    )
  }

  const results = decodeReadResponse(body, decompressedBytesMax)
  if (results.length !== queries)
    throw new PromhiveError(
      'DECODE',
      `cannot read samples of Prometheus: ${results.length} results for ${queries} queries`,
    )
  return results.map((result) =>
    result.map((series) => ({ labels: series.labels, chunks: encodeChunks(columnsOf(series)) })),
  )
}

/** A regular expression that matches exactly this text. */
export const literalPattern = (text: string): string => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')

/**
 * Divides a selector into remote read queries, each with the external labels that Prometheus will add to its series
 * (`added`). `storedExternal` names the external labels that some series also have as their own.
 */
function splitSelector(wanted: ReadQuery['matchers'], { externalLabels, storedExternal }: ExternalLabels) {
  // Prometheus would rewrite a `=` matcher for an external label, but no pattern. So send an equivalent pattern.
  const sentMatchers = wanted.map((matcher) => {
    const { name, kind, value } = matcher
    const isExternalLabel = value !== '' && value === labelValue(externalLabels, name)
    return kind === '=' && isExternalLabel ? { ...matcher, kind: '=~' as const, value: literalPattern(value) } : matcher
  })

  // Each such label splits every part in two: the series that lack the label, and the series that have it
  let parts = [{ matchers: sentMatchers, added: externalLabels }]
  for (const name of storedExternal)
    parts = parts.flatMap(({ matchers, added }) => [
      { matchers: [...matchers, equals(name, '')], added },
      {
        matchers: [...matchers, { name, kind: '!=' as const, value: '' }],
        added: withoutLabels(added, new Set([name])),
      },
    ])
  return parts
}

/** Removes the labels that have the same name and value in `pairs`. */
function withoutPairs(labels: Labels, pairs: Labels): Labels {
  return pairs.length === 0
    ? labels
    : labelsFrom(labelPairs(labels).filter(([name, value]) => labelValue(pairs, name) !== value))
}
