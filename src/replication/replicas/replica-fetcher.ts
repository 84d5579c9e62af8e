// Downloads files from other nodes at a limited rate, mainly those of a replica. The source node offers them as a
// transfer: a list of files that stay readable until the transfer is released (peer-responder.ts). A replica's files go
// to a staging directory, from which replica-installer.ts moves them into place. After an interruption, files that
// are already complete there are not fetched again.
//
//   ‹data›/promhive/incoming/‹shard›/{blocks/‹ULID›/…, shard/{snapshot-…, chunks/…}}  ─▶  ‹data›/‹ULID›/…, ‹data›/promhive/shards/‹shard›/
//
// A transfer's id is called `copy` in messages.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { checkRoom } from '../../core/ports/disk-reserve.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { filesBelow } from '../../core/ports/files-below.ts'
import { isDamaged } from '../../storage/tsdb/block/directory.ts'
import type { CopiedFile, FileTransfer } from '../../../protocols/bus/peer-message.ts'
import { isBlockOf, removeReplicaFiles, shardDirectory } from '../../storage/shards/shared/shard-files.ts'
import type { Peers } from '../peers/peers.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'
import { loadManifest, readManifest, type Manifest } from '../../storage/shards/shared/manifest-file.ts'
import { isGap, overlaps } from '../../storage/shards/shared/losses.ts'
import { claimBlocks } from '../repair/block-origins.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { mergeTombstones } from '../older-releases/foreign-tombstones.ts'
import { ReplicaInstaller } from './replica-installer.ts'

export type ReplicaFetcherDependencies = Readonly<{
  peers: Peers
  disk: Disk
  clock: Clock
  dataDirectory: string
  /** The hive's identity, which its blocks carry. */
  hive: string
  bytesPerSecond: number
  workers: StorageWorkers
}>

/** The source of a download, and the directory to which its files go. */
type Download = Readonly<{ from: NodeId; transferId: string; staging: string }>

type OfferedBlock = Readonly<{
  name: string
  files: readonly CopiedFile[]
  /**
   * Whether this node already has an intact block of this name: one of the shard's old replica, or a foreign block,
   * which belongs to all shards.
   */
  local: 'none' | 'ofOldReplica' | 'foreign'
}>

/** The files of the shard's own directory, mainly its head, are grouped like a block with this name. */
const headGroup = ''

/** Files are fetched in requests of this size. */
const partBytes = 4 << 20
const deadlineMs = 30_000
/** The rate limit pauses a download only once it is ahead by more than this. */
const pauseMsMin = 10
/** The size of a file `tombstones` with only its header and checksum. */
const emptyTombstonesBytes = 9

export class ReplicaFetcher {
  readonly #deps: ReplicaFetcherDependencies
  readonly #installer: ReplicaInstaller
  /** The monotonic time at which the bytes fetched so far would have arrived at the permitted rate. */
  #permittedAtMs = 0
  /** By shard: the progress of the running download. */
  readonly progress = new Map<number, { fetchedBytes: number; totalBytes: number }>()

  constructor(deps: ReplicaFetcherDependencies) {
    this.#deps = deps
    this.#installer = new ReplicaInstaller(deps)
  }

