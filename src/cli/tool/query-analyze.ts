// `query analyze`: shows how many buckets of histograms have observations over time. Source: prometheus
// cmd/promtool/analyze.go.
import type { WireSample, WireSeries } from '../../../protocols/http/prometheus-responses.ts'
import { messageOf } from '../../core/base/errors.ts'
import { pushTo } from '../../core/base/multi-map.ts'
import { parseGoFloat } from '../../core/model/number-text.ts'
import { ApiClient, readTime, secondsText, type ApiServer } from './api-client.ts'
import { exitCodes, type ExitCode } from './check/io.ts'
import { labelSetText, metricText, type QueryIo } from './query.ts'

export type AnalyzeOptions = Readonly<{
  type: string
  /** A duration of PromQL. */
  duration: string
  /** RFC 3339 or Unix seconds, '' = now. */
  time: string
  match: readonly string[]
}>

const header = `Bucket stats for each histogram series over time
------------------------------------------------
First the min, avg, and max number of populated buckets, followed by the total
number of buckets (only if different from the max number of populated buckets
which is typical for classic but not native histograms).`
const footer = `Aggregated bucket stats
-----------------------
Each line shows min/avg/max over the series above.`

/** The minimum, mean and maximum number of a histogram's populated buckets over time, and its `total` of buckets. */
type Statistics = Readonly<{ min: number; avg: number; max: number; total: number }>

export async function analyzeQuery(server: ApiServer, options: AnalyzeOptions, io: QueryIo): Promise<ExitCode> {
  const fail = (why: string): ExitCode => {
    io.printError(why)
    return exitCodes.failure
  }
  if (options.type !== 'histogram') return fail(`analyze type is ${options.type}, must be 'histogram'`)

  let timeMs = io.nowMs()
  try {
    if (options.time !== '') timeMs = readTime(options.time)
  } catch (thrown) {
    return fail(`error parsing time '${options.time}': ${messageOf(thrown)}`)
  }

  let client: ApiClient
  try {
    client = new ApiClient(server, io.http, io)
  } catch (thrown) {
    return fail(messageOf(thrown))
  }

  const native = new Aggregate()
  const classic = new Aggregate()
  try {
    io.print(`${header}\n`)
    for (const matcher of options.match) {
      const query = `${matcher}[${options.duration}]`
      const { data, warnings } = await client.request('POST', '/api/v1/query', [
        ['query', query],
        ['time', secondsText(timeMs)],
      ])
      for (const warning of warnings) io.printError(`query warning: ${warning}`)
      const { resultType, result } = data as { resultType: string; result: readonly WireSeries[] }
      if (resultType !== 'matrix') return fail('query of buckets resulted in non-Matrix')
      analyze(result, native, classic, io.print)
    }
    io.print(`\n${footer}`)
    if (native.count > 0) io.print(`\nNative ${native.text()}`)
    if (classic.count > 0) io.print(`\nClassic ${classic.text()}`)
    return exitCodes.success
  } catch (thrown) {
    return fail(messageOf(thrown))
  } finally {
    await client.close()
  }
}

/** Treats series with floats as buckets of classic histograms, and others as native histograms. */
function analyze(
  matrix: readonly WireSeries[],
  native: Aggregate,
  classic: Aggregate,
  print: (line: string) => void,
): void {
  const bucketsByHistogram = new Map<string, WireSeries[]>()
  for (const series of matrix) {
    const { metric, values = [], histograms = [] } = series
    if (values.length === 0) {
      const statistics = nativeStatistics(histograms)
      if (statistics === null) continue
      print(`- ${metricText(metric)} (native): ${statisticsText(statistics)}`)
      native.add(statistics)
      continue
    }

    const { __name__: name = '', le, ...otherLabels } = metric
    if (le === undefined || !name.endsWith('_bucket')) continue
    const key = `${name}${labelSetText(otherLabels)}`
    pushTo(bucketsByHistogram, key, series)
  }

  for (const [key, series] of bucketsByHistogram) {
    const statistics = classicStatistics(series)
    if (statistics === null) continue
    print(`- ${key} (classic): ${statisticsText(statistics)}`)
    classic.add(statistics)
  }
}

