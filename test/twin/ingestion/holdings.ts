// Reads all samples and exemplars of a server. Remote read is used, because it also returns staleness markers.
import { decodeFrames } from '../../../protocols/remote/read-chunks.ts'
import { decodeReadResponse, encodeReadRequest } from '../../../protocols/remote/read-client.ts'
import { encodeSnappy, unsnappy } from '../../../protocols/remote/snappy.ts'
import type { Histogram } from '../../../src/core/model/histogram.ts'
import { labelsToObject } from '../../../src/core/model/labels.ts'
import { isStale } from '../../../src/core/model/staleness.ts'
import { parseMetricSelector } from '../../../src/promql/parse/parse.ts'
import type { Server } from '../../support/server.ts'
import { isVersion3 } from '../reference.ts'
import { decoded } from '../requests.ts'
import { times } from './facts.ts'

export type Held = Readonly<{
  labels: Readonly<Record<string, string>>
  points: readonly (readonly [timeMs: number, value: string])[]
}>

const selector = '{job!="fence", __name__!=""}'
const range = { startMs: -(2 ** 42), endMs: 2 ** 42 }

export async function samplesOf({ url }: Server): Promise<Held[]> {
  const request = encodeReadRequest([{ ...range, matchers: parseMetricSelector(selector).matchers, stepMs: 0 }])
  // Without its last field, the accepted types of responses, the request asks for samples. In 2.42, those have no
  // histograms
  const body = isVersion3 ? encodeSnappy(unsnappy(request, 1 << 20).subarray(0, -4)) : request
  const response = await fetch(`${url}/api/v1/read`, {
    method: 'POST',
    body,
    headers: { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' },
  })
  if (!response.ok) throw new Error(await response.text())
  const bytes = await response.bytes()
  const all = isVersion3
    ? decodeReadResponse(bytes, 1 << 30)[0]
    : decodeFrames(bytes, 1, 1 << 30)[0].map((one) => decoded(one, range))
  return all.map((series) => ({
    labels: labelsToObject(series.labels),
    points: Array.from(series.times, (timeMs, i) => [
      timeMs,
      printValue(series.values[i], series.histograms?.[i] ?? null),
    ]),
  }))
}

export async function exemplarsOf(server: Server): Promise<Held[]> {
  return (await server.api('query_exemplars', { query: selector })).map(({ seriesLabels, exemplars }) => ({
    labels: seriesLabels,
    points: exemplars.map(({ labels, value, timestamp }) => [
      Math.round(timestamp * 1000),
      `${value}${JSON.stringify(labels)}`,
    ]),
  }))
}

function printValue(value: number, histogram: Histogram | null): string {
  if (isStale(histogram?.sum ?? value)) return 'stale'
  if (histogram === null) return String(value)
  const { schema, count, sum, zeroCount, zeroThreshold, customBounds } = histogram
  const sides = ['positive', 'negative'].map((side) => {
    let end = 0
    const indexes = histogram[`${side}Spans`].flatMap(({ offset, length }) => {
      end += offset + length
      return times(length, (i) => end - length + i)
    })
    // Chunks add empty buckets, so that their histograms have the same layout
    return indexes.flatMap((index, i) =>
      histogram[`${side}Buckets`][i] === 0 ? [] : `${index}:${histogram[`${side}Buckets`][i]}`,
    )
  })
  return `{${[count, sum, schema, zeroCount, zeroThreshold.toPrecision(2), customBounds ?? '', ...sides].join(';')}}`
}
