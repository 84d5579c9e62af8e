// Queries over a bucket and a storage in memory, through the stages that a server runs, and the same queries over plain
// samples.
import { HistoryQueries } from '../../../src/storage/bucket/service/querying.ts'
import { localStorage } from '../../../src/storage/bucket/service/local-storage.ts'
import { readChunks, readSamples } from '../../../src/storage/bucket/service/raw-reads.ts'
import { readLeaves, readRaw } from '../../../src/storage/bucket/service/reads.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { ThreadMemory } from '../../../src/core/base/query-memory/account.ts'
import { MemoryPool, newPoolSetup, priorities } from '../../../src/core/base/query-memory/pool.ts'
import { Reservation } from '../../../src/core/base/query-memory/reservation.ts'
import { Downsampler } from '../../../src/storage/bucket/downsampling/downsampler.ts'
import { History } from '../../../src/storage/bucket/history.ts'
import { counterReset, type Histogram } from '../../../src/core/model/histogram.ts'
import { labelsFromObject, printSeries } from '../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../src/core/model/matching.ts'
import { packLabels } from '../../../src/core/model/packed-labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { staleHigh, staleLow } from '../../../src/core/model/staleness.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import {
  Budget,
  Evaluation,
  matrixSeries,
  plan,
  runLeaf,
  runQuery,
  unpackLeafResult,
  withoutSteps,
} from '../../../src/promql/engine.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { overlaid } from '../../../src/promql/leaf/overlay.ts'
import { notingCoverage } from '../../../src/promql/leaf/windows.ts'
import { parseExpr } from '../../../src/promql/parse/parse.ts'
import { stoppingIfSparse } from '../../../src/promql/plan/slicing.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { encodeChunks } from '../../../src/storage/tsdb/chunks/encode.ts'
import { HistoryWorld } from './history.ts'

export type Series = Readonly<{
  labels: Record<string, string>
  samples: readonly (readonly [number, number | Histogram | 'stale'])[]
}>
/** For each series, its values by time. A native histogram is given by its count. */
export type Answer = Record<string, Map<number, number>>
export type Range = Readonly<{ startMs: number; endMs: number; stepMs: number }>

/** Observations of a native histogram, all in one of its buckets. */
export function histogramOf(count: number): Histogram {
  const buckets = { positiveSpans: [{ offset: 2, length: 1 }], positiveBuckets: Float64Array.of(count) }
  const unused = {
    negativeSpans: [],
    negativeBuckets: new Float64Array(0),
    customBounds: null,
    zeroThreshold: 0.001,
    zeroCount: 0,
  }
  return { isFloat: false, schema: 0, count, sum: count * 3, counterReset: counterReset.unknown, ...buckets, ...unused }
}

/** The series with only their samples in [startMs, endMs). */
export function within(all: readonly Series[], startMs: number, endMs: number): Series[] {
  return where(all, (time) => time >= startMs && time < endMs)
}

/** The series without their samples in [startMs, endMs). */
export function outside(all: readonly Series[], startMs: number, endMs: number): Series[] {
  return where(all, (time) => time < startMs || time >= endMs)
}

function where(all: readonly Series[], isKept: (time: number) => boolean): Series[] {
  return all
    .map((one) => ({ ...one, samples: one.samples.filter(([time]) => isKept(time)) }))
    .filter(({ samples }) => samples.length > 0)
}

function columnsOf({ samples }: Series, into = new SampleColumns()): SampleColumns {
  into.clear()
  for (const [time, value] of samples) {
    if (typeof value === 'object') into.push(time, value.sum, value)
    else into.push(time, value === 'stale' ? 0 : value)
    if (value === 'stale') into.bits.set([staleLow, staleHigh], into.length * 2 - 2)
  }
  return into
}

function select(all: readonly Series[], { matchers, startMs, endMs }): Series[] {
  const compiled = compileMatchers(matchers)
  const isMatch = ({ labels }: Series) => compiled.every((matcher) => matcher.matches(labels[matcher.name] ?? ''))
  return within(all.filter(isMatch), startMs, endMs + 1)
}

function sourceOf(all: readonly Series[]) {
  return {
    select(query) {
      const found = select(all, query)
      return {
        length: found.length,
        labels: (i) => labelsFromObject(found[i].labels),
        read: (i, into) => columnsOf(found[i], into),
      }
    },
  }
}

