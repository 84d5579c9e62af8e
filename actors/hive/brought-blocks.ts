// Distributes the blocks that this node had before it joined an existing hive. Like foreign blocks, they contain series of all shards, so
// every node needs them. This node asks each of the others to fetch them, and writes a marker file for each that has. When all have, it
// removes the directory.
//
//   ‹data›/promhive/brought/{blocks/‹ULID›/…, told-‹node›}
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Clock, Timer } from '../../src/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../src/ports/disk.ts'
import { linkBlock } from '../../src/tsdb/block/directory.ts'
import type { CopiedFile } from '../../protocols/bus/peer-message.ts'
import type { Membership } from '../membership/membership.ts'
import { filesBelow } from './replica-fetcher.ts'
import type { Peers } from './peers.ts'
import { slowRetryMs } from '../membership/timers.ts'
import type { NodeId } from '../../src/model/ids.ts'

export const broughtDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/brought`
/** The fixed id of this transfer. Other transfers have random ids. */
export const broughtTransferId = 'brought'

export type BroughtBlocksDependencies = Readonly<{
  peers: Peers
  membership: Membership
  disk: Disk
  clock: Clock
  logger: Logger
  dataDirectory: string
  /** Lets other nodes fetch the files. */
  give: (transferId: string, directory: string, files: readonly CopiedFile[]) => void
  /** Called when new blocks have been placed in the data directory. */
  onPlaced: () => Promise<void>
}>

const deadlineMs = 3_600_000

export class BroughtBlocks {
  readonly #deps: BroughtBlocksDependencies
  readonly #directory: string
  readonly #notifying = new Set<number>()
  #timer: Timer | null = null
  #stopped = false

  constructor(deps: BroughtBlocksDependencies) {
    this.#deps = deps
    this.#directory = broughtDirectory(deps.dataDirectory)
    if (!deps.disk.exists(this.#directory)) return
    deps.give(broughtTransferId, this.#directory, this.#files())
    this.#poll()
  }

  /** The files of the blocks, with the names by which other nodes fetch them. */
  #files(): CopiedFile[] {
    const { disk } = this.#deps
    return filesBelow(disk, `${this.#directory}/blocks`).map((path) => ({
      name: path.slice(this.#directory.length + 1),
      bytes: disk.stat(path).sizeBytes,
    }))
  }

  #poll(): void {
    if (this.#stopped) return
    const { membership, clock, disk, logger } = this.#deps
    const nodes = membership.table.nodes.filter(({ state }) => state !== 'left').map(({ number }) => number)
    const missing = nodes.filter((node) => !disk.exists(this.#marker(node)))
    if (missing.length === 0) {
      disk.remove(this.#directory)
      return logger.info({}, 'All nodes of the hive have the samples that this one has brought along')
    }
    for (const node of missing) if (!this.#notifying.has(node) && membership.isAlive(node)) void this.#notify(node)
    this.#timer = clock.after(slowRetryMs, () => this.#poll())
  }

  async #notify(node: NodeId): Promise<void> {
    const { membership, peers, disk, clock, logger } = this.#deps
    this.#notifying.add(node)
    try {
      const { number } = membership
      if (node === number) await this.#place()
      else await peers.request(node, { kind: 'bring', from: number, files: this.#files() }, deadlineMs)
      disk.write(this.#marker(node), new Uint8Array(0))
    } catch (thrown) {
      if (this.#stopped) return
      logger.debug({ node, err: messageOf(thrown) }, 'A node has not fetched the blocks that this one had before it joined: retrying')
      await clock.sleep(slowRetryMs)
    } finally {
      this.#notifying.delete(node)
    }
  }

  /** Places the blocks in this node's own data directory, by hard links. */
  async #place(): Promise<void> {
    const { disk, dataDirectory, onPlaced } = this.#deps
    const unfinished = `${dataDirectory}/promhive/incoming/own`
    for (const name of disk.list(`${this.#directory}/blocks`)) {
      if (disk.exists(`${dataDirectory}/${name}`)) continue
      disk.remove(unfinished)
      makeDurableDirectory(disk, unfinished)
      linkBlock(disk, `${this.#directory}/blocks/${name}`, unfinished)
      disk.rename(unfinished, `${dataDirectory}/${name}`)
    }
    disk.syncDirectory(dataDirectory)
    await onPlaced()
  }

  #marker(node: NodeId): string {
    return `${this.#directory}/told-${node}`
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }
}
