// A simulated hive beside a plain Map of what it should contain. Samples are dated in the past, so that seconds of
// virtual time give many blocks.
import { Gaps } from '../../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'
import { repairOperations } from '../../../src/storage/shards/shared/repair-operations.ts'
import { isBlockOf } from '../../../src/storage/shards/shared/shard-files.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { calm } from '../../../src/simulation/faults.ts'
import { HiveWorld } from '../../../src/simulation/hive-world.ts'
import { Admin } from '../../../src/server/prometheus/admin.ts'
import { blockNames } from '../../../src/storage/tsdb/block/directory.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { writeBlock } from '../tsdb/blocks.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'

export const windowMs = 240_000
const stepMs = 10_000
const ids = Array.from({ length: 8 }, (_, i) => `${i}`)
const valueOf = (id: string, timeMs: number) => Number(id) + ((timeMs / 1000) % 997)
const named = { name: '__name__', kind: '=', value: 'm' }
const everything = { matchers: [named], startMs: 0, endMs: 2e12, samplesMax: Infinity }

export class StoredHive {
  readonly world: HiveWorld
  /** By series and time. `maybe`: its write or deletion has an unknown outcome. */
  readonly samples = new Map<string, 'stored' | 'maybe'>()
  readonly startMs: number
  nextMs: number
  #backfills = 0
  readonly #random = simulatedRandom(1)

  constructor(seed: number, { shards = 2, storage = {}, ...options } = {}) {
    const small = { workers: 2, headResidentBytes: 512, headSegmentBytes: 256, ...storage }
    this.world = new HiveWorld(seededRng(seed), {
      shards,
      chunkRangeMs: windowMs,
      work: 'writes',
      storage: small,
      ...options,
    })
    calm(this.world)
    this.startMs = this.nextMs = (Math.floor(this.world.clock.nowMs() / windowMs) - 300) * windowMs
  }

  async start(...names: string[]) {
    for (const name of names) {
      this.world.startNode(name)
      await this.wait(1)
    }
    await this.settle()
    return this
  }

  wait(seconds: number) {
    return this.world.clock.advance(seconds * 1000)
  }

  get losses() {
    return this.world.nodes.flatMap(({ storage }) => storage.workers.losses.all)
  }

  /** Waits until replicas have stopped moving, and none has a loss. */
  async settle() {
    const { world } = this
    const isSettled = ({ membership: { table } }) =>
      table.rows.length >= (table.split?.to ?? 0) &&
      table.nodes.every(({ state }) => state !== 'draining') &&
      table.rows.every(({ learning, verified }) => learning.length === 0 && verified === undefined)
    for (let seconds = 0, quiet = 0; quiet < 2; seconds++) {
      if (seconds > 200)
        throw new Error(
          `the hive does not settle: ${JSON.stringify([this.losses, world.nodes[0].membership.table.rows])}`,
        )
      await this.wait(1)
      quiet =
        world.nodes.length === world.names.length && world.nodes.every(isSettled) && this.losses.length === 0
          ? quiet + 1
          : 0
    }
  }

  /** Appends the samples of the next windows. */
  async write(windows: number, { storage: { appender } } = this.world.nodes[0]) {
    const handles = ids.map((id) => appender.open(['__name__', 'm', 'id', id]))
    for (let third = 0; third < 3 * windows; third++, this.nextMs += windowMs / 3) {
      const rows = ids.flatMap((id) =>
        Array.from({ length: windowMs / 3 / stepMs }, (_, i) => [id, this.nextMs + i * stepMs]),
      )
      const appended = appender.append({
        length: rows.length,
        handles: Uint32Array.from(rows, ([id]) => handles[id]),
        times: Float64Array.from(rows, ([, timeMs]) => timeMs),
        values: Float64Array.from(rows, ([id, timeMs]) => valueOf(id, timeMs)),
        timeMs: 0,
      })
      const result = await this.world.run(appended).catch(() => null)
      for (const row of rows)
        this.samples.set(row.join(), result?.appended === rows.length && !result.pending ? 'stored' : 'maybe')
    }
    for (const handle of handles) appender.release(handle)
  }

