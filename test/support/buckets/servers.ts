// A single server and a hive with a bucket, in virtual time, behind one interface.
import { withBucket } from '../../../src/storage/bucket/service/queryable.ts'
import { QueryService } from '../../../src/storage/query/query-service.ts'
import { shardsQueryable } from '../../../src/storage/query/shards-queryable.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { makeDurableDirectory, replaceFile } from '../../../src/core/ports/disk.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'
import { calm } from '../../../src/simulation/faults.ts'
import { HiveWorld } from '../../../src/simulation/hive-world.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { makeForeign } from '../../../src/storage/tsdb/block/foreign.ts'
import { smallWorld, StorageWorld } from '../storage/world.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { randomId } from '../../../src/core/ports/random.ts'
import { Admin } from '../../../src/server/prometheus/admin.ts'
import { noteRunWithoutBucket, originOf } from '../../../src/storage/data-directory/origin.ts'
import { recordRestoredBlocks } from '../../../src/storage/data-directory/restored-blocks.ts'
import { writeOrigin } from '../../../src/storage/shards/shared/origin-file.ts'
import { filesBelow } from '../../../src/core/ports/files-below.ts'
import { renameServer } from '../../../src/cli/tool/bucket-rename.ts'
import { withPatches } from '../../../src/storage/bucket/blocks/patches.ts'
import { CatalogReader } from '../../../src/storage/bucket/catalog.ts'

/** The files of a snapshot, by their paths in the data directory. */
async function snapshotOf(world, { disk, storage }, isOfHive) {
  makeDurableDirectory(disk, '/snapshot')
  const origin = await world.run(originOf({ disk, dataDirectory: '/data', clock: world.clock }, storage.holders))
  if (origin !== null) writeOrigin(disk, '/snapshot', origin)
  await world.run(storage.workers.snapshotTo('/snapshot', false))
  if (isOfHive) finishSteps(makeForeign(disk, '/snapshot', '/data'))
  const below = (path) =>
    disk.stat(path).isDirectory
      ? disk.list(path).flatMap((name) => below(`${path}/${name}`))
      : [[path.replace('/snapshot', '/data'), disk.read(path)]]
  const files = below('/snapshot')
  disk.remove('/snapshot')
  disk.syncDirectory('/')
  return files
}

const random = simulatedRandom(2)

/** Deletes as the admin API does. */
export function deleteSeries(world, { disk, storage, history }, matchers, startMs, endMs) {
  const admin = new Admin({
    ...storage,
    disk,
    clock: world.clock,
    random,
    dataDirectory: '/data',
    history,
    repair: storage.hive?.repair,
    onDeleted() {},
  })
  return world.run(admin.deleteSeries([matchers], startMs, endMs))
}

/** Writes the files of a backup, like `restore-backup`. */
export function restore(disk, files) {
  for (const [path, bytes] of files) {
    makeDurableDirectory(disk, path.slice(0, path.lastIndexOf('/')))
    replaceFile(disk, path, bytes)
  }
  recordRestoredBlocks(disk, '/data')
  return disk
}

export async function reloadLabels({ store, world, nodes }, labels) {
  store.labels = labels
  for (const { history } of nodes) await world.run(history.identify(labelsFromObject(labels)))
}

/** Runs `bucket rename`, as an operator would after a change to the present labels. */
export async function confirmRename({ store: { bucket, labels: to }, world }, from) {
  const { clock } = world
  const catalog = await new CatalogReader(withPatches(bucket), clock).read()
  await world.run(renameServer({ bucket, catalog, ports: { clock } }, { from, to }, () => {}))
}

/** The regular maintenance may meet one that a test has started. */
function unlessFullOrBusy(thrown) {
  if (thrown.code !== 'STORAGE_FULL' && !thrown.message.includes('already running')) throw thrown
}

export class BucketServer {
  nodes = []
  log = []
  /** Whether the next start has the bucket's flags. */
  hasBucket = true
  #machine

