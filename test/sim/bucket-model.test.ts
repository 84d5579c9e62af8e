// Random lives of a server and of a hive with a bucket, against a Map of their samples. Each response is exact, or says
// what it lacks. In the end, the bucket alone has every sample. RUNS=50 runs more seeds, and SEED=7 begins with another
// one.
import { isDeepStrictEqual } from 'node:util'
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { markForDeletion } from '../../src/storage/bucket/blocks/marks.ts'
import { isPatch, withPatches } from '../../src/storage/bucket/blocks/patches.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { overlaps } from '../../src/storage/bucket/overview.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { smallWorld } from '../../src/simulation/small-storage.ts'
import { newCompaction } from '../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { HistoryWorld, hour, readText } from '../support/buckets/history.ts'
import { BucketHive, BucketServer, confirmRename, deleteSeries, reloadLabels } from '../support/buckets/servers.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { openSeries } from '../support/storage/model.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const seeds = (runs) =>
  Array.from({ length: Number(process.env['RUNS'] ?? runs) }, (_, i) => Number(process.env['SEED'] ?? 1) + i)
const scraped = Array.from({ length: 12 }, (_, i) => `m${i}`)
const changed = ['m0', 'm1', 'm2', 'mrule']
const selector = { name: '__name__', kind: '=~', value: 'm[0-9]+|mrule' }
const labelSets = [{ cluster: 'eu' }, { cluster: 'eu', env: 'prod' }, { cluster: 'west' }]
const pointMs = 300_000
const samplesOf = (name, samples) =>
  [...samples].flatMap(([key, value]) => (key.startsWith(`${name} `) ? [[Number(key.split(' ')[1]), value]] : []))
const sumOf = (samples) => samples.reduce((sum, [, value]) => sum + value, 0)

class Life {
  /** Values by `series time`. Each value is used once. */
  samples = new Map<string, number>()
  /** Samples that may have been lost with a disk, because they were not yet in the bucket. */
  optional = new Set<number>()
  deletedValues = new Set<number>()
  /** Deleted samples, to be written again. */
  deleted = []
  written = 0
  story = []
  exact = 0
  handles = new WeakMap()
  backup = null
  /** Deleted samples that a copied disk has brought back: their keys by their values. */
  returned = new Map()
  scraped = scraped
  /** The number of samples that another server has uploaded. */
  ofNeighbour = 0
  /** The storage may lack earlier samples that the bucket has. */
  restoredMs = 0
  /** Downsampled points around these times may be deleted as a whole. */
  deletionBounds = []

  constructor(system, store, rng, rangeMs) {
    Object.assign(this, { system, store, rng, rangeMs, startMs: system.world.clock.nowMs() })
  }

  get nowMs() {
    return Math.floor(this.system.world.clock.nowMs())
  }
  pick = (list) => list[this.rng.below(list.length)]
  run = (work) => this.system.world.run(work)
  ago = (windows) => this.nowMs - 1 - this.rng.below(Math.floor(windows * this.rangeMs))
  catalog = () => new CatalogReader(withPatches(this.store.bucket), this.system.world.clock).read()
  retainedFromMs = () => this.nowMs - this.system.nodes[0].storage.settings.blocks.retentionMs
  anyTime = () => this.ago((this.nowMs - this.startMs) / this.rangeMs + 2)

  async write(names, timeMs) {
    const { storage } = this.pick(this.system.nodes)
    if (!this.handles.has(storage)) this.handles.set(storage, openSeries(storage, [...scraped, 'mrule']))
    const fresh = names.filter((name) => !this.samples.has(`${name} ${timeMs}`))
    if (fresh.length === 0) return
    const handles = Uint32Array.from(fresh, (name) => this.handles.get(storage).get(name))
    const values = Float64Array.from(fresh, (name) => this.add(name, timeMs))
    const result = await this.run(
      storage.appender.append({ length: fresh.length, handles, values, times: null, timeMs }),
    )
    expect(result.appended).toBe(fresh.length)
  }

  add(name, timeMs) {
    this.samples.set(`${name} ${timeMs}`, ++this.written)
    return this.written
  }