  /**
   * Downloads the replica of a shard from node `from`, and resolves when its files are in place. The caller must then
   * open the replica, call `release` to end the transfer, and check that the files and the log together reach `until`,
   * the last offset of the source's replica.
   * @param dropOld drops this node's old replica of the shard. It is called after the download, before the new files
   * are moved into place.
   * @param reusesBlocks whether local blocks may be used instead of downloading those of the same names. Pass false for
   * a replica whose blocks may lack samples outside of its recorded gaps.
   */
  async fetchReplica(
    shard: ShardId,
    from: NodeId,
    dropOld: () => Promise<void>,
    reusesBlocks = true,
  ): Promise<{ release: () => Promise<void>; until: Offset }> {
    const { peers, disk, dataDirectory, hive } = this.#deps
    const staging = `${dataDirectory}/promhive/incoming/${shard}`
    const request = { kind: 'copy', shard, withManifest: true } as const
    const { copy: transferId, files: offeredFiles, until } = await peers.request(from, request, deadlineMs)
    const download = { from, transferId, staging }
    const offered = this.#groupByBlock(shard, offeredFiles)

    const release = async (): Promise<void> => {
      await peers.request(from, { kind: 'release', copy: transferId }, deadlineMs).catch(() => {})
    }
    const progress = { fetchedBytes: 0, totalBytes: 0 }
    this.progress.set(shard, progress)
    try {
      makeDurableDirectory(disk, `${staging}/shard/chunks`)
      makeDurableDirectory(disk, `${staging}/blocks`)
      const manifest = await this.#fetchManifest(download, offeredFiles)

      const needed = offered.filter((block) => this.#isNeeded(block, manifest))
      const files = filesOf(needed)
      progress.totalBytes = files.reduce((sum, { bytes }) => sum + bytes, 0)

      this.#removeUnwanted(staging, files)
      if (reusesBlocks) this.#reuseBlocks(shard, staging, needed)
      for (const file of files) await this.#fetchFile(download, file, progress)
      await this.#fetchForeignDeletions(download, offered)

      // A block that lacks the hive's identity would be mistaken for a block of another Promhive
      claimBlocks(disk, `${staging}/blocks`, hive)

      await this.#installer.install(shard, staging, manifest, dropOld, reusesBlocks)
      return { release, until }
    } catch (thrown) {
      await release()
      throw thrown
    } finally {
      this.progress.delete(shard)
    }
  }

  #groupByBlock(shard: ShardId, offeredFiles: readonly CopiedFile[]): OfferedBlock[] {
    const { disk, dataDirectory } = this.#deps
    const byBlock = Map.groupBy(offeredFiles, ({ name }) => blockOf(name))
    return Array.from(byBlock, ([name, files]): OfferedBlock => {
      const path = `${dataDirectory}/${name}`
      if (name === headGroup || !disk.exists(path) || isDamaged(disk, path)) return { name, files, local: 'none' }
      return { name, files, local: isBlockOf(disk, path, shard) ? 'ofOldReplica' : 'foreign' }
    })
  }