/** Null if there are too few samples. */
function nativeStatistics(histograms: NonNullable<WireSeries['histograms']>): Statistics | null {
  if (histograms.length < 2) return null
  const populatedCounts = histograms.map(([, { buckets = [] }]) => buckets.length)
  const distinctBuckets = new Set(
    histograms.flatMap(([, { buckets = [] }]) => buckets.map(([kind, lower, upper]) => `${kind} ${lower} ${upper}`)),
  )
  return { ...summarize(populatedCounts), total: distinctBuckets.size }
}

/** Null if there are too few samples. Throws if the buckets have samples at different times. */
function classicStatistics(buckets: readonly WireSeries[]): Statistics | null {
  const bound = ({ metric }: WireSeries): number => parseGoFloat(metric['le'] ?? '') ?? 0
  const sampleCount = buckets[0]!.values!.length
  if (sampleCount < 2) return null

  const samplesByBucket = buckets.toSorted((a, b) => bound(a) - bound(b)).map(({ values }) => values!)
  const populatedCounts = samplesByBucket[0]!.map((_, index) => countPopulated(samplesByBucket, index))
  return { ...summarize(populatedCounts), total: buckets.length }
}

/**
 * How many buckets are populated in the sample with this index. Buckets are cumulative, so a bucket is populated if its
 * value differs from that of the one below it.
 * @param samplesByBucket the samples of each bucket, by ascending bound.
 */
function countPopulated(samplesByBucket: readonly (readonly WireSample[])[], index: number): number {
  let populated = 0
  let previousTime: number | null = null
  let previousValue = 0
  for (const samples of samplesByBucket) {
    const sample = samples[index]
    if (sample === undefined) break // partial results are better than none

    const [time, valueText] = sample
    if (previousTime !== null && time !== previousTime) throw new Error('matrix result is not time aligned')
    const value = Number(valueText)
    if (Math.trunc(value - previousValue) !== 0) populated++
    previousTime = time
    previousValue = value
  }
  return populated
}

function summarize(counts: readonly number[]): Omit<Statistics, 'total'> {
  const sum = counts.reduce((a, b) => a + b, 0)
  return {
    min: counts.reduce((a, b) => Math.min(a, b), Infinity),
    avg: sum / counts.length,
    max: counts.reduce((a, b) => Math.max(a, b), 0),
  }
}

function statisticsText({ min, avg, max, total }: Statistics): string {
  return `${min}/${avg.toFixed(3)}/${max}${max === total ? '' : `/${total}`}`
}

/** Smallest, mean and largest number. */
class Distribution {
  min = Infinity
  max = 0
  avg = 0
  count = 0

  add(value: number): void {
    this.min = Math.min(this.min, value)
    this.max = Math.max(this.max, value)
    this.count++
    // A running mean
    this.avg += value / this.count - this.avg / this.count
  }

  text(): string {
    return `${this.min}/${this.avg.toFixed(3)}/${this.max}`
  }
}

/** The distribution of each figure of `Statistics` over many histograms. */
class Aggregate {
  readonly #min = new Distribution()
  readonly #avg = new Distribution()
  readonly #max = new Distribution()
  readonly #total = new Distribution()

  get count(): number {
    return this.#min.count
  }

  add({ min, avg, max, total }: Statistics): void {
    this.#min.add(min)
    this.#avg.add(Math.trunc(avg))
    this.#max.add(max)
    this.#total.add(total)
  }

  text(): string {
    const lines = [
      `histogram series (${this.count} in total):`,
      `- min populated: ${this.#min.text()}`,
      `- avg populated: ${this.#avg.text()}`,
      `- max populated: ${this.#max.text()}`,
    ]
    if (this.#max.text() !== this.#total.text()) lines.push(`- total: ${this.#total.text()}`)
    return lines.join('\n')
  }
}