  async scrape() {
    await this.system.world.clock.advance(this.rangeMs / 3)
    await this.write(this.scraped, this.nowMs)
  }

  async inBucket() {
    const reader = await new HistoryWorld(undefined, withPatches(this.store.bucket)).reader(
      { externalLabels: labelsFromObject(this.store.labels), replicaLabels: [] },
      this.nowMs,
    )
    const { series } = await readText(reader, { matchers: [selector, equals('cluster', '')] })
    const entry = (name, [time, value]) => [`${name.split('{')[0]} ${time}`, Number(value)]
    return new Map(
      Object.entries(series).flatMap(([name, text]) => text.split(' ').map((one) => entry(name, one.split(':')))),
    )
  }

  /** The raw blocks in the bucket of which the storage has all samples. */
  async alsoLocal() {
    const fromMs = Math.max(this.restoredMs, this.retainedFromMs())
    const { blocks } = await this.catalog()
    return blocks.filter(
      ({ labels, minTime, resolutionMs }) => labels[1] !== 'us' && minTime > fromMs && resolutionMs === 0,
    )
  }

  /** Runs `cluster verify`. Without it, a changed byte is found only when the local samples are about to expire. */
  async verify() {
    for (const { history } of this.system.nodes) await this.run(history.repair())
    this.hasChangedByte = false
    await this.system.world.clock.advance(3 * this.store.everyMs)
  }

  /** Loses all disks. `safe` has the values in the backup. */
  async loseDisks({ safe, restore }) {
    await this.risk((_, value) => !safe.has(value))
    await restore()
    this.restoredMs = this.nowMs
  }

  /** Notes that the storage is about to lose some samples. */
  async risk(isLost) {
    this.store.isAway = false
    // A rename or a repair that has not reached the bucket would need an operator
    if (this.isUnsettled) await this.system.world.clock.advance(3 * this.store.everyMs)
    this.isUnsettled = false
    if (this.hasChangedByte) await this.verify()
    const uploaded = await this.inBucket()
    for (const [key, value] of this.samples)
      if (!uploaded.has(key) && isLost(Number(key.split(' ')[1]), value)) this.optional.add(value)
  }

