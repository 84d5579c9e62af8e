// A client that writes thousands of series and native histograms to a simulated hive, and checks selections and sums of
// them. Storage structures change their representation as they grow, and the few series of the other clients never
// reach the larger representations.
//
//   bulk{all, group, id}                 written in every round
//   churn{all, generation, id}           replaced by new series every second round
//   latency{all, group, id}              native histograms
import type { SeriesColumns } from '../storage/shards/shared/operations.ts'
import { Cancel } from '../core/base/cancel.ts'
import { messageOf } from '../core/base/errors.ts'
import { failure, success } from '../core/base/result.ts'
import type { Rng } from '../core/base/rng.ts'
import type { SampleBatch } from '../core/model/appender.ts'
import { counterReset, type Histogram } from '../core/model/histogram.ts'
import { labelValue, type Labels } from '../core/model/labels.ts'
import type { HiveNode, HiveWorld } from './hive-world.ts'
import type { Violation } from './workload.ts'

/** Numbers of float series and of histogram series, and the buckets of each histogram. */
export type Sizes = Readonly<{ series: number; histograms: number; buckets: number }>

type Sample = Readonly<{ labels: Labels; value: number | Histogram }>
/**
 * A round is one sample of every series. Queries must see a round that `isReadable`, which a replica has applied. A
 * round that is only acknowledged may still wait on the disk of the node that accepted it.
 */
type Round = { readonly number: number; readonly timeMs: number; isAcked: boolean; isReadable: boolean }

const roundEveryMs = 10_000
const retryMs = 2_000
const timeoutMs = 10_000
const groupCount = 7
/** Every tenth float series belongs to `churn`, and the others to `bulk`. */
const churnEvery = 10
const firstRoundMs = 8_000
/** Time for a restarted node to rejoin the hive. */
const rejoinMs = 15_000

export class BulkClient {
  /** The violations that were found. */
  readonly violations: Violation[] = []
  /** Number of complete query results that were compared with the written samples. */
  checked = 0
  readonly #world: HiveWorld
  readonly #rng: Rng
  readonly #sizes: Sizes
  readonly #rounds: Round[] = []
  /** By node, then by labels: the appender's handles of the series in the last round that the node got. */
  readonly #handles = new WeakMap<HiveNode, Map<string, number>>()
  #isStopped = false

  constructor(world: HiveWorld, rng: Rng, sizes: Sizes) {
    this.#world = world
    this.#rng = rng
    this.#sizes = sizes
    void this.#write()
    void this.#read()
  }

  stop(): void {
    this.#isStopped = true
  }

