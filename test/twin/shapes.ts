// The ways to run Promhive in the twin test, and what each everyday event does to them.
import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { restoreInPlace } from '../support/storage/backups.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import { startNats, type NatsServers } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { node as runtime, program, ServerHome, type Server } from '../support/server.ts'
import { hour } from './history.ts'
import { commonFlags } from './reference.ts'
import { downsample } from './downsampling.ts'

export type Files = Readonly<Record<string, string>>
/** Launchers of the program that is tested, and of the one that runs until the upgrade. */
export type Programs = Readonly<{ current: string; released: string }>
/** What each start of a process draws from. A memory limit is at least `memoryBytes`, and more with several workers. */
export type Resources = Readonly<{ workersMax: number; memoryBytes: number; drawsDense: boolean }>
export type Event = 'upgrade' | 'restart' | 'kill' | 'compaction' | 'restore' | 'join' | 'drain' | 'reshard' | 'upload'

const waitMs = 120_000
const workerBytes = 64 << 20

export async function post(server: Server, path: string, form: Readonly<Record<string, string>> = {}) {
  const response = await fetch(`${server.url}${path}`, { method: 'POST', body: new URLSearchParams(form) })
  const text = await response.text()
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`)
  return text.startsWith('{') ? JSON.parse(text).data : null
}

/** A process, with the directory that outlives it. */
class Node {
  readonly home: ServerHome
  server: Server | null = null
  /** Whether the process has --storage.dense-after. */
  converts = false
  /** Of processes that have ended. */
  #log = ''

  constructor(files: Files, listen: string) {
    this.home = new ServerHome({ config: files['prometheus.yml'], files, listen, flags: commonFlags })
  }

  get log(): string {
    return this.#log + (this.server?.log ?? '')
  }

  async start(launcher: string, memoryLimit: string, flags: readonly string[]): Promise<void> {
    this.home.launcher = launcher
    this.home.wrap = ['env', `GOMEMLIMIT=${memoryLimit}`]
    this.#log += `---- GOMEMLIMIT=${memoryLimit} ${flags.join(' ')}\n`
    this.server = await this.home.start('--storage.tsdb.block-reload-interval=1s', ...flags)
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const { server } = this
    const ended = await server?.stop(signal, waitMs)
    this.#log = this.log
    this.server = null
    if (signal === 'SIGTERM' && ended !== 0) throw new Error(`the server ended with ${ended}`)
  }

  blocks() {
    return readdirSync(this.home.dataDirectory).flatMap((name) => {
      try {
        if (!/^\w{26}$/.test(name)) return []
        const path = join(this.home.dataDirectory, name)
        const files = readdirSync(path, { recursive: true }).map((file) => statSync(join(path, file)))
        const bytes = sum(files.map((file) => (file.isFile() ? file.size : 0)))
        return [{ ...JSON.parse(readFileSync(join(path, 'meta.json'), 'utf8')), bytes }]
      } catch {
        return [] // it has just been compacted
      }
    })
  }

  /** What counts for the retention by size besides the blocks. */
  async headBytes(): Promise<number> {
    return sum(
      await Promise.all(
        ['wal', 'head_chunks'].map((part) => this.server.metric(`prometheus_tsdb_${part}_storage_size_bytes`)),
      ),
    )
  }
}

const isDense = (meta): boolean => meta.promhiveFormat === 'dense'
const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)

export abstract class Shape {
  abstract readonly name: string
  /** Remote read does not see the bucket, so it has samples only from this time on. */
  localFromMs = -Infinity
  protected nodes: Node[] = []
  protected readonly rng: Rng
  protected readonly shards: number
  protected readonly resources: Resources
  protected files: Files
  readonly #retired: Node[] = []
  readonly #programs: Programs
  #launcher: string

  constructor(rng: Rng, programs: Programs, files: Files, resources: Resources) {
    this.rng = rng
    this.resources = resources
    this.shards = [4, 4, 8][rng.below(3)]
    this.#programs = programs
    this.#launcher = programs.released
    this.files = files
  }

  /** Any node takes any request. */
  get server(): Server {
    return this.nodes[this.rng.below(this.nodes.length)].server
  }

  /** Always the same node while it lives, because each node reuses only the steps of its own queries. */
  get dashboardServer(): Server {
    return this.nodes[0].server
  }

  get isUpgraded(): boolean {
    return this.#launcher === this.#programs.current
  }

  get log(): string {
    return [...this.#retired, ...this.nodes].map((node, i) => `---- process ${i}\n${node.log}`).join('')
  }

  /** The number of dense blocks on the node that has the fewest. */
  get denseBlocks(): number {
    return Math.min(...this.nodes.map((node) => node.blocks().filter(isDense).length))
  }

  async open(): Promise<void> {
    await this.addNode()
  }

  async close(): Promise<void> {
    for (const node of this.nodes) await node.stop('SIGKILL')
    for (const node of [...this.#retired, ...this.nodes]) node.home.remove()
  }

  async reload(files: Files): Promise<void> {
    this.files = files
    for (const { home, server } of this.nodes) {
      for (const [name, text] of Object.entries(files)) home.write(name, text)
      await post(server, '/-/reload')
    }
  }

  async upgrade(): Promise<void> {
    this.#launcher = this.#programs.current
    await this.restart()
  }

  /** One node after the other. */
  async restart(): Promise<void> {
    for (const node of this.nodes) {
      await node.stop('SIGTERM')
      await this.start(node)
      await this.settled()
    }
  }

  /** Kills one node or all. */
  async kill(): Promise<void> {
    const killed = this.rng.chance(0.5) ? this.nodes : [this.nodes[this.rng.below(this.nodes.length)]]
    await Promise.all(killed.map((node) => node.stop('SIGKILL')))
    await Promise.all(killed.map((node) => this.start(node)))
    await this.settled()
  }

  /** Waits for merged blocks, and has the blocks with deletions rewritten. */
  async compaction(): Promise<void> {
    const isMerged = (node: Node): boolean => node.blocks().some(({ minTime, maxTime }) => maxTime - minTime > 2 * hour)
    await until('blocks are merged', () => this.nodes.every(isMerged), waitMs, 200)
    await post(this.server, '/api/v1/admin/tsdb/clean_tombstones')
  }

  /** Makes all blocks dense, so that no plain replica can serve the next queries. They must be over 12 hours old. */
  async conversion(): Promise<void> {
    for (const node of this.nodes.filter(({ converts }) => !converts)) {
      await node.stop('SIGTERM')
      await this.start(node, true)
      await this.settled()
    }
    const isDone = (): boolean => this.denseBlocks > 0 && this.nodes.every((node) => node.blocks().every(isDense))
    await until('all blocks are dense', isDone, 2 * waitMs, 500)
  }

  /** Continues on new machines that have nothing but a backup, or the parts of a snapshot. */
  async restore(): Promise<void> {
    const old = this.nodes
    const restored = join(old[0].home.path, 'restored')
    if (this.rng.chance(0.5)) {
      await promisify(execFile)(runtime, [program, 'cluster', 'backup', restored, `--url=${this.server.url}`])
      await restoreInPlace(restored)
    } else {
      const { name } = await post(this.server, '/api/v1/admin/tsdb/snapshot')
      for (const { home } of old)
        cpSync(join(home.dataDirectory, 'snapshots', name), restored, { recursive: true, force: false })
    }
    for (const node of old) await this.retire(node, 'SIGKILL')
    await this.addNode(({ home }) => cpSync(restored, home.dataDirectory, { recursive: true }))
  }

  /**
   * Sets a retention by size that leaves the fullest node a drawn part of its blocks, and waits until it has removed
   * some. Returns the time from which on no sample may be missing.
   */
  async retainBySize(filesOf: (bytes: number) => Files): Promise<number> {
    const measure = async (node: Node) => ({ node, headBytes: await node.headBytes(), blocks: node.blocks() })
    const bytesAfter = (blocks, timeMs: number): number =>
      sum(blocks.map(({ maxTime, bytes }) => (maxTime > timeMs ? bytes : 0)))
    const sizes = await Promise.all(this.nodes.map(measure))
    const share = 0.5 + 0.3 * this.rng.next()
    const limitWith = (part: number): number =>
      Math.max(...sizes.map(({ headBytes, blocks }) => headBytes + part * bytesAfter(blocks, 0)))
    await this.reload(filesOf(Math.round(limitWith(share))))
    for (const node of this.nodes) {
      const fits = async (): Promise<boolean> =>
        (await node.headBytes()) + bytesAfter(node.blocks(), 0) <= limitWith(share)
      await until('the retention has removed blocks', fits, waitMs, 200)
    }
    // The margin is for blocks that are written meanwhile
    const allFit = (timeMs: number): boolean =>
      sizes.every((one) => one.headBytes + bytesAfter(one.blocks, timeMs) <= limitWith(share - 0.15))
    return Math.min(...sizes.flatMap(({ blocks }) => blocks.map(({ maxTime }) => maxTime)).filter(allFit))
  }

  async join(): Promise<void> {}
  async drain(): Promise<void> {}
  async reshard(): Promise<void> {}
  /** @param _newestMs time of the newest sample. */
  async upload(_newestMs: number): Promise<void> {}

  protected flags(_node: Node): string[] {
    return []
  }
  /** The number may change with each start. */
  protected abstract workers(): number
  protected async settled(): Promise<void> {}

  protected start(node: Node, mustConvert = false): Promise<void> {
    const workers = this.workers()
    const limitBytes = Math.round(this.resources.memoryBytes * (1 + this.rng.next() ** 2)) + (workers - 1) * workerBytes
    // With a limit, release 0.2.0 refuses new series while ended ones take the memory
    const memoryLimit = this.isUpgraded && this.rng.chance(0.75) ? `${limitBytes}` : 'off'
    node.converts = mustConvert || (this.resources.drawsDense && this.isUpgraded && this.rng.chance(0.6))
    return node.start(this.#launcher, memoryLimit, [
      `--storage.workers=${workers}`,
      `--storage.shards=${this.shards}`,
      ...(node.converts ? [`--storage.dense-after=${1 + this.rng.below(12)}h`] : []),
      ...this.flags(node),
    ])
  }

  protected async addNode(prepare = (_: Node): void => {}): Promise<void> {
    const node = new Node(this.files, `127.0.0.1:${await freePort()}`)
    this.nodes = [...this.nodes, node]
    prepare(node)
    await this.start(node)
  }

  protected async retire(node: Node, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await node.stop(signal)
    this.nodes = this.nodes.filter((other) => other !== node)
    this.#retired.push(node)
  }
}

class OneWorker extends Shape {
  readonly name = 'one worker'
  protected workers = () => 1
}

class SeveralWorkers extends Shape {
  readonly name = 'several workers'
  protected workers = () => 2 + this.rng.below(this.resources.workersMax - 1)
}

class WithBucket extends Shape {
  readonly name = 'a bucket'
  #bucket: string | null = null
  #starts = 0
  #isReplacement = false

  protected workers = () => [2, 1, this.resources.workersMax][this.#starts++ % 3]

  protected override flags(): string[] {
    const bucket = `--objstore.config={type: FILESYSTEM, config: {directory: '${this.#bucket}'}}`
    return this.#bucket === null ? [] : [bucket]
  }

  override async restore(): Promise<void> {
    await super.restore()
    this.#isReplacement = this.#bucket !== null
  }

  /** No block fits, but none may be removed before the bucket has it. */
  override async retainBySize(filesOf: (bytes: number) => Files): Promise<number> {
    await this.reload(filesOf(1))
    return -Infinity
  }

  /**
   * Uploads and downsamples all blocks, and removes them from the data directory, as its retention would after a
   * minute.
   */
  override async upload(newestMs: number): Promise<void> {
    const [node] = this.nodes
    if (this.#bucket === null) mkdirSync((this.#bucket = join(node.home.path, 'bucket')))
    // The claim of a killed original expires within four minutes (docs/history.md), and each restart would begin
    // that wait again
    if (this.#isReplacement)
      await until('it replaces its original', () => node.log.includes('replaces an earlier one'), 250_000, 500)
    const wantedMs = Math.floor((newestMs - 3.5 * hour) / (2 * hour)) * 2 * hour
    const uploadedMs = async (): Promise<number> =>
      1000 * (await node.server.metric('promhive_history_uploaded_until_timestamp_seconds'))
    const isUploaded = async () =>
      (await uploadedMs()) >= wantedMs && (await node.server.metric('promhive_history_uploads_waiting')) === 0
    // The first upload comes three seconds after a start, so another restart is quicker than waiting half a minute for
    // the next one. Each attempt gets longer, because a restart cancels an upload that is slow
    let attemptMs = 3_000
    const restartAndUpload = async (): Promise<boolean> => {
      await this.restart()
      return until('blocks are uploaded', isUploaded, (attemptMs *= 2), 200)
    }
    await until('blocks are uploaded', restartAndUpload, waitMs)
    const untilMs = await uploadedMs()
    await node.stop('SIGTERM')
    const uploaded = node.blocks().filter(({ maxTime }) => maxTime <= untilMs)
    if (uploaded.length === 0) throw new Error('no block was uploaded')
    for (const { ulid } of uploaded) rmSync(join(node.home.dataDirectory, ulid), { recursive: true })
    await downsample(this.#bucket)
    this.localFromMs = untilMs
    await this.start(node)
  }
}

class Hive extends Shape {
  readonly name = 'a hive'
  #nats: NatsServers | null = null
  #hives = 0

  protected workers = () => 1 + Math.floor(this.resources.workersMax * this.rng.next() ** 2)

  protected override flags = (node: Node) => [
    `--cluster.nats=${this.#nats.url}`,
    `--cluster.hive=hive-${this.#hives}`,
    `--cluster.name=${nameOf(node)}`,
    `--cluster.shards=${this.shards}`,
  ]

  override async open(): Promise<void> {
    this.#nats = await startNats()
    await super.open()
    await this.#growTo(3)
  }

  override async close(): Promise<void> {
    await super.close()
    await this.#nats?.close()
  }

  override async restore(): Promise<void> {
    const { length } = this.nodes
    this.#hives++
    await super.restore()
    while (this.nodes.length < length) await this.addNode()
    // Each replica imports each of about a hundred blocks, so the wait is for progress
    const foreignBlocks = (): number =>
      this.nodes.flatMap((node) => node.blocks()).filter(({ promhive }) => promhive === undefined).length
    for (let left = foreignBlocks(); left > 0; left = foreignBlocks())
      await until('another block is imported', () => foreignBlocks() < left, waitMs, 1_000)
    await this.settled()
  }

  override join(): Promise<void> {
    return this.#growTo(this.nodes.length + 1)
  }

  override async drain(): Promise<void> {
    const node = this.nodes[this.rng.below(this.nodes.length)]
    await post(this.server, '/api/v1/cluster/drain', { node: nameOf(node) })
    const hasLeft = async (): Promise<boolean> =>
      (await node.server.api('cluster')).nodes.every(({ name, state }) => name !== nameOf(node) || state === 'left')
    await until('the node has left', hasLeft, waitMs, 100)
    await this.retire(node, 'SIGTERM')
    await this.settled()
  }

  override async reshard(): Promise<void> {
    const { length } = (await this.server.api('cluster')).shards
    await post(this.server, '/api/v1/cluster/reshard', { shards: String(2 * length) })
    const hasSplit = async ({ server }: Node): Promise<boolean> =>
      (await server.api('cluster')).shards.length === 2 * length
    for (const node of this.nodes) await until('the shards have split', () => hasSplit(node), waitMs, 100)
    await this.settled()
  }

  async #growTo(nodes: number): Promise<void> {
    while (this.nodes.length < nodes) await this.addNode()
    await this.settled()
  }

  protected override async settled(): Promise<void> {
    for (const { server } of this.nodes) {
      const isSettled = async (): Promise<boolean> => {
        const { settled, nodes, underWay } = await server.api('cluster')
        if (!settled) throw new Error(underWay.join('; '))
        return nodes.filter(({ alive, state }) => alive && state !== 'left').length === this.nodes.length
      }
      await until('the hive has settled', isSettled, waitMs, 100)
    }
  }
}

const nameOf = (node: Node): string => `node-${node.home.path.slice(-6).toLowerCase()}`

export const shapes = {
  'one worker': OneWorker,
  'several workers': SeveralWorkers,
  'a hive': Hive,
  'a bucket': WithBucket,
}