  events = {
    late: () => this.write([this.pick(changed)], this.rng.chance(0.5) ? this.ago(3) : this.anyTime()),
    rewrite: async () => {
      for (const [name, time] of this.deleted.splice(-3)) await this.write([name], Number(time))
    },
    backfill: async () => {
      const name = this.pick(changed)
      const endMs = this.anyTime() - 2 * this.rangeMs
      const times = [3, 2, 1, 0]
        .map((i) => endMs - (i * this.rangeMs) / 2)
        .filter((time) => !this.samples.has(`${name} ${time}`))
      const rows = [
        { labels: { __name__: name, job: 'test' }, samples: times.map((time) => [time, this.add(name, time)]) },
      ]
      const ulid = ulidFrom(this.nowMs, 'backfill')
      for (const { disk } of this.system.nodes)
        writeBlock(disk, '/data', rows, { ulid, compaction: newCompaction(ulid) })
      for (const { storage } of this.system.nodes) await this.run(storage.maintain())
    },
    delete: async () => {
      const names = this.rng.chance(0.2) ? [...scraped, 'mrule'] : [this.pick(changed)]
      const startMs = this.anyTime()
      const endMs = this.rng.chance(0.2) ? Number.MAX_SAFE_INTEGER : startMs + this.rng.below(3 * this.rangeMs)
      const matchers = [names.length > 1 ? selector : equals('__name__', names[0])]
      await deleteSeries(this.system.world, this.pick(this.system.nodes), matchers, startMs, endMs).catch(
        async (thrown) => {
          expect(thrown.message).toContain('the bucket learns of it only when it is back')
          this.store.isAway = false
          await this.system.world.clock.advance(2 * this.store.everyMs)
        },
      )
      const untilMs = Math.min(endMs, this.nowMs + 1)
      const matches = ([name, time]) => names.includes(name) && time >= startMs && time <= untilMs
      this.deletionBounds.push(startMs, untilMs)
      for (const [value, key] of this.returned) if (matches(key.split(' '))) this.returned.delete(value)
      for (const [key, value] of this.samples) {
        if (!matches(key.split(' '))) continue
        this.samples.delete(key)
        this.deletedValues.add(value)
        this.deleted.push(key.split(' '))
      }
    },
    clean: async () => {
      for (const { storage } of this.system.nodes)
        await this.run(storage.workers.requestAll(operations.cleanTombstones, null))
    },
    // Shards whose series have ended cut no blocks
    churn: () => (this.scraped = this.rng.chance(0.6) ? scraped.slice(-1) : scraped),
    outage: () => (this.store.isAway = true),
    crash: () => this.system.crash(),
    relabel: async () => {
      const { system, store, rng } = this
      const from = store.labels
      store.labels = this.pick(labelSets)
      this.isUnsettled = true
      await (system instanceof BucketServer && rng.chance(0.3) ? system.crash() : reloadLabels(system, store.labels))
      // Scripts for release 0.4 confirm the change. The tool refuses labels that the bucket does not know yet.
      if (!isDeepStrictEqual(from, store.labels) && rng.chance(0.7))
        await confirmRename(system, from).catch(({ code }) => expect(code).toBe('NOT_FOUND'))
    },
    neighbour: async () => {
      const ulid = ulidFrom(this.nowMs, 'neighbour')
      const rows = [
        { labels: { __name__: this.pick(changed), job: 'test' }, samples: [[this.nowMs - this.rangeMs, -1]] },
      ]
      await new HistoryWorld(undefined, this.store.bucket).put(
        rows,
        { cluster: 'us' },
        { ulid, compaction: newCompaction(ulid) },
      )
      this.ofNeighbour++
    },
    damage: async () => {
      const stored = await this.alsoLocal()
      if (stored.length === 0) return
      const { ulid } = this.pick(stored)
      const files = ['index', 'chunks/000001', 'meta.json']
      for (const file of this.rng.chance(0.3) ? files : [this.pick(files)])
        await withPatches(this.store.bucket).remove(`${ulid}/${file}`)
      this.isUnsettled = true
    },
    changedByte: async () => {
      const stored = await this.alsoLocal()
      if (stored.length === 0) return
      const { ulid } = this.pick(stored)
      const { disk } = this.store
      const path = `/bucket/${isPatch(ulid) ? 'promhive/patches/' : ''}${ulid}/${this.pick(['index', 'chunks/000001'])}`
      // In the symbols or the first chunk
      disk.damage(path, 14, Uint8Array.of(disk.read(path)[14] ^ 1))
      this.hasChangedByte = true
    },
    fullDisk: async () => {
      const { disk } = this.pick(this.system.nodes)
      disk.setFree(this.rng.below(2_000))
      await this.system.world.clock.advance(this.rangeMs / 2)
      disk.setFree(2 ** 40)
    },
    withoutBucket: async () => {
      const { system } = this
      // Retention no longer waits for uploads
      await this.risk((time) => time < this.retainedFromMs() + 2 * this.rangeMs)
      system.hasBucket = false
      await system.restart()
      await this.scrape()
      await this.events.delete()
      await this.write([this.pick(changed)], this.ago(2))
      system.hasBucket = true
      if (this.rng.chance(0.7)) await system.restart()
      else await this.events.backup().then(this.events.restore)
      // Until then, the deletion would be lost with the disks
      this.isUnsettled = true
    },
    backup: async () => {
      const { system, rng } = this
      const safe = new Set(this.samples.values())
      const disk = system.rollBack && rng.chance(0.5) ? system.world.disk.copy(rng.fork()) : null
      const files = await system.snapshot()
      const onDisk = [...this.returned, ...Array.from(this.samples, ([key, value]) => [value, key])]
      const rollBack = () => {
        for (const [value, key] of onDisk) if (this.deletedValues.has(value)) this.returned.set(value, key)
        return system.rollBack(disk.copy(rng.fork()))
      }
      this.backup = { safe, restore: disk === null ? () => system.restore(files) : rollBack }
    },
    restore: () => this.backup && this.loseDisks(this.backup),
    loss: () => this.rng.chance(0.3) && this.loseDisks({ safe: new Set(), restore: () => this.system.restore([]) }),
  }

