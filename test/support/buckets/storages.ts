// Several single servers that share buckets, each with the samples that it must return. For
// test/sim/bucket-storages-model.test.ts.
import { Cancel } from '../../../src/core/base/cancel.ts'
import { withPatches } from '../../../src/storage/bucket/blocks/patches.ts'
import { DirectoryBucket } from '../../../src/storage/bucket/clients/directory.ts'
import { CatalogReader } from '../../../src/storage/bucket/catalog.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { HiveBucket } from '../hive/bucket.ts'
import { openSeries } from '../storage/model.ts'
import { smallWorld } from '../storage/world.ts'
import { HistoryWorld, hour, readText } from './history.ts'
import { BucketServer, deleteSeries } from './servers.ts'

export const names = ['a', 'b', 'c']
export const retentionMs = 6 * hour
const options = {
  shards: 1,
  chunkRangeMs: 2 * hour,
  blocks: { ...smallWorld.blocks, retentionMs, maxBlockMs: 2 * hour },
}

/** Each set of labels is known by its cluster. The second label is there to be left out. */
export const labelsOf = (cluster) => ({ cluster, env: 'prod' })

export class SharedBucket {
  /** By cluster: the storage whose labels these are, or were. */
  owners = new Map()

  constructor(name) {
    const { disk } = new HiveBucket()
    disk.makeDirectory(`/${name}`)
    Object.assign(this, { name, disk, bucket: new DirectoryBucket(disk, `/${name}`) })
  }

  /** What a server with these labels needs to open it. */
  storeFor(cluster) {
    const store = Object.assign(new HiveBucket(['--delete-delay=4h'], hour / 3), {
      disk: this.disk,
      labels: labelsOf(cluster),
    })
    const flags = {
      ...store.settings.flags,
      'objstore.config': `type: FILESYSTEM\nconfig: { directory: /${this.name} }`,
    }
    return Object.assign(store, { settings: { ...store.settings, flags } })
  }

  /** Runs a verb of `promhive tool bucket`, and returns its exit code or its error. */
  async runTool(tool, flags, clock) {
    const catalog = await new CatalogReader(withPatches(this.bucket), clock).read()
    return tool(
      { bucket: this.bucket, catalog, ports: { disk: this.disk, clock, temporary: '/tmp' } },
      flags,
      () => {},
    ).catch(String)
  }

  /** The text of Promhive's own objects, by key. */
  async records() {
    const found = {}
    for await (const page of this.bucket.list('promhive/'))
      for (const { key } of page) found[key] = String(await this.bucket.get(key))
    return found
  }

  /** The values in the blocks of some storages, whatever has been deleted or renamed. */
  async valuesOf(storages, nowMs) {
    const { bucket } = this
    async function* list(prefix) {
      for await (const page of bucket.list(prefix))
        yield page.filter(({ key }) => !/^promhive\/(deletions|renames|claims)/.test(key))
    }
    const world = new HistoryWorld(undefined, withPatches({ name: bucket.name, list, get: bucket.get.bind(bucket) }))
    const reader = await world.reader(
      { externalLabels: labelsFromObject(labelsOf('reader')), replicaLabels: [] },
      nowMs,
    )
    const clusters = [...this.owners].flatMap(([cluster, owner]) => (storages.includes(owner) ? [cluster] : []))
    const { series } = await readText(reader, {
      matchers: [equals('job', 'test'), { name: 'cluster', kind: '=~', value: clusters.join('|') }],
    })
    return new Set(
      Object.values(series).flatMap((text) => text.split(' ').map((sample) => Number(sample.split(':')[1]))),
    )
  }
}

export class ModelStorage {
  /** The oracle: `{ name, timeMs }` by value. */
  samples = new Map()
  /** Samples that it may have lost in a way that the manual describes. */
  optional = new Map()
  /**
   * `{ name, startMs, endMs }`, with the samples that each has `removed`, and the `buckets` that must have it by now.
   */
  deletions = []
  /** The storages of which it is a copy, nearest first. */
  ancestors = []
  backups = []
  /** It was restored with other labels, so its former blocks may count as another server's until `bucket rename`. */
  awaitsRename = false
  isRunning = false
  hasBucket = true
  #handles = new WeakMap()

