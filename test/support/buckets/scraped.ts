// A server or a hive with a bucket that stores the value 1 for some series, four times per window.
import { onTestFinished } from 'vitest'
import { Cancel } from '../../../src/base/cancel.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { withPatches } from '../../../src/history/blocks/patches.ts'
import { CatalogReader } from '../../../src/history/catalog.ts'
import { equals } from '../../../src/model/matcher.ts'
import { HiveBucket } from '../hive/bucket.ts'
import { openSeries } from '../storage/model.ts'
import { smallWorld } from '../storage/world.ts'
import { hour } from './history.ts'
import { BucketHive, BucketServer, deleteSeries } from './servers.ts'

export const newStore = (flags = []) => new HiveBucket(flags, hour / 3)

export class Scraped {
  names = ['a', 'b']
  /** Samples of each series in a scrape, a millisecond apart. */
  burst = 1
  /** Acknowledged samples of each series. */
  written = 0
  /** Their times. */
  times = []
  #handles = new WeakMap()

  static server(store = newStore(), blocks = {}, startMs = 1_700_000_000_000) {
    const options = { shards: 2, workers: 2, chunkRangeMs: 2 * hour, outOfOrderTimeWindowMs: 100 * hour }
    return new Scraped(new BucketServer(store, startMs, { ...options, blocks: { ...smallWorld.blocks, ...blocks } })).#start()
  }

  static hive(store = new HiveBucket(), blocks = {}) {
    const options = { shards: 2, chunkRangeMs: 60_000, storage: { blocks: { ...smallWorld.blocks, ...blocks } } }
    return new Scraped(new BucketHive(store, seededRng(1), options)).#start()
  }

  constructor(system) {
    Object.assign(this, { system, store: system.store })
  }

  async #start() {
    await this.system.start()
    onTestFinished(() => this.system.end())
    return this
  }

  get node() {
    return this.system.nodes[0]
  }
  get nowMs() {
    return Math.floor(this.system.world.clock.nowMs())
  }
  run = (work) => this.system.world.run(work)
  catalog = () => new CatalogReader(withPatches(this.store.bucket), this.system.world.clock).read()
  problems = async () => (await this.run(this.node.history.overview([]))).problems

  async append(timeMs = this.nowMs) {
    const { storage } = this.node
    if (!this.#handles.has(storage)) this.#handles.set(storage, Uint32Array.from(openSeries(storage, this.names).values()))
    const [handles, { length }] = [this.#handles.get(storage), this.names]
    await this.run(storage.appender.append({ length, handles, values: new Float64Array(length).fill(1), times: null, timeMs }))
    this.written++
    this.times.push(timeMs)
  }

  async #appendBurst() {
    for (let i = 0; i < this.burst; i++) await this.append(this.nowMs + i)
  }

  delete(name) {
    return deleteSeries(this.system.world, this.node, [equals('__name__', name)], 0, this.nowMs - 1)
  }

  async scrape(windows, onRefusal) {
    for (let i = 0; i < windows * 4; i++) {
      await this.#appendBurst().catch(onRefusal)
      await this.system.world.clock.advance(this.node.storage.chunkRangeMs / 4)
    }
  }

  /** The number of a selector's raw samples for a client, followed by the warnings. */
  async count(selector = 'a', { queries } = this.node) {
    const query = `sum(count_over_time(${selector}[30d]))`
    const input = { query, timeMs: this.nowMs, timeoutMs: null, limit: 0, lookbackMs: null, stats: 'none', cost: null, origin: {} }
    const { data, warnings } = await this.run(
      queries.instant({ ...input, useStartTimestamps: null, bucket: { resolution: 0 } }, new Cancel()),
    )
    return [
      Number(JSON.parse(Buffer.concat(data).toString()).result[0]?.value[1] ?? 0),
      ...warnings.filter((text) => !text.includes('coarser')),
    ]
  }

  /** The same for a rule. */
  async ruleCount(selector = 'a') {
    const { values, warnings } = await this.run(
      this.node.queries.ruleQuery(`sum(count_over_time(${selector}[30d]))`, this.nowMs, new Cancel()),
    )
    return [values[0] ?? 0, ...warnings]
  }
}