  /** Adds the source's deletions to the foreign blocks that this node has already. */
  async #fetchForeignDeletions(
    { from, transferId, staging }: Download,
    offered: readonly OfferedBlock[],
  ): Promise<void> {
    const foreign = offered.filter(({ local }) => local === 'foreign')
    // Of a block's files, only tombstones that are not empty can differ between its copies
    const tombstones = filesOf(foreign).filter((file) => !isIdentifiedBySize(file))
    const folder = `${staging}/deletions`

    this.#deps.disk.remove(folder)
    await this.fetchTransfer(from, { copy: transferId, files: tombstones }, folder)
    await mergeTombstones(this.#deps, folder)
  }

  #isNeeded({ name, local }: OfferedBlock, manifest: Manifest | null): boolean {
    if (local === 'foreign') return false
    if (name === headGroup || manifest === null) return true
    // Blocks outside the source's manifest are foreign ones, which are not needed, because replicas import them
    return manifest.blocks.some(({ ulid }) => ulid === name)
  }

  /** Removes what an earlier attempt has staged, unless it is among these files. */
  #removeUnwanted(staging: string, files: readonly CopiedFile[]): void {
    const { disk } = this.#deps
    const wanted = new Set(files.map(({ name }) => `${staging}/${name}`))
    // Remove staged blocks that the source no longer has. Even an empty directory would be moved into place as if it
    // were a block.
    for (const block of disk.list(`${staging}/blocks`))
      if (!files.some(({ name }) => blockOf(name) === block)) disk.remove(`${staging}/blocks/${block}`)
    for (const path of filesBelow(disk, staging)) if (!wanted.has(path)) disk.remove(path)
  }

  /** Stages the blocks that the old replica has, except those in whose time range it has missed records. */
  #reuseBlocks(shard: ShardId, staging: string, blocks: readonly OfferedBlock[]): void {
    const { disk, dataDirectory } = this.#deps
    const manifest = loadManifest(disk, shardDirectory(dataDirectory, shard))
    const gaps = manifest.losses.filter(isGap)
    const incomplete = manifest.blocks.filter((block) => gaps.some((gap) => overlaps(gap, block)))

    for (const { name, files, local } of blocks)
      if (local === 'ofOldReplica' && !incomplete.some(({ ulid }) => ulid === name)) this.#linkBlock(staging, files)
  }

  /** The list of the source's blocks and losses; null if the source has sent none. */
  async #fetchManifest(download: Download, files: readonly CopiedFile[]): Promise<Manifest | null> {
    const file = files.find(({ name }) => name === 'shard/manifest')
    if (file === undefined) return null
    await this.#fetchFile(download, file)
    return readManifest(this.#deps.disk, `${download.staging}/shard`)
  }

  /**
   * Stages a block without downloading it, by hard links to the same block of this node's old replica. This is done
   * before any download, because the old replica is still running and may remove the block in a compaction.
   */
  #linkBlock(staging: string, files: readonly CopiedFile[]): void {
    const { disk, dataDirectory } = this.#deps
    const localPathOf = (name: string): string => `${dataDirectory}/${name.slice('blocks/'.length)}`
    try {
      // Replicas that followed different logs may have different blocks under the same name, so compare the file sizes.
      if (!files.every(({ name, bytes }) => disk.stat(localPathOf(name)).sizeBytes === bytes)) return
      for (const { name } of files) {
        const folder = `${staging}/${name.slice(0, name.lastIndexOf('/'))}`
        makeDurableDirectory(disk, folder)
        if (!disk.exists(`${staging}/${name}`)) disk.link(localPathOf(name), `${staging}/${name}`)
        disk.syncDirectory(folder)
      }
    } catch (thrown) {
      // The block is not here, or has just been removed. The caller downloads the files that were not linked.
      if (!(thrown instanceof PromhiveError)) throw thrown
    }
  }

  /**
   * Downloads the files of a transfer into `staging`, and leaves them there. The caller requests and releases the
   * transfer.
   */
  async fetchTransfer(from: NodeId, { copy: transferId, files }: FileTransfer, staging: string): Promise<void> {
    for (const file of files) await this.#fetchFile({ from, transferId, staging }, file)
  }

  async #fetchFile(
    { from, transferId, staging }: Download,
    { name, bytes }: CopiedFile,
    progress = { fetchedBytes: 0 },
  ): Promise<void> {
    const { peers, disk } = this.#deps
    const path = `${staging}/${name}`
    const isStagedWithSameSize = disk.exists(path) && disk.stat(path).sizeBytes === bytes
    if (isStagedWithSameSize && isIdentifiedBySize({ name, bytes })) {
      progress.fetchedBytes += bytes
      return
    }

    const folder = path.slice(0, path.lastIndexOf('/'))
    makeDurableDirectory(disk, folder)
    // Throws if the disk is too full. New replicas and repairs have passed a stricter check before, but the download
    // for a replica that catches up has not
    checkRoom(disk, folder, { kind: 'transfer', bytes })
    const file = disk.open(`${path}.part`, 'create')
    try {
      for (let position = 0; position < bytes;) {
        const part = await peers.request(
          from,
          { kind: 'read', copy: transferId, name, position, bytesMax: partBytes },
          deadlineMs,
        )
        if (part.length === 0)
          throw new PromhiveError('UNAVAILABLE', `cannot fetch ${name}: it ends after ${position} of ${bytes} bytes`)
        file.write(part, position)
        position += part.length
        progress.fetchedBytes += part.length
        await this.#pace(part.length)
      }
      await file.sync()
    } finally {
      file.close()
    }

    disk.rename(`${path}.part`, path)
    disk.syncDirectory(folder)
  }

  /** Waits as long as it takes to stay within `bytesPerSecond`. */
  async #pace(bytes: number): Promise<void> {
    const { clock, bytesPerSecond } = this.#deps
    const nowMs = clock.monotonicMs()
    const durationMs = (bytes / bytesPerSecond) * 1000
    this.#permittedAtMs = Math.max(nowMs, this.#permittedAtMs) + durationMs
    const aheadMs = this.#permittedAtMs - nowMs
    if (aheadMs > pauseMsMin) await clock.sleep(aheadMs)
  }

  /** Removes the files that an earlier replica of a shard may have left, including its blocks. */
  clear(shard: ShardId): void {
    const { disk, dataDirectory, hive } = this.#deps
    const blocksToKeep: string[] = []
    removeReplicaFiles(disk, dataDirectory, shard, hive, blocksToKeep)
  }
}

function filesOf(blocks: readonly OfferedBlock[]): CopiedFile[] {
  return blocks.flatMap(({ files }) => files)
}

/** The name of the block that a file belongs to. */
function blockOf(name: string): string {
  if (!name.startsWith('blocks/')) return headGroup
  const [, ulid] = name.split('/')
  return ulid!
}

/**
 * Whether a file with the same name and size has the same content. A deletion rewrites some files, often without
 * changing their size.
 */
function isIdentifiedBySize({ name, bytes }: CopiedFile): boolean {
  if (name.endsWith('/tombstones')) return bytes <= emptyTombstonesBytes
  return !name.endsWith('/deletions') && !name.endsWith('/manifest')
}

/** The files of a transfer's directory, with the names by which other nodes fetch them. */
export function transferredFiles(disk: Disk, directory: string): CopiedFile[] {
  return filesBelow(disk, directory).map((path) => ({
    name: path.slice(directory.length + 1),
    bytes: disk.stat(path).sizeBytes,
  }))
}