  constructor(name, bucket, cluster, nowMs) {
    Object.assign(this, { name, bucket, cluster, diskSinceMs: nowMs })
    this.system = new BucketServer(bucket.storeFor(cluster), nowMs, options)
  }

  get node() {
    return this.system.nodes[0]
  }
  get clock() {
    return this.system.world.clock
  }
  /** Whether its configured labels are another storage's. */
  get clashes() {
    return (this.bucket.owners.get(this.cluster) ?? this) !== this
  }
  toString = () => `${this.name} (${this.cluster} ${this.hasBucket ? 'in' : 'without'} ${this.bucket.name})`
  problems = async () => (await this.system.world.run(this.node.history.overview([]))).problems

  /** Starts on its disk, on another disk, or on the files of a backup. A running server crashes first. */
  async start(source) {
    const { system } = this
    system.end()
    Object.assign(system, { store: this.bucket.storeFor(this.cluster), hasBucket: this.hasBucket })
    if (source === undefined) await system.start()
    else await (Array.isArray(source) ? system.restore(source) : system.rollBack(source))
    if (source !== undefined) this.diskSinceMs = this.clock.nowMs()
    this.isRunning = true
  }

  async end(isOrderly) {
    if (isOrderly && this.isRunning && this.node.history !== null) await this.system.stop()
    this.system.end()
    this.isRunning = false
  }

  async append(values, timeMs) {
    const { storage } = this.node
    if (!this.#handles.has(storage)) this.#handles.set(storage, Uint32Array.from(openSeries(storage, names).values()))
    const batch = {
      length: names.length,
      handles: this.#handles.get(storage),
      values: Float64Array.from(values),
      times: null,
      timeMs,
    }
    await this.system.world.run(storage.appender.append(batch))
    for (const [i, name] of names.entries()) this.samples.set(values[i], { name, timeMs })
  }

  /** Sends the request without advancing the clock. */
  deleting({ name, startMs, endMs }) {
    return deleteSeries(
      { clock: this.clock, run: (work) => work },
      this.node,
      [equals('__name__', name)],
      startMs,
      endMs,
    )
  }

  /** Applies a deletion to the oracle, and returns the samples that this removes. */
  forget({ name, startMs, endMs }) {
    const removed = [...this.samples, ...this.optional].filter(
      ([, one]) => one.name === name && one.timeMs >= startMs && one.timeMs <= endMs,
    )
    for (const [value] of removed) for (const map of [this.samples, this.optional]) map.delete(value)
    return removed
  }

  /** Whether other servers must know that it has deleted a sample. */
  hasDeleted(value, bucket) {
    return (
      !this.awaitsRename &&
      this.deletions.some(({ buckets, removed }) => buckets.has(bucket) && removed.some(([one]) => one === value))
    )
  }

  /** Makes some samples optional. */
  risk(isAtRisk) {
    for (const [value, sample] of this.samples)
      if (isAtRisk(value, sample) && this.samples.delete(value)) this.optional.set(value, sample)
  }

  /** The raw samples of all servers, as `{ value, cluster }`. Its own have no cluster. */
  async read(queries = this.node.queries) {
    const input = {
      query: '{job="test"}[30d]',
      timeMs: this.clock.nowMs(),
      timeoutMs: null,
      limit: 0,
      lookbackMs: null,
      stats: 'none',
    }
    const { data, warnings } = await this.system.world.run(
      queries.instant(
        { ...input, cost: null, origin: {}, useStartTimestamps: null, bucket: { resolution: 0 } },
        new Cancel(),
      ),
    )
    const { result } = JSON.parse(Buffer.concat(data).toString())
    const found = result.flatMap(({ metric, values }) =>
      values.map(([, value]) => ({ value: Number(value), cluster: metric.cluster })),
    )
    return { found, warnings: warnings.filter((text) => !text.includes('coarser')) }
  }

  async localValues() {
    return new Set((await this.read(this.node.localQueries)).found.map(({ value }) => value))
  }
}
