// The files that this node offers to other nodes. A transfer is a directory under ‹data›/promhive/outgoing with hard
// links to a replica's files, or with new blocks. The other node gets the transfer's id (`copy` on the wire) and list
// of files, reads the files in pieces, and then releases the transfer, which removes the directory.
import { PromhiveError } from '../../core/base/errors.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import type { CopiedFile, FileTransfer, PeerRequest } from '../../../protocols/bus/peer-message.ts'
import { randomHex } from '../../../actors/membership/joining.ts'
import { abandonedMs } from '../../../actors/membership/timers.ts'

type OutgoingTransfersDependencies = Readonly<{ disk: Disk; clock: Clock; random: Random; dataDirectory: string }>

type OpenTransfer = {
  readonly directory: string
  /** The files that may be read. */
  readonly names: ReadonlySet<string>
  /** When the transfer was created or last read. */
  usedMs: number
}

const transferIdBytes = 8

export class OutgoingTransfers {
  readonly #deps: OutgoingTransfersDependencies
  readonly #transfers = new Map<string, OpenTransfer>()
  readonly stop: () => void

  constructor(deps: OutgoingTransfersDependencies) {
    this.#deps = deps
    deps.disk.remove(this.#root)
    // Remove abandoned transfers, because their hard links would keep deleted blocks on the disk.
    this.stop = every(deps.clock, abandonedMs, () => {
      for (const [transferId, { usedMs }] of this.#transfers)
        if (deps.clock.monotonicMs() - usedMs > abandonedMs) this.release(transferId)
    })
  }

  get #root(): string {
    return `${this.#deps.dataDirectory}/promhive/outgoing`
  }

  /**
   * Ends a transfer by moving its files to `directory`. This replaces the download when this node has requested the
   * transfer itself.
   */
  moveTo(transferId: string, directory: string): void {
    this.#deps.disk.rename(this.#transfers.get(transferId)!.directory, directory)
    this.#transfers.delete(transferId)
  }

  /** Offers the files that `write` puts into a new directory. */
  async create(write: (directory: string) => Promise<readonly CopiedFile[]>): Promise<FileTransfer> {
    const { disk, random, clock } = this.#deps
    const transferId = randomHex(random, transferIdBytes)
    const directory = `${this.#root}/${transferId}`
    makeDurableDirectory(disk, directory)
    const files = await write(directory).catch((thrown: unknown) => {
      disk.remove(directory)
      throw thrown
    })
    this.#transfers.set(transferId, {
      directory,
      names: new Set(files.map(({ name }) => name)),
      usedMs: clock.monotonicMs(),
    })
    return { copy: transferId, files }
  }

  read({ copy: transferId, name, position, bytesMax }: Extract<PeerRequest, { kind: 'read' }>): Uint8Array {
    const { disk, clock } = this.#deps
    const transfer = this.#transfers.get(transferId)
    if (transfer === undefined || !transfer.names.has(name))
      throw new PromhiveError('NOT_FOUND', `the transfer has no file ${name}`, { copy: transferId })
    transfer.usedMs = clock.monotonicMs()

    const file = disk.open(`${transfer.directory}/${name}`, 'read')
    try {
      const bytes = new Uint8Array(Math.min(bytesMax, file.size() - position))
      const bytesRead = file.read(bytes, position)
      return bytes.subarray(0, bytesRead)
    } finally {
      file.close()
    }
  }

  release(transferId: string): void {
    const transfer = this.#transfers.get(transferId)
    if (transfer === undefined) return
    this.#transfers.delete(transferId)
    this.#deps.disk.remove(transfer.directory)
  }
}