  async delete(
    id: string,
    startMs = 0,
    endMs = this.nextMs - 1,
    { name, storage, member, history } = this.world.nodes[0],
  ) {
    const ports = { disk: this.world.disk(name), clock: this.world.clock, random: this.#random, dataDirectory: '/data' }
    const admin = new Admin({ ...storage, ...ports, history, repair: member.repair, onDeleted() {} })
    const applied = admin.deleteSeries([[named, { name: 'id', kind: '=', value: id }]], startMs, endMs)
    const isDone = await this.world.run(applied.then(() => true)).catch(() => false)
    for (const key of this.samples.keys()) {
      const [its, timeMs] = key.split(',')
      if (its !== id || Number(timeMs) < startMs || Number(timeMs) > endMs) continue
      if (isDone) this.samples.delete(key)
      else this.samples.set(key, 'maybe')
    }
  }

  /** Writes a foreign block with a window that is older than all samples so far. Returns its path. */
  backfill(name: string, window = ++this.#backfills) {
    const times = Array.from({ length: windowMs / stepMs }, (_, i) => this.startMs - window * windowMs + i * stepMs)
    const rows = ids.map((id) => ({
      labels: { __name__: 'm', id },
      samples: times.map((timeMs) => [timeMs, valueOf(id, timeMs)]),
    }))
    for (const id of ids) for (const timeMs of times) this.samples.set(`${id},${timeMs}`, 'stored')
    return `/data/${writeBlock(this.world.disk(name), '/data', rows, { ulid: ulidFrom(times[0], 'backfill') }).ulid}`
  }

  async maintain() {
    for (const { storage } of this.world.nodes) await this.world.run(storage.maintain())
  }

  async scrub() {
    for (const { storage } of this.world.nodes)
      await this.world.run(storage.workers.requestAll(repairOperations.scrub, { shard: null }))
  }

  /** Paths of a shard's blocks, oldest first. */
  blocks(name: string, shard = 0) {
    const disk = this.world.disk(name)
    return blockNames(disk, '/data')
      .sort()
      .map((block) => `/data/${block}`)
      .filter((path) => isBlockOf(disk, path, shard))
  }

  flip(name: string, path: string, at = 20) {
    const disk = this.world.disk(name)
    const bytes = disk.read(path)
    disk.damage(path, (at + bytes.length) % bytes.length, Uint8Array.of(bytes.at(at) ^ 1))
  }

  /** Queries a node for all samples from a time on. */
  async read(name = this.world.nodes[0].name, startMs = 0) {
    const gaps = new Gaps({ startMs })
    const { holders } = this.world.node(name).storage
    const found = await this.world.run(
      holders.requestAll(operations.samples, { ...everything, startMs }, undefined, gaps),
    )
    return { ...this.#compare(found.flat(), startMs), warnings: gaps.warnings() }
  }

  /** Compares the first replicas of all shards with the Map, and then the last ones. */
  async readReplicas(startMs = 0) {
    const { nodes } = this.world
    const results = []
    for (const index of [0, -1]) {
      const found = []
      for (const [shard, { ready }] of nodes[0].membership.table.rows.entries()) {
        const { workers } = nodes.find(({ membership }) => membership.number === ready.at(index)).storage
        found.push(
          ...(
            await this.world.run(workers.requestAbout([shard], operations.samples, { ...everything, startMs }))
          ).flat(),
        )
      }
      results.push({ ...this.#compare(found, startMs), count: found.reduce((sum, { times }) => sum + times.length, 0) })
    }
    return results
  }

  /** `wrong` counts samples that are deleted, changed or repeated. */
  #compare(series, startMs: number) {
    const seen = new Set()
    let wrong = 0
    for (const { labels, times, values } of series)
      times.forEach((timeMs, i) => {
        const key = `${labels[3]},${timeMs}`
        if (seen.has(key) || !this.samples.has(key) || values[i] !== valueOf(labels[3], timeMs)) wrong++
        seen.add(key)
      })
    const isMissing = ([key, state]) => state === 'stored' && !seen.has(key) && Number(key.split(',')[1]) >= startMs
    return { missing: [...this.samples].filter(isMissing).length, wrong }
  }
}