function planOf(query: string, range: Range, features = {}) {
  const { expr, problems } = parseExpr(
    query,
    promqlFeatures(new Set(['promql-experimental-functions', 'promql-extended-range-selectors'])),
  )
  if (expr === null) throw new Error(problems[0].message)
  return plan(expr, { ...range, lookbackMs: 300_000, defaultSubqueryStepMs: 60_000, features })
}

function answerOf(value): Answer {
  if (value.kind === 'vector') {
    const order = Int32Array.from({ length: value.vector.length }, (_, row) => row)
    return answerOf({
      kind: 'matrix',
      vector: value.vector,
      order,
      grid: { startMs: value.timeMs, stepMs: 1, steps: 1 },
    })
  }
  const answer: Answer = {}
  for (const { labels, times, values, histogramTimes, histograms } of matrixSeries(value)) {
    if (printSeries(labels) in answer) throw new Error(`${printSeries(labels)} is in the result twice`)
    const counts = histograms.map(({ count }, i) => [histogramTimes[i], count])
    answer[printSeries(labels)] = new Map([...Array.from(times, (time, i) => [time, values[i]]), ...counts])
  }
  return answer
}

/** What the query gives over these samples. */
export function truth(all: readonly Series[], query: string, range: Range, features = {}): Answer {
  return answerOf(runQuery(planOf(query, range, features), sourceOf(all), new Budget({ samplesMax: 1e9 })).value)
}

/**
 * Describes the steps that only one answer has, and the values that differ by more than a share of the expected one.
 */
export function differences(actual: Answer, expected: Answer, tolerance = 1e-12): string[] {
  return [...new Set([...Object.keys(actual), ...Object.keys(expected)])].flatMap((name) => {
    const mine = actual[name] ?? new Map()
    const right = expected[name] ?? new Map()
    return [...new Set([...mine.keys(), ...right.keys()])]
      .filter((time) => !(Math.abs(mine.get(time) - right.get(time)) <= tolerance * Math.abs(right.get(time))))
      .map((time) => `${name} at minute ${time / 60_000}: ${mine.get(time)} instead of ${right.get(time)}`)
      .slice(0, 3)
  })
}

/** The server `{cluster="eu", replica="a"}` with its storage and a bucket. */
export class QueryWorld extends HistoryWorld {
  local: readonly Series[] = []
  localStartMs = 1e13
  /** Calls of the history thread, and samples that it got from the storage. */
  calls = 0
  localSamples = 0
  readonly history: History

  constructor(cacheBytes = 1e9) {
    super()
    const identity = { externalLabels: labelsFromObject({ cluster: 'eu', replica: 'a' }), replicaLabels: ['replica'] }
    const deps = { bucket: this.bucket, disk: this.disk, clock: nodeClock(), logger: silentLogger }
    this.history = new History({ directory: '/history', cacheBytes, listEveryMs: 1e9, identity }, deps)
  }

  /** Uploads the samples in [minTime, maxTime) as a block of a server such as 'eu a'. Returns the block's name. */
  async upload(
    server: string,
    all: readonly Series[],
    minTime: number,
    maxTime: number,
    resolutionMs = 0,
  ): Promise<string> {
    const [cluster, replica] = server.split(' ')
    const chunksOf = (series: Series) => {
      if (resolutionMs === 0) return encodeChunks(columnsOf(series))
      const downsampler = new Downsampler(resolutionMs)
      downsampler.addSamples(columnsOf(series))
      return downsampler.finish()
    }
    const rows = within(all, minTime, maxTime).map((series) => ({
      labels: series.labels,
      samples: [],
      chunks: chunksOf(series),
    }))
    const ulid = ulidFrom(maxTime, `${server} ${minTime} ${resolutionMs}`)
    const sources = [ulidFrom(maxTime, `${server} ${minTime}`)]
    const compaction = { level: 1, sources, deletable: false, parents: [], failed: false, hints: [] }
    await this.put(rows, { cluster, replica }, { ulid, minTime, maxTime, compaction }, { resolutionMs })
    await this.history.list()
    return ulid
  }

