// Downloads files from other nodes at a limited rate, mainly those of a replica. The source node offers them as a
// transfer: a list of files that stay readable until the transfer is released (peer-responder.ts). A replica's files go
// to a staging directory and are then moved into place, the shard's directory last. After an interruption, files that
// are already complete there are not fetched again.
//
//   ‹data›/promhive/incoming/‹shard›/{blocks/‹ULID›/…, shard/{snapshot-…, chunks/…}}  ─▶  ‹data›/‹ULID›/…, ‹data›/promhive/shards/‹shard›/
//
// A transfer's id is called `copy` in messages. In the methods, `directory` is the download's staging directory.
import { PromhiveError } from '../../base/errors.ts'
import type { Clock } from '../../ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../ports/disk.ts'
import { blockNames, isDamaged, setAsideBlock } from '../../tsdb/block/directory.ts'
import type { CopiedFile, FileTransfer } from '../../../protocols/bus/peer-message.ts'
import { isBlockOf, removeReplicaFiles, shardDirectory } from '../../storage/shared/shard-files.ts'
import type { Peers } from '../peers/peers.ts'
import type { NodeId, Offset, ShardId } from '../../model/ids.ts'
import { loadManifest, readManifest, type Manifest } from '../../storage/shared/manifest-file.ts'
import { isGap, overlaps, spanOf } from '../../storage/shared/losses.ts'
import { repairOperations } from '../../storage/shared/repair-operations.ts'
import { readMeta } from '../../tsdb/block/meta.ts'
import { claimBlocks } from '../repair/block-origins.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { mergeTombstones } from '../older-releases/foreign-tombstones.ts'

export type ReplicaFetcherDependencies = Readonly<{
  peers: Peers
  disk: Disk
  clock: Clock
  dataDirectory: string
  hive: string
  bytesPerSecond: number
  /** Whether replicas import their series from foreign blocks, so that foreign blocks need not be copied. */
  importsBlocks: () => boolean
  workers: StorageWorkers
}>

/** The name of a block with its files. */
type BlockFiles = readonly [block: string, files: CopiedFile[]]
/** The files of the shard's own directory, mainly its head, are grouped like a block with this name. */
const headGroup = ''

const partBytes = 4 << 20
const deadlineMs = 30_000
/** The size of a file `tombstones` with only its header and checksum. */
const emptyTombstonesBytes = 9

export class ReplicaFetcher {
  readonly #deps: ReplicaFetcherDependencies
  /** The monotonic time at which the bytes fetched so far would have arrived at the permitted rate. */
  #permittedAtMs = 0
  /** By shard: the progress of the running download, in bytes. */
  readonly progress = new Map<number, { fetched: number; all: number }>()