  async query(query, range) {
    const { queries } = this.pick(this.system.nodes)
    const input = {
      query,
      timeoutMs: null,
      limit: 0,
      lookbackMs: null,
      stats: 'none',
      useStartTimestamps: null,
      cost: null,
      origin: {},
      ...range,
    }
    const { data, warnings } = await this.run(queries['timeMs' in range ? 'instant' : 'range'](input, new Cancel()))
    return { result: JSON.parse(Buffer.concat(data).toString()).result, warnings }
  }

  compare(found, startMs, endMs, mayLack) {
    const isDue = ([key, value]) =>
      key.split(' ')[1] > startMs && key.split(' ')[1] <= endMs && !this.optional.has(value)
    const missing = mayLack ? [] : [...this.samples].filter((sample) => isDue(sample) && !found.has(sample[0]))
    const wrong = [...found].filter(
      ([key, value]) => this.samples.get(key) !== value && this.returned.get(value) !== key,
    )
    expect(
      { missing: missing.slice(0, 6).map(String), wrong: wrong.slice(0, 6).map(String) },
      [...this.story, `${this.nowMs} now`, ...this.system.log.slice(-8)].join('\n'),
    ).toEqual({ missing: [], wrong: [] })
  }

  /**
   * Reads raw samples, and then sums at steps, of which storage and bucket evaluate some each. Returns the warnings.
   */
  async check(startMs) {
    const { nowMs } = this
    const { result, warnings } = await this.query(
      `{__name__=~"${selector.value}",cluster!="us"}[${nowMs - startMs}ms]`,
      { timeMs: nowMs },
    )
    expect(
      result.filter(({ metric }) => 'cluster' in metric),
      this.story.join('\n'),
    ).toEqual([])
    const points = ({ values }) => values.map(([seconds, value]) => [Math.round(seconds * 1000), Number(value)])
    const found = new Map(
      result.flatMap((series) => points(series).map(([time, value]) => [`${series.metric.__name__} ${time}`, value])),
    )
    // An old copy of the disk waits for the claim to expire before it repeats deletions, because it might be the
    // original
    if (
      warnings.some((text) => text.startsWith('deleted samples may be shown')) &&
      this.story.at(-1).includes('restore')
    )
      for (const [key, value] of found) if (this.deletedValues.has(value)) found.delete(key)
    this.compare(found, startMs, nowMs, warnings.length > 0)
    const name = this.pick(changed)
    const stepMs = this.rangeMs / 2
    if (warnings.length > 0 || startMs + stepMs > nowMs) return warnings
    const sums = new Map()
    for (const [time, value] of result.filter(({ metric }) => metric.__name__ === name).flatMap(points)) {
      const step = startMs + Math.ceil((time - startMs) / stepMs) * stepMs
      if (step <= nowMs) sums.set(step, (sums.get(step) ?? 0) + value)
    }
    const graph = await this.query(`sum(sum_over_time(${name}{cluster=""}[${stepMs}ms]))`, {
      startMs: startMs + stepMs,
      endMs: nowMs,
      stepMs,
    })
    if (graph.warnings.length === 0) expect(graph.result.flatMap(points), this.story.join('\n')).toEqual([...sums])
    const rule = await this.run(
      this.pick(this.system.nodes).queries.ruleQuery(
        `sum(sum_over_time(${name}[${nowMs - startMs}ms]))`,
        nowMs,
        new Cancel(),
      ),
    )
    if (rule.warnings.length === 0)
      expect(rule.values[0] ?? 0, this.story.join('\n')).toBe(sumOf(samplesOf(name, found)))
    this.exact++
    return graph.warnings
  }

  /**
   * Downsampled points have all samples, except perhaps those that share a point with another one or with the bound of
   * a deletion.
   */
  async checkPoints() {
    for (const name of changed) {
      const samples = samplesOf(name, this.samples)
      const times = [...samples.map(([time]) => time), ...this.deletionBounds]
      const certain = samples.filter(
        ([time, value]) =>
          !this.optional.has(value) && times.filter((one) => Math.abs(one - time) < pointMs).length === 1,
      )
      const { result } = await this.query(`${name}{cluster=""}[30d]`, {
        timeMs: this.nowMs,
        bucket: { resolution: pointMs },
      })
      const points = result.flatMap(({ values }) => values.map(([seconds, value]) => [seconds * 1000, Number(value)]))
      const missing = certain.filter(([, value]) => !points.some((point) => point[1] === value))
      const wrong = points.filter(([time]) => !samples.some((sample) => Math.abs(sample[0] - time) <= pointMs))
      expect({ missing, wrong }, this.story.join('\n')).toEqual({ missing: [], wrong: [] })
    }
  }