  async query(
    query: string,
    range: Range,
    { features, queryBytes = Infinity, rawSamplesMax = 0, maySlice = false, ...options } = {},
  ): Promise<{ answer: Answer; warnings: string[] }> {
    const { history } = this
    const memory = new ThreadMemory(new MemoryPool(newPoolSetup({ queryBytes, headBytes: 0 }, 1)))
    memory.pool.open(1, priorities.client, 0)
    const client = {
      status: history.status(),
      call: (_, request, signal, storage) => (
        this.calls++,
        readLeaves(history, request, { storage, clock: nodeClock(), memory }, signal)
      ),
    }
    const queries = new HistoryQueries({
      client,
      clock: nodeClock(),
      scope: async () => ({ ownUntilMs: this.localStartMs }),
      downsampling: true,
      rawSamplesMax,
    })
    const request = { query, ...range, form: 'json', samplesMax: 1e9, ...options }
    const whole = planOf(query, range, features)
    const planned = maySlice ? stoppingIfSparse(whole) : whole
    const budget = new Budget({ samplesMax: request.samplesMax })
    const evaluation = new Evaluation(planned, budget)
    const hidden = []
    const warnings = []
    const signal = new Reservation(memory, 1, priorities.client, () => {})
    for (const indexes of planned.stages) {
      const stage = await queries.stage(
        indexes.map((i) => evaluation.leaf(i)),
        request,
      )
      const shards = [0, 1].map((shard) => stage.localLeaves.map((leaf) => this.#runLocally(leaf, shard, budget)))
      const past = await stage.read(shards, localStorage(this.#holders, [], null, signal), signal)
      indexes.forEach((leaf, i) => {
        const local = shards.map((results) => results[i].result)
        const overlay = past?.overlays[i]
        evaluation.provide(
          leaf,
          overlay === undefined ? local : overlaid(local, overlay.steps, overlay.results.map(unpackLeafResult)),
        )
      })
      hidden.push(...(past?.hidden ?? []))
      warnings.push(...(past?.lacks ?? []), ...(past?.warnings ?? []))
    }
    return { answer: answerOf(withoutSteps(evaluation.result().value, hidden)), warnings }
  }

  /** A remote read of `samples` or `chunks`. Null if it leaves the bucket alone. */
  remoteRead(form: 'samples' | 'chunks', request, queryBytes = Infinity) {
    const { history } = this
    const clock = nodeClock()
    const memory = new ThreadMemory(new MemoryPool(newPoolSetup({ queryBytes, headBytes: 0 }, 1)))
    memory.pool.open(1, priorities.client, 0)
    const read = form === 'samples' ? readSamples : readChunks
    const queries = new HistoryQueries({
      client: {
        status: history.status(),
        call: (_, body, signal, storage) => readRaw(history, body, read, { storage, clock, memory }, signal),
      },
      clock,
      scope: async () => ({ ownUntilMs: this.localStartMs }),
      timeoutMs: 60_000,
    })
    const signal = new Reservation(memory, 1, priorities.client, () => {})
    const unlimited = { samplesMax: Infinity, bytesMax: 0 }
    return queries[form]({ ...unlimited, ...request }, localStorage(this.#holders, [], null, signal), signal)
  }

  #runLocally(leaf, shard: number, budget: Budget) {
    const source = sourceOf(this.local.filter((_, i) => i % 2 === shard))
    if (leaf.notesCoverage !== true) return { result: runLeaf(leaf, source, budget) }
    const coverage = new Uint8Array(leaf.grid.steps)
    return { result: { ...runLeaf(leaf, notingCoverage(source, leaf, coverage), budget), coverage } }
  }

  readonly #holders = {
    requestAll: async ({ name }, request) => {
      if (name === 'series') {
        const found = request.matchers.flatMap((matchers) => select(this.local, { ...request, matchers }))
        return [packLabels(found.map(({ labels }) => labelsFromObject(labels)))]
      }
      const found = select(this.local, request).map((series) => {
        const { times, values, histograms, length } = columnsOf(series)
        this.localSamples += length
        return {
          labels: labelsFromObject(series.labels),
          times: times.subarray(0, length),
          values: values.subarray(0, length),
          histograms,
        }
      })
      return [found]
    },
  }
}