  constructor(deps: ReplicaFetcherDependencies) {
    this.#deps = deps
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
  async make(
    shard: ShardId,
    from: NodeId,
    dropOld: () => Promise<void>,
    reusesBlocks = true,
  ): Promise<{ release: () => Promise<void>; until: Offset }> {
    const { peers, disk, dataDirectory } = this.#deps
    const directory = `${dataDirectory}/promhive/incoming/${shard}`
    const request = { kind: 'copy', shard, withManifest: true } as const
    const { copy: transferId, files: all, until } = await peers.request(from, request, deadlineMs)

    const offered = [...Map.groupBy(all, ({ name }) => blockOf(name))]
    const pathOf = (block: string): string => `${dataDirectory}/${block}`
    const intactHere = offered.filter(
      ([block]) => block !== headGroup && disk.exists(pathOf(block)) && !isDamaged(disk, pathOf(block)),
    )
    // A foreign block belongs to all shards, so it may be here already.
    const foreignHere = intactHere.filter(([block]) => !isBlockOf(disk, pathOf(block), shard))

    const release = async (): Promise<void> =>
      void (await peers.request(from, { kind: 'release', copy: transferId }, deadlineMs).catch(() => {}))
    const progress = { fetched: 0, all: 0 }
    this.progress.set(shard, progress)
    try {
      makeDurableDirectory(disk, `${directory}/shard/chunks`)
      makeDurableDirectory(disk, `${directory}/blocks`)
      const manifest = await this.#fetchManifest(directory, transferId, all, from)

      const blocks = offered.filter((one) => !foreignHere.includes(one) && this.#isNeeded(one, manifest))
      const files = filesOf(blocks)
      progress.all = files.reduce((sum, { bytes }) => sum + bytes, 0)

      this.#removeUnwanted(directory, files)
      const reusable = blocks.filter((one) => intactHere.includes(one))
      if (reusesBlocks) this.#reuseBlocks(shard, directory, reusable)
      for (const file of files) await this.#fetchFile(directory, transferId, file, from, progress)

      // Of the foreign blocks that are here already, only the deletions are needed.
      const tombstones = filesOf(foreignHere).filter((file) => !isIdentifiedBySize(file))
      disk.remove(`${directory}/deletions`)
      await this.fetchTransfer(from, { copy: transferId, files: tombstones }, `${directory}/deletions`)
      await mergeTombstones(this.#deps, `${directory}/deletions`)

      // Blocks of older releases lack the hive's identity, and would be taken for those of another Promhive
      claimBlocks(disk, `${directory}/blocks`, this.#deps.hive)

      await this.#replace(shard, directory, manifest, dropOld, reusesBlocks)
      return { release, until }
    } catch (thrown) {
      await release()
      throw thrown
    } finally {
      this.progress.delete(shard)
    }
  }

  /** Blocks outside the source's manifest are foreign ones, which are not needed once replicas import them. */
  #isNeeded([block]: BlockFiles, manifest: Manifest | null): boolean {
    if (block === headGroup || manifest === null || !this.#deps.importsBlocks()) return true
    return manifest.blocks.some(({ ulid }) => ulid === block)
  }

  /** Removes what an earlier attempt has staged, unless it is among these files. */
  #removeUnwanted(directory: string, files: readonly CopiedFile[]): void {
    const { disk } = this.#deps
    const wanted = new Set(files.map(({ name }) => `${directory}/${name}`))
    // Remove staged blocks that the source no longer has. Even an empty directory would be moved into place as if it
    // were a block.
    for (const block of disk.list(`${directory}/blocks`))
      if (!files.some(({ name }) => blockOf(name) === block)) disk.remove(`${directory}/blocks/${block}`)
    for (const path of filesBelow(disk, directory)) if (!wanted.has(path)) disk.remove(path)
  }

  /** Stages these blocks from the old replica, except those in whose time range it has missed records. */
  #reuseBlocks(shard: ShardId, directory: string, blocks: readonly BlockFiles[]): void {
    const { disk, dataDirectory } = this.#deps
    const manifest = loadManifest(disk, shardDirectory(dataDirectory, shard))
    const gaps = manifest.losses.filter(isGap)
    const incomplete = manifest.blocks.filter((block) => gaps.some((gap) => overlaps(gap, block)))

    for (const [name, files] of blocks)
      if (!incomplete.some(({ ulid }) => ulid === name)) this.#linkBlock(directory, files)
  }

  /** Replaces the old replica by the staged one. See `make` for the parameters. */
  async #replace(
    shard: ShardId,
    directory: string,
    manifest: Manifest | null,
    dropOld: () => Promise<void>,
    reusesBlocks: boolean,
  ): Promise<void> {
    const { disk, dataDirectory } = this.#deps
    // Blocks of the old replica may join the new one only if they have missed no deletion. So both must have applied
    // deletions up to the same offset. The source's is 0 if it knows of none, as after it has lost its history
    const deletedUntilIn = (path: string): Offset => loadManifest(disk, path).deletedUntil
    const sourceOffset = deletedUntilIn(`${directory}/shard`)
    const hasAllDeletions = sourceOffset === 0 || sourceOffset === deletedUntilIn(shardDirectory(dataDirectory, shard))

    // The old head may have samples that the source has missed. Write it as blocks, because `#rescue` keeps only those
    if (manifest?.losses.some(isGap) === true)
      await this.#deps.workers.requestOwner(shard, repairOperations.saveHead, {
        shard,
        directory: `${directory}/head`,
      })