  constructor(store, startMs, options) {
    this.store = store
    this.world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, { ...smallWorld, ...options })
  }

  async start() {
    const { world, store } = this
    const clock = (world.clock = simulatedClock(world.clock.nowMs(), promisesOnly()))
    const { disk } = world
    const storage = await world.open()
    const say = (fields, message) => this.log.push(`${message} ${JSON.stringify(fields)}`)
    this.#machine = { disk, clock, isDead: false }
    if (this.hasBucket)
      await world.run(
        store.open({ machine: this.#machine, storage, logger: { ...silentLogger, info: say, warn: say, error: say } }),
      )
    else noteRunWithoutBucket({ disk, dataDirectory: '/data' }, randomId(random), silentLogger)
    const history = store.histories.get(storage) ?? null
    const local = shardsQueryable(storage)
    const service = (queryable) =>
      new QueryService({
        workers: storage.workers,
        queryable,
        clock,
        logger: silentLogger,
        metrics: new MetricsRegistry(),
        promql: stableFeatures,
        log: { isOn: false },
        active: { insert: () => 0, remove: () => {} },
        timeoutMs: 60_000,
        concurrencyMax: 1,
        samplesMax: 5e7,
        lookbackMs: 300_000,
        evaluationIntervalMs: () => 60_000,
        costLimits: () => null,
      })
    const queries = service(history === null ? local : withBucket(local, history.queries, storage.holders))
    const maintain = () =>
      clock.after(storage.chunkRangeMs / 4, () => void storage.maintain().catch(unlessFullOrBusy).then(maintain))
    maintain()
    this.nodes = [{ disk, storage, history, queries, localQueries: service(local) }]
  }

  async crash() {
    this.end()
    await this.start()
  }

  restart = this.crash

  /** Shuts the history down in order. */
  async stop() {
    await this.world.run(this.nodes[0].history.close())
    this.end()
  }

  /** A server like this one, at the same time, that has not started yet. */
  on(store) {
    return new BucketServer(store, this.world.clock.nowMs(), this.world.options)
  }

  snapshot(isForHive = false) {
    return snapshotOf(this.world, this.nodes[0], isForHive)
  }

  /** Continues on a new disk that has only these files. */
  restore(files) {
    return this.rollBack(restore(simulatedDisk(seededRng(2)), files))
  }

  /** Continues on an earlier copy of the whole disk. */
  async rollBack(disk) {
    this.end()
    this.world = new StorageWorld(disk, this.world.clock.nowMs(), this.world.options)
    await this.start()
  }

  end() {
    if (this.#machine?.isDead !== false) return
    this.#machine.isDead = true
    this.world.crash()
  }
}

const names = ['a', 'b', 'c']

export class BucketHive {
  world = null
  hasBucket = true

  constructor(store, rng, options) {
    Object.assign(this, { store, rng, options })
  }

  get log() {
    return this.world.log
  }

  get nodes() {
    return this.world.nodes.map(({ name, storage, roles: { queries } }) => ({
      disk: this.world.disk(name),
      storage,
      queries,
      history: this.store.histories.get(storage),
    }))
  }

  on(store) {
    return Object.assign(new BucketHive(store, this.rng.fork(), this.options), { startMs: this.world.clock.nowMs() })
  }

  /** @param advance lets time pass, also for other systems. */
  async start(files = [], advance = (ms) => this.world.clock.advance(ms)) {
    const world = new HiveWorld(this.rng.fork(), {
      ...this.options,
      openHistory: async (node) => (this.hasBucket ? this.store.open(node) : undefined),
    })
    world.clock.jumpWall((this.world?.clock.nowMs() ?? this.startMs ?? world.clock.nowMs()) - world.clock.nowMs())
    this.world = world
    calm(world)
    const restored = await this.#withoutDeleted(files)
    for (const name of names) {
      world.startNode(name)
      if (name === names[0]) restore(world.disk(name), restored)
      await advance(2_000)
    }
    await advance(30_000)
  }

  /** What a real node does to its restored files before it founds a hive. */
  async #withoutDeleted(files) {
    if (files.length === 0 || !this.hasBucket) return files
    const disk = restore(simulatedDisk(seededRng(2)), files)
    await this.world.run(this.store.deleteInRestoredBlocks({ disk, clock: this.world.clock }))
    return filesBelow(disk, '/data').map((path) => [path, disk.read(path)])
  }

  /** One node, which sometimes loses its disk. */
  async crash() {
    const { world, rng } = this
    const name = names[rng.below(names.length)]
    if (!this.store.isAway && rng.chance(0.3)) await world.run(world.restartNode(name, () => {}, { isWiped: true }))
    else {
      world.crash(name)
      await world.clock.advance(rng.below(15_000))
      world.startNode(name)
    }
    await world.clock.advance(40_000)
  }

  /** All nodes, one by one. */
  async restart() {
    for (const name of names) {
      await this.world.run(this.world.restartNode(name, () => {}))
      await this.world.clock.advance(5_000)
    }
  }

  async snapshot() {
    const files = []
    for (const node of this.nodes) {
      const blockOf = ([path]) => path.split('/')[2]
      const known = new Set(files.map(blockOf))
      files.push(...(await snapshotOf(this.world, node, true)).filter((file) => !known.has(blockOf(file))))
    }
    return files
  }

  /** Continues as a new hive that has only these files. */
  async restore(files) {
    this.end()
    await this.start(files)
  }

  end() {
    this.world.end()
  }
}