  /**
   * Checks that the samples of the hive until `endMs` include all acknowledged rounds, and no value that was not
   * written.
   */
  checkStored(series: readonly SeriesColumns[], endMs: number): void {
    const stored = new Map(series.map((columns) => [columns.labels.join(), columns]))
    for (const round of this.#rounds.filter(({ timeMs }) => timeMs <= endMs)) {
      const wrong = this.#samplesOf(round).filter(({ labels, value }) => {
        const storedValue = valueAt(stored.get(labels.join()), round.timeMs)
        // A missing sample is wrong only if it was acknowledged
        if (storedValue === null) return round.isAcked
        return printValue(storedValue) !== printValue(value)
      })
      if (wrong.length > 0)
        this.#report(
          `${wrong.length} samples of round ${round.number} are lost or changed, such as ${wrong[0]!.labels.join()}`,
        )
    }
  }

  /**
   * Restarts the nodes one after the other, so that they load their snapshots, and then queries each of them.
   * To be called when all faults have ended.
   */
  async checkAfterRestarts(): Promise<void> {
    const world = this.#world
    for (const { name } of world.nodes) {
      await world.run(world.restartNode(name, () => {}))
      await world.clock.advance(rejoinMs)
    }

    const acked = this.#rounds.filter(({ isAcked }) => isAcked)
    if (acked.length === 0) return this.#report('no round of the bulk client was acknowledged')
    for (const name of world.names) {
      const node = world.node(name)
      if (node === null) {
        this.#report(`${name} does not serve after a restart`)
        continue
      }

      const randomRound = acked[this.#rng.below(acked.length)]!
      for (const round of [randomRound, acked.at(-1)!]) await world.run(this.#query(node, round, { isHealthy: true }))
    }
  }

  #report(description: string): void {
    this.violations.push({ description, atMs: this.#world.clock.monotonicMs() })
  }

  #samplesOf({ number }: Round): Sample[] {
    const { series, histograms, buckets } = this.#sizes
    const generation = generationOf(number)
    // In labels, names and values alternate
    const labelsOf = (name: string, id: number): Labels => {
      return ['__name__', name, 'all', 'yes', 'group', `${id % groupCount}`, 'id', `${id}`]
    }
    const churnLabels = (id: number): Labels => {
      return ['__name__', 'churn', 'all', 'yes', 'generation', generation, 'id', `${id}`]
    }

    return [
      ...Array.from({ length: series }, (_, id) => ({
        labels: id % churnEvery === 0 ? churnLabels(id) : labelsOf('bulk', id),
        // A third of the series is constant, and the others grow by 1 or 2 in each round
        value: id + number * (id % 3),
      })),
      ...Array.from({ length: histograms }, (_, id) => ({
        labels: labelsOf('latency', id),
        value: histogramOf(id, number, buckets),
      })),
    ]
  }

  /** Like remote write, repeats a round until a node responds. */
  async #write(): Promise<void> {
    const { clock } = this.#world
    await clock.sleep(firstRoundMs)
    while (!this.#isStopped) {
      const round: Round = { number: this.#rounds.length, timeMs: clock.nowMs(), isAcked: false, isReadable: false }
      this.#rounds.push(round)

      let isAnswered = false
      while (!isAnswered && !this.#isStopped) {
        const { nodes } = this.#world
        const node = nodes[this.#rng.below(nodes.length)]
        if (node !== undefined)
          isAnswered = await Promise.race([this.#send(node, round), clock.sleep(timeoutMs).then(() => false)])
        await clock.sleep(isAnswered ? roundEveryMs : retryMs)
      }
    }
  }

  /** @returns false if the round must be sent again. */
  async #send(node: HiveNode, round: Round): Promise<boolean> {
    const { appender } = node.storage
    const samples = this.#samplesOf(round)

    // Opens the new series, and releases those that this round no longer has
    const previousHandles = this.#handles.get(node) ?? new Map<string, number>()
    const handles = new Map(
      samples.map(({ labels }) => [labels.join(), previousHandles.get(labels.join()) ?? appender.open(labels)]),
    )
    this.#handles.set(node, handles)
    for (const [key, handle] of previousHandles) if (!handles.has(key)) appender.release(handle)

    const result = await appender.append(batchOf(samples, handles, round.timeMs)).catch(() => null)
    if (result === null) return false
    // Samples that have become too old during the retries are rejected, as on a single server
    const lateSamples = result.outOfBounds + result.outOfOrder + result.tooOld
    if (lateSamples > 0) return true

    if (result.duplicate > 0)
      this.#report(`${node.name} rejects ${result.duplicate} samples of round ${round.number}: ${result.firstError}`)
    round.isAcked = true
    // `pending` means that no replica has applied the samples in time
    if (!result.pending) round.isReadable = true
    return true
  }

  async #read(): Promise<void> {
    const { clock } = this.#world
    while (!this.#isStopped) {
      await clock.sleep(roundEveryMs)
      const { nodes } = this.#world
      const node = nodes[this.#rng.below(nodes.length)]
      const round = this.#rounds.findLast(({ isReadable }) => isReadable)
      if (node !== undefined && round !== undefined)
        await Promise.race([this.#query(node, round, { isHealthy: false }), clock.sleep(timeoutMs)])
    }
  }

  /**
   * Compares sums by selectors with those of the written samples.
   * @param isHealthy the node must respond, and without a warning about missing samples.
   */
  async #query(node: HiveNode, round: Round, { isHealthy }: Readonly<{ isHealthy: boolean }>): Promise<void> {
    const samples = this.#samplesOf(round)
    const group = `${this.#rng.below(groupCount)}`
    // The id after that of a `churn` series always belongs to `bulk`
    const churnId = churnEvery * this.#rng.below(this.#sizes.series / churnEvery - 1)
    const id = `${churnId + 1}`
    const selectors: Readonly<Record<string, string>>[] = [
      { __name__: 'bulk', all: 'yes' },
      { __name__: 'bulk', group },
      { __name__: 'bulk', id },
      { __name__: 'churn', generation: generationOf(round.number) },
      { __name__: 'latency' },
      { __name__: 'latency', all: 'yes', group },
    ]

    for (const selector of selectors) {
      const pairs = Object.entries(selector)
      const query = `sum({${pairs.map(([name, value]) => `${name}="${value}"`).join()}})`
      const { value: result, problem } = await node.roles.queries
        .ruleQuery(query, round.timeMs, new Cancel())
        .then(success, (thrown: unknown) => failure(messageOf(thrown)))
      // `lacks` is set if the result has a warning about samples that could not be read
      if (problem !== null || result.lacks !== undefined) {
        if (isHealthy) this.#report(`${node.name} cannot evaluate ${query}: ${problem ?? 'samples are missing'}`)
        continue
      }

      this.checked++
      const selected = samples.filter(({ labels }) =>
        pairs.every(([name, value]) => labelValue(labels, name) === value),
      )
      const expected = printSum(selected.map(({ value }) => value))
      const actual = printSum(result.labels.map((_, i) => result.histograms?.[i] ?? result.values[i]!))
      if (actual !== expected)
        this.#report(`${node.name} returns ${actual} for ${query} in round ${round.number}, instead of ${expected}`)
    }
  }
}

/** The value of the label `generation`, which changes every second round. */
const generationOf = (round: number): string => `${Math.floor(round / 2)}`

/** Null if the series or its sample is missing. */
function valueAt(series: SeriesColumns | undefined, timeMs: number): number | Histogram | null {
  if (series === undefined) return null
  const index = series.times.indexOf(timeMs)
  return index < 0 ? null : (series.histograms?.[index] ?? series.values[index]!)
}

function batchOf(samples: readonly Sample[], handles: ReadonlyMap<string, number>, timeMs: number): SampleBatch {
  const handleOf = (labels: Labels): number => handles.get(labels.join())!
  const floats = samples.filter(({ value }) => typeof value === 'number')
  return {
    length: floats.length,
    handles: Uint32Array.from(floats, ({ labels }) => handleOf(labels)),
    values: Float64Array.from(floats, ({ value }) => value as number),
    times: null,
    timeMs,
    histograms: samples.flatMap(({ labels, value }) =>
      typeof value === 'number' ? [] : [{ handle: handleOf(labels), timeMs, histogram: value }],
    ),
  }
}

/**
 * A counter that gets another bucket in every third round. The remainders of `id` only make the series differ: in their
 * growth, their first bucket and their encoding.
 */
function histogramOf(id: number, round: number, buckets: number): Histogram {
  const positiveBuckets = Float64Array.from(
    { length: buckets + Math.floor(round / 3) },
    (_, i) => 1 + ((id + i) % 5) * round,
  )
  const count = positiveBuckets.reduce((sum, bucket) => sum + bucket, 0)
  return {
    isFloat: id % 4 === 0,
    schema: 2,
    zeroThreshold: 0,
    zeroCount: 0,
    count,
    sum: count * 2,
    positiveSpans: [{ offset: id % 9, length: positiveBuckets.length }],
    negativeSpans: [],
    positiveBuckets,
    negativeBuckets: new Float64Array(0),
    customBounds: null,
    counterReset: counterReset.unknown,
  }
}

const printValue = (value: number | Histogram): string => printSum([value])

/**
 * Adds floats or histograms without the code of the server. The text does not depend on how buckets are divided into
 * spans.
 */
function printSum(values: readonly (number | Histogram)[]): string {
  let sum = 0
  let count = 0
  const buckets: number[] = []
  for (const value of values) {
    sum += typeof value === 'number' ? value : value.sum
    if (typeof value === 'number') continue
    count += value.count

    // A span skips `offset` buckets, and then has the next `length` counts of `positiveBuckets`
    let index = 0
    let position = 0
    for (const { offset, length } of value.positiveSpans) {
      index += offset
      for (let i = 0; i < length; i++) {
        buckets[index] = (buckets[index] ?? 0) + value.positiveBuckets[position]!
        index++
        position++
      }
    }
  }

  if (values.length === 0) return 'nothing'
  if (count === 0) return String(sum)
  const filledBuckets = buckets.flatMap((bucketCount, index) => (bucketCount === 0 ? [] : [`${index}:${bucketCount}`]))
  return `{count:${count} sum:${sum} ${filledBuckets.join(' ')}}`
}
