// A simulated storage with its query service, for tests that refresh range queries.
import { Cancel } from '../../../src/core/base/cancel.ts'
import { messageOf } from '../../../src/core/base/errors.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { releasePages } from '../../../src/core/base/memory/shared-pages.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import type { Histogram } from '../../../src/core/model/histogram.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { staleHigh, staleLow } from '../../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import type { Storage } from '../../../src/server/storage/storage.ts'
import { QueryService, type QueryInput, type QueryServiceOptions } from '../../../src/storage/query/query-service.ts'
import type { Queryable } from '../../../src/storage/query/queryable.ts'
import { shardsQueryable } from '../../../src/storage/query/shards-queryable.ts'
import { smallWorld, StorageWorld, type WorldOptions } from './world.ts'

export type Sample = Readonly<{
  labels: Readonly<Record<string, string>>
  timeMs: number
  value?: number
  stale?: boolean
  histogram?: Histogram
}>
export type RangeInput = Partial<QueryInput> &
  Readonly<{ query: string; startMs: number; endMs: number; stepMs: number; asColumns?: boolean }>
type Options = Readonly<{
  world?: Partial<WorldOptions>
  service?: Partial<QueryServiceOptions>
  wrap?: (inner: Queryable) => Queryable
}>

export const queryDefaults = {
  timeoutMs: null,
  limit: 0,
  lookbackMs: null,
  stats: 'none',
  useStartTimestamps: null,
  cost: null,
  asColumns: false,
  mayReuse: true,
  origin: { clientIp: '', method: 'GET', path: '' },
} as const

export class RefreshingClient {
  readonly world: StorageWorld
  readonly storage: Storage
  readonly service: QueryService
  /** What the query service has logged as errors. */
  readonly errors: string[] = []
  readonly #metrics = new MetricsRegistry()
  readonly #handles = new Map<string, number>()

  static async open(startMs: number, options: Options = {}): Promise<RefreshingClient> {
    const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, {
      ...smallWorld,
      shards: 4,
      chunkRangeMs: 7_200_000,
      outOfOrderTimeWindowMs: 7_200_000,
      snapshotTailUs: 1e9,
      walSegmentBytes: 1 << 20,
      ...options.world,
    })
    return new RefreshingClient(world, (await world.open())!, options)
  }

  private constructor(world: StorageWorld, storage: Storage, { service, wrap = (inner) => inner }: Options) {
    this.world = world
    this.storage = storage
    this.service = new QueryService({
      workers: storage.workers,
      queryable: wrap(shardsQueryable(storage)),
      isolation: async () => ({ isolation: [storage.appender.hidden()] }),
      clock: world.clock,
      logger: { ...silentLogger, error: (fields, message) => this.errors.push(`${message} ${JSON.stringify(fields)}`) },
      metrics: this.#metrics,
      promql: { ...allFeatures, delayedNameRemoval: false, nativeAsClassic: false },
      log: { isOn: false } as never,
      active: { insert: () => 0, remove: () => {} } as never,
      timeoutMs: 60_000,
      concurrencyMax: 4,
      samplesMax: 1e6,
      lookbackMs: 300_000,
      reusesSteps: true,
      evaluationIntervalMs: () => 60_000,
      costLimits: () => null,
      ...service,
    })
  }

  /** The value of `promhive_query_reuse_NAME`, with the label `result` if that is given. */
  metric(name: string, result?: string): number {
    const { samples } = this.#metrics.families().find((family) => family.name === `promhive_query_reuse_${name}`)!
    return samples.find(({ labels }) => labels[1] === result)!.value
  }

  /** Sends the samples as one append, without running the clock. */
  send(samples: readonly Sample[]): Promise<unknown> {
    const floats = samples.filter(({ histogram }) => histogram === undefined)
    const values = Float64Array.from(floats, ({ value = 0 }) => value)
    const bits = new Uint32Array(values.buffer)
    for (const [i, { stale }] of floats.entries()) if (stale === true) bits.set([staleLow, staleHigh], 2 * i)
    return this.storage.appender.append({
      length: floats.length,
      handles: Uint32Array.from(floats, (sample) => this.#handleOf(sample)),
      values,
      times: Float64Array.from(floats, ({ timeMs }) => timeMs),
      timeMs: 0,
      histograms: samples
        .filter(({ histogram }) => histogram !== undefined)
        .map((one) => ({ handle: this.#handleOf(one), timeMs: one.timeMs, startTimeMs: 0, histogram: one.histogram! })),
    })
  }

  async write(samples: readonly Sample[]): Promise<void> {
    await this.world.run(this.send(samples))
  }

  /** The whole response or its error, without running the clock. */
  async request(input: RangeInput) {
    try {
      const { data, warnings, infos, truncated } = await this.service.range(
        { ...queryDefaults, ...input },
        new Cancel(),
      )
      const text = Buffer.concat(data).toString()
      releasePages(data)
      // Prometheus returns annotations in any order
      return { text, warnings: warnings.toSorted(), infos: infos.toSorted(), truncated }
    } catch (thrown) {
      return { error: messageOf(thrown) }
    }
  }

  /** Asks with reuse and then without. */
  async refresh(input: RangeInput) {
    const before = this.metric('steps_total', 'reused')
    const response = await this.world.run(this.request(input))
    const reusedSteps = this.metric('steps_total', 'reused') - before
    return { response, reusedSteps, fresh: await this.world.run(this.request({ ...input, mayReuse: false })) }
  }

  async explain(input: RangeInput) {
    return (await this.world.run(this.service.explain({ ...queryDefaults, ...input }, input, new Cancel())))!.plan.reuse
  }

  async close(): Promise<void> {
    await this.world.run(this.storage.close())
  }

  #handleOf({ labels }: Sample): number {
    const key = JSON.stringify(labels)
    if (!this.#handles.has(key)) this.#handles.set(key, this.storage.appender.open(labelsFromObject(labels)))
    return this.#handles.get(key)!
  }
}