    await dropOld()
    const kept = manifest === null ? [] : this.#rescue(shard, directory, manifest, reusesBlocks && hasAllDeletions)
    this.#place(shard, directory, kept)
  }

  /** The list of the source's blocks and losses; null if the source runs an older release. */
  async #fetchManifest(
    directory: string,
    transferId: string,
    files: readonly CopiedFile[],
    from: NodeId,
  ): Promise<Manifest | null> {
    const file = files.find(({ name }) => name === 'shard/manifest')
    if (file === undefined) return null
    await this.#fetchFile(directory, transferId, file, from, { fetched: 0 })
    return readManifest(this.#deps.disk, `${directory}/shard`)
  }

  /**
   * Keeps the blocks of the old replica in time ranges where the new replica has a loss, because they may be the only
   * intact copy. The blocks join the new replica if `isUsable`, and are otherwise set aside.
   * @returns the blocks that join it. They stay in the data directory, because a later attempt would remove them from
   * the staging one.
   */
  #rescue(shard: ShardId, directory: string, { losses }: Manifest, isUsable: boolean): string[] {
    const { disk, dataDirectory } = this.#deps
    const kept: string[] = []
    if (losses.length === 0) return kept

    for (const name of blockNames(disk, dataDirectory)) {
      const path = `${dataDirectory}/${name}`
      if (!isBlockOf(disk, path, shard, this.#deps.hive) || isDamaged(disk, path)) continue
      const span = spanOf(readMeta(disk, path))
      if (!losses.some((loss) => loss.isImport !== true && overlaps(loss, span))) continue

      if (!isUsable) {
        const aside = `${dataDirectory}/outdated-${name}`
        disk.remove(aside)
        disk.rename(path, aside)
        continue
      }

      const staged = `${directory}/blocks/${name}`
      const isIntactAtSource = disk.exists(staged) && !losses.some(({ block }) => block === name)
      if (isIntactAtSource) continue
      disk.remove(staged)
      kept.push(name)
    }
    return kept
  }

  /**
   * Stages a block without downloading it, by hard links to the same block of this node's old replica. This is done
   * before any download, because the old replica is still running and may remove the block in a compaction.
   */
  #linkBlock(directory: string, files: readonly CopiedFile[]): void {
    const { disk, dataDirectory } = this.#deps
    const pathOf = (name: string): string => `${dataDirectory}/${name.slice('blocks/'.length)}`
    try {
      // Replicas that followed different logs may have different blocks under the same name, so compare the file sizes.
      if (!files.every(({ name, bytes }) => disk.stat(pathOf(name)).sizeBytes === bytes)) return
      for (const { name } of files) {
        const folder = `${directory}/${name.slice(0, name.lastIndexOf('/'))}`
        makeDurableDirectory(disk, folder)
        if (!disk.exists(`${directory}/${name}`)) disk.link(pathOf(name), `${directory}/${name}`)
        disk.syncDirectory(folder)
      }
    } catch (thrown) {
      // The block is not here, or has just been removed. The caller downloads the files that were not linked.
      if (!(thrown instanceof PromhiveError)) throw thrown
    }
  }

  /**
   * Downloads the files of a transfer into `directory`, and leaves them there. The caller requests and releases the
   * transfer.
   */
  async fetchTransfer(from: NodeId, { copy: transferId, files }: FileTransfer, directory: string): Promise<void> {
    for (const file of files) await this.#fetchFile(directory, transferId, file, from, { fetched: 0 })
  }

  async #fetchFile(
    directory: string,
    transferId: string,
    { name, bytes }: CopiedFile,
    from: NodeId,
    progress: { fetched: number },
  ): Promise<void> {
    const { peers, disk } = this.#deps
    const path = `${directory}/${name}`
    if (disk.exists(path) && disk.stat(path).sizeBytes === bytes && isIdentifiedBySize({ name, bytes })) {
      progress.fetched += bytes
      return
    }

    const folder = path.slice(0, path.lastIndexOf('/'))
    makeDurableDirectory(disk, folder)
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
        progress.fetched += part.length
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
    const now = clock.monotonicMs()
    this.#permittedAtMs = Math.max(now, this.#permittedAtMs) + (bytes / bytesPerSecond) * 1000
    if (this.#permittedAtMs - now > 10) await clock.sleep(this.#permittedAtMs - now)
  }

  /**
   * Removes the files that an earlier replica of a shard may have left, including its blocks, except those in `kept`.
   */
  clear(shard: ShardId, kept: readonly string[] = []): void {
    removeReplicaFiles(this.#deps.disk, this.#deps.dataDirectory, shard, this.#deps.hive, kept)
  }

  /** Moves the staged replica into place. The shard's directory comes last, because a start opens any that exists. */
  #place(shard: ShardId, directory: string, kept: readonly string[]): void {
    const { disk, dataDirectory } = this.#deps
    this.clear(shard, kept)
    this.placeBlocks(directory)

    const own = shardDirectory(dataDirectory, shard)
    makeDurableDirectory(disk, `${dataDirectory}/promhive/shards`)
    disk.rename(`${directory}/shard`, own)
    disk.syncDirectory(`${dataDirectory}/promhive/shards`)
    disk.remove(directory)
  }

  /** Moves downloaded blocks into the data directory. */
  placeBlocks(directory: string): void {
    const { disk, dataDirectory } = this.#deps
    for (const name of disk.list(`${directory}/blocks`)) {
      const path = `${dataDirectory}/${name}`
      if (disk.exists(path) && isDamaged(disk, path)) setAsideBlock(disk, dataDirectory, name)
      // A foreign block belongs to all shards, so the transfer of another shard may have placed it already.
      if (!disk.exists(path)) disk.rename(`${directory}/blocks/${name}`, path)
    }
    disk.syncDirectory(dataDirectory)
  }
}

function filesOf(blocks: readonly BlockFiles[]): CopiedFile[] {
  return blocks.flatMap(([, files]) => files)
}

/** The name of the block that a file belongs to. */
function blockOf(name: string): string {
  return name.startsWith('blocks/') ? name.split('/')[1]! : headGroup
}

/**
 * Whether a file with the same name and size has the same content. A deletion rewrites some files, often without
 * changing their size.
 */
function isIdentifiedBySize({ name, bytes }: CopiedFile): boolean {
  return name.endsWith('/tombstones') ? bytes <= emptyTombstonesBytes : !/\/(deletions|manifest)$/.test(name)
}

/** The files below a folder of a transfer's directory, with the names by which other nodes fetch them. */
export function transferredFiles(disk: Disk, directory: string, folder = directory): CopiedFile[] {
  return filesBelow(disk, folder).map((path) => ({
    name: path.slice(directory.length + 1),
    bytes: disk.stat(path).sizeBytes,
  }))
}

export function filesBelow(disk: Disk, directory: string): string[] {
  return disk.list(directory).flatMap((name) => {
    const path = `${directory}/${name}`
    return disk.stat(path).isDirectory ? filesBelow(disk, path) : [path]
  })
}
