// A server or a hive with a bucket that stores the value 1 for some series, four times per window.
import { expect, onTestFinished } from 'vitest'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { withPatches } from '../../../src/storage/bucket/blocks/patches.ts'
import { CatalogReader } from '../../../src/storage/bucket/catalog.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { HiveBucket } from '../hive/bucket.ts'
import { openSeries } from '../storage/model.ts'
import { smallWorld } from '../storage/world.ts'
import { hour } from './history.ts'
import { BucketHive, BucketServer, deleteSeries } from './servers.ts'

export const newStore = (flags = []) => new HiveBucket(flags, hour / 3)

/** A server whose oldest samples are only in the bucket. */
export async function aged(store = newStore()) {
  const server = await Scraped.server(store, { retentionMs: 6 * hour, maxBlockMs: 2 * hour })
  await server.scrape(6)
  return server
}

/** Each system has its own clock. This advances them in turns that are shorter than the renewal of a claim. */
export async function advanceTogether(systems, ms) {
  const startMs = Math.max(...systems.map(({ world }) => world.clock.nowMs()))
  const turnMs = systems[0].store.everyMs / 10
  for (let passedMs = 0; passedMs < ms + turnMs; passedMs += turnMs)
    for (const { world } of systems)
      await world.clock.advance(Math.max(0, startMs + Math.min(passedMs, ms) - world.clock.nowMs()))
}

/** Like `scrape`, for servers that run at the same time. */
export async function together(servers, windows) {
  const systems = servers.map(({ system }) => system)
  await advanceTogether(systems, 0)
  for (let i = 0; i < windows * 4; i++) {
    for (const server of servers) await server.append()
    await advanceTogether(systems, servers[0].node.storage.chunkRangeMs / 4)
  }
}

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
    return new Scraped(
      new BucketServer(store, startMs, { ...options, blocks: { ...smallWorld.blocks, ...blocks } }),
    ).#start()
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
    this.startMs = this.nowMs
    onTestFinished(() => this.system.end())
    return this
  }

  /**
   * Starts on the files of a backup, or on a disk.
   * @param beside runs meanwhile, which matters for the long start of a hive.
   */
  async startOn(source, beside) {
    const { system } = this
    if (system instanceof BucketHive) await system.start(source, (ms) => advanceTogether([system, beside.system], ms))
    else await (Array.isArray(source) ? system.restore(source) : system.rollBack(source))
    onTestFinished(() => system.end())
    return this
  }

  /** Runs a verb of `promhive tool bucket`, and returns its output. */
  async runTool(tool, flags) {
    const { bucket, disk } = this.store
    const ports = { disk, clock: this.system.world.clock, temporary: '/tmp' }
    const lines = []
    expect(
      await this.run(tool({ bucket, catalog: await this.catalog(), ports }, flags, (line) => lines.push(line))),
    ).toBe(0)
    return lines.join('\n')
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
    if (!this.#handles.has(storage))
      this.#handles.set(storage, Uint32Array.from(openSeries(storage, this.names).values()))
    const handles = this.#handles.get(storage)
    const { length } = this.names
    await this.run(
      storage.appender.append({ length, handles, values: new Float64Array(length).fill(1), times: null, timeMs }),
    )
    this.written++
    this.times.push(timeMs)
  }

  async #appendBurst() {
    for (let i = 0; i < this.burst; i++) await this.append(this.nowMs + i)
  }

  delete(name) {
    return deleteSeries(this.system.world, this.node, [equals('__name__', name)], 0, this.nowMs - 1)
  }

  /** The same without advancing the clock. */
  deleting(name) {
    return deleteSeries(
      { clock: this.system.world.clock, run: (work) => work },
      this.node,
      [equals('__name__', name)],
      0,
      this.nowMs - 1,
    )
  }

  async scrape(windows, onRefusal) {
    for (let i = 0; i < windows * 4; i++) {
      await this.#appendBurst().catch(onRefusal)
      await this.system.world.clock.advance(this.node.storage.chunkRangeMs / 4)
    }
  }

  /** The number of a selector's raw samples for a client, followed by the warnings. */
  count(selector = 'a', node = this.node) {
    return this.countOf(`${selector}[30d]`, node)
  }

  /** The number of a series' samples in the storage of a single server. */
  async localCount(name) {
    return (await this.countOf(`${name}[30d]`, { queries: this.node.localQueries }))[0]
  }

  async countOf(range, { queries } = this.node) {
    const query = `sum(count_over_time(${range}))`
    const input = {
      query,
      timeMs: this.nowMs,
      timeoutMs: null,
      limit: 0,
      lookbackMs: null,
      stats: 'none',
      cost: null,
      origin: {},
    }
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
