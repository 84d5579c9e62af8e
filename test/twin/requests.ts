// Requests to the read APIs. Each returns the response as numbers by series, so that all kinds are compared in the same
// way.
import { decodeFrames } from '../../protocols/remote/read-chunks.ts'
import { decodeReadResponse, encodeReadRequest } from '../../protocols/remote/read-client.ts'
import { encodeSnappy, unsnappy } from '../../protocols/remote/snappy.ts'
import { labelsToObject } from '../../src/core/model/labels.ts'
import { SampleColumns } from '../../src/core/model/samples.ts'
import { isStale } from '../../src/core/model/staleness.ts'
import { parseMetricSelector } from '../../src/promql/parse/parse.ts'
import { decodeChunk } from '../../src/storage/tsdb/chunks/decode.ts'
import { numbersOf, seriesKey } from '../support/query-responses.ts'
import type { Server } from '../support/server.ts'
import { isVersion3 } from './reference.ts'

export type Request = (server: Server) => Promise<Map<string, string[]>>
export type Range = Readonly<{ startMs: number; endMs: number }>

export const rangeForm = ({ startMs, endMs }: Range) => ({ start: String(startMs / 1000), end: String(endMs / 1000) })

/** Throws unless the query is answered completely, or refused as wrong. */
export const query =
  (form: Readonly<Record<string, string>>): Request =>
  async ({ url }) => {
    const response = await fetch(`${url}/api/v1/${'step' in form ? 'query_range' : 'query'}`, {
      method: 'POST',
      body: new URLSearchParams(form),
    })
    const body = await response.json()
    const partial = body.warnings?.find((warning) => warning.startsWith('partial response'))
    if (response.status >= 500 || partial !== undefined || /unexpected error/.test(body.error ?? ''))
      throw new Error(partial ?? body.error)
    return numbersOf(body)
  }

/** An instant query at each server's present time, which is left out. */
export const present =
  (text: string): Request =>
  async (server) =>
    new Map(Array.from(await query({ query: text })(server), ([series, numbers]) => [series, numbers.slice(1)]))

/** Series, label names or label values. An entry that is returned twice has two marks. */
export const list =
  (path: string, form: Readonly<Record<string, string>>): Request =>
  async (server) => {
    const out = new Map()
    for (const entry of await server.api(path, form)) {
      const key = typeof entry === 'string' ? entry : seriesKey(entry)
      out.set(key, [...(out.get(key) ?? []), 'listed'])
    }
    return out
  }

export const exemplars =
  (selector: string, range: Range): Request =>
  async (server) => {
    const found = await server.api('query_exemplars', { query: selector, ...rangeForm(range) })
    const numbers = (all) =>
      all.flatMap(({ labels, value, timestamp }) => [String(timestamp), value, seriesKey(labels)])
    return new Map(found.map((series) => [seriesKey(series.seriesLabels), numbers(series.exemplars)]))
  }

/** Without timestamps, which are those of each server's scrapes. */
export const federation =
  (selector: string): Request =>
  async ({ url }) => {
    const response = await fetch(`${url}/federate?${new URLSearchParams({ 'match[]': selector })}`)
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    return new Map(Array.from(text.matchAll(/^([^#].*) (\S+) \d+$/gm), ([, series, value]) => [series, [value]]))
  }

/** The lists of the status are cut at ten entries, and any of several equal ones may be the last. */
export const headStatus =
  (lists: readonly string[]): Request =>
  async (server) => {
    const { headStats, ...status } = await server.api('status/tsdb')
    const counts = ['numSeries', 'numLabelPairs'].map((name) => [name, [String(headStats[name])]])
    return new Map([...counts, ...lists.map((name) => [name, status[name].map(({ value }) => String(value))])])
  }

export const remoteRead =
  (selector: string, range: Range, form: 'chunks' | 'samples'): Request =>
  async ({ url }) => {
    const request = encodeReadRequest([{ ...range, matchers: parseMetricSelector(selector).matchers, stepMs: 0 }])
    // The last four bytes are the accepted types of responses; without them, the type is samples
    const body = form === 'chunks' ? request : encodeSnappy(unsnappy(request, 1 << 20).subarray(0, -4))
    const headers = {
      'Content-Type': 'application/x-protobuf',
      'Content-Encoding': 'snappy',
      'X-Prometheus-Remote-Read-Version': '0.1.0',
    }
    const response = await fetch(`${url}/api/v1/read`, { method: 'POST', headers, body })
    const bytes = new Uint8Array(await response.arrayBuffer())
    if (!response.ok) throw new Error(Buffer.from(bytes).toString())
    const all =
      form === 'chunks'
        ? decodeFrames(bytes, 1, 1 << 30)[0].map((one) => decoded(one, range))
        : decodeReadResponse(bytes, 1 << 30)[0].map((one) => (isVersion3 ? one : within(one, range)))
    return new Map(
      all
        .filter(({ times }) => times.length > 0)
        .map((one) => [seriesKey(labelsToObject(one.labels)), sampleNumbers(one)]),
    )
  }

/** After a deletion, Prometheus 2.42 also returns samples outside the range. */
function within({ labels, times, values, histograms }, { startMs, endMs }: Range) {
  const isKept = (_, i: number): boolean => times[i] >= startMs && times[i] <= endMs
  return {
    labels,
    times: times.filter(isKept),
    values: values.filter(isKept),
    histograms: histograms?.filter(isKept) ?? null,
  }
}

/** A chunk may begin before the range, and end after it. */
export function decoded({ labels, chunks }, { startMs, endMs }: Range) {
  const columns = new SampleColumns()
  for (const { encoding, bytes } of chunks) decodeChunk(encoding, bytes, startMs, endMs, columns)
  return {
    labels,
    times: columns.times.subarray(0, columns.length),
    values: columns.values,
    histograms: columns.histograms,
  }
}

function sampleNumbers({ times, values, histograms }): string[] {
  return Array.from(times, (time, i) => {
    const histogram = histograms?.[i] ?? null
    if (isStale(histogram?.sum ?? values[i])) return `${time}=stale`
    // Chunks add empty buckets, so that their histograms have the same layout
    return `${time}=${histogram === null ? values[i] : [histogram.schema, histogram.count, histogram.sum, histogram.positiveBuckets.filter(Boolean)].join()}`
  })
}