  async live(rounds) {
    const { rng, store } = this
    // Drawn without replacement, so that each life has all events
    const undrawn = []
    for (let round = 0; round < rounds; round++) {
      await this.scrape()
      if (rng.chance(0.2)) store.isAway = false
      if (rng.chance(0.65)) {
        if (undrawn.length === 0) undrawn.push('late', 'delete', ...Object.keys(this.events))
        const [event] = undrawn.splice(rng.below(undrawn.length), 1)
        this.story.push(`${this.nowMs} ${event}, after value ${this.written}`)
        await this.events[event]()
      }
      await this.check(rng.chance(0.7) ? this.startMs - 7 * this.rangeMs : this.anyTime())
    }
    store.isAway = false
    const endMs = this.nowMs
    for (let round = 0; round < 18; round++) await this.scrape()
    if (this.hasChangedByte) await this.verify()
    // The server leaves a damaged block to the operator if it cannot prove that it has replaced all its samples, or
    // that it owns it
    for (const { block } of (await this.catalog()).damaged)
      await markForDeletion(withPatches(store.bucket), block.ulid, '', this.nowMs)
    await this.system.world.clock.advance(2 * store.everyMs)
    expect(await this.check(this.startMs - 7 * this.rangeMs)).toEqual([])
    this.compare(await this.inBucket(), 0, endMs, false)
    await this.checkPoints()
    // The life of a hive is too short for downsampling. So are some others, if their old labels are never confirmed.
    const hasPoints = (await this.catalog()).blocks.some(({ resolutionMs }) => resolutionMs > 0)
    if (process.env['RUNS'] === undefined) expect(hasPoints).toBe(this.system instanceof BucketServer)
    const { result } = await this.query('{cluster="us"}[30d]', { timeMs: this.nowMs })
    expect(result.flatMap(({ values }) => values)).toHaveLength(this.ofNeighbour)
    expect(this.exact).toBeGreaterThan(rounds / 3)
    // Thanos' compactor would halt
    expect(overlaps((await new CatalogReader(store.bucket, this.system.world.clock).read()).blocks)).toEqual([])
    // Uploaded windows that the storage covers are not read from the bucket
    for (const { history } of this.system.nodes)
      expect(await this.run(history.queries.unreadFromMs({}))).toBeLessThan(this.nowMs - 3 * this.rangeMs)
    this.system.end()
  }
}

const lateMs = 1_000 * hour

it.each(seeds(3))('a server, seed %i', { timeout: 300_000 }, async (seed) => {
  const rng = seededRng(seed)
  const store = new HiveBucket(['--delete-delay=4h'], hour / 3)
  const rangeMs = 2 * hour
  const blocks = { ...smallWorld.blocks, maxBlockMs: 3 * rangeMs, retentionMs: [4, 12][seed % 2] * rangeMs }
  const options = { shards: 4, workers: 1 + (seed % 3), chunkRangeMs: rangeMs, blocks, outOfOrderTimeWindowMs: lateMs }
  const server = new BucketServer(store, 1_700_000_000_000, options)
  await server.start()
  await new Life(server, store, rng, rangeMs).live(80)
})

it.each(seeds(1))('a hive, seed %i', { timeout: 300_000 }, async (seed) => {
  const rng = seededRng(seed)
  const store = new HiveBucket()
  const rangeMs = 42_000
  const blocks = { ...smallWorld.blocks, maxBlockMs: 3 * rangeMs, retentionMs: 7 * rangeMs }
  const options = { shards: 4, chunkRangeMs: rangeMs, storage: { blocks, outOfOrderTimeWindowMs: lateMs } }
  const hive = new BucketHive(store, rng.fork(), options)
  await hive.start()
  await new Life(hive, store, rng, rangeMs).live(60)
})
