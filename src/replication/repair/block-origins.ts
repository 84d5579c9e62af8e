// Distinguishes the blocks of this hive's shards from those of another Promhive, whose shards have the same numbers but
// other series. A hive writes its identity into its blocks. Blocks with a shard number but without this identity become
// foreign blocks, and are imported (docs/internals/repair.md#imports).
//
// Absence from the manifests does not identify a foreign block: the leftover blocks of a removed replica are absent
// too, and may have samples that were deleted since.
import { messageOf } from '../../base/errors.ts'
import { ifUsable } from '../../base/file-errors.ts'
import type { Logger } from '../../base/logger.ts'
import { every, type Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import { blockNames, isDamaged } from '../../tsdb/block/directory.ts'
import { makeBlockForeign } from '../../tsdb/block/foreign.ts'
import { isOfOtherStorage, readMeta, writeMeta, type BlockMeta } from '../../tsdb/block/meta.ts'
import { setAsideUnreadBlocks } from '../older-releases/foreign-tombstones.ts'

export type BlockOriginsDependencies = Readonly<{ disk: Disk; logger: Logger; dataDirectory: string; hive: string }>

const scanEveryMs = 10_000

/**
 * Marks the blocks in a directory as the hive's: those that an older release wrote, or the founder while it ran alone.
 */
export function claimBlocks(disk: Disk, directory: string, hive: string): void {
  for (const meta of readableMetas(disk, directory))
    if (isOfOtherStorage(meta, hive))
      writeMeta(disk, `${directory}/${meta.ulid}`, { ...meta, shard: { ...meta.shard!, hive } })
}

export class BlockOrigins {
  readonly #deps: BlockOriginsDependencies
  /**
   * The size and time of the meta.json of each block that needs no conversion, so that the file is read again only if
   * it is replaced.
   */
  #checked = new Map<string, string>()
  /**
   * For blocks to convert: the sizes and times of their files, and the number of consecutive scans that found them
   * unchanged.
   */
  #found = new Map<string, Readonly<{ files: string; scans: number }>>()

  constructor(deps: BlockOriginsDependencies) {
    this.#deps = deps
  }

  /**
   * To be called before any block is opened.
   * @param previous the layout of the last run; `needs` is '' if there is none.
   */
  prepare(previous: Readonly<{ hive: string | undefined; needs: string }>): void {
    const { disk, dataDirectory, hive } = this.#deps
    if (previous.hive !== hive) {
      if (disk.exists(`${dataDirectory}/promhive/shards`)) claimBlocks(disk, dataDirectory, hive)
      if (previous.hive === undefined && previous.needs !== '')
        setAsideUnreadBlocks(this.#deps, readableMetas(disk, dataDirectory))
    }
    this.#scan(0)
  }

  /** Scans at regular intervals. Returns a function that stops the scans. */
  watch(clock: Clock, onConverted: () => void): () => void {
    return every(clock, scanEveryMs, () => this.#scan(1) && onConverted())
  }

  /**
   * Converts the blocks of other storages. Returns whether there were any.
   * @param scansMin how often a block must have been found unchanged, because renaming it would break a copy in
   * progress.
   */
  #scan(scansMin: number): boolean {
    const { disk, dataDirectory } = this.#deps
    const checkedBefore = this.#checked
    const foundBefore = this.#found
    this.#checked = new Map()
    this.#found = new Map()

    let hasConverted = false
    for (const name of unlessUnreadable(() => blockNames(disk, dataDirectory)) ?? []) {
      const files = unlessUnreadable(() => this.#inspect(name, checkedBefore.get(name)))
      if (files === null) continue

      const before = foundBefore.get(name)
      const scans = before?.files === files ? before.scans + 1 : 0
      this.#found.set(name, { files, scans })
      if (scans < scansMin) continue

      const isConverted = this.#convert(name, scans === scansMin)
      hasConverted ||= isConverted
    }
    return hasConverted
  }

  /** For a block of another storage, returns the sizes and times of its files. Notes any other block as checked. */
  #inspect(name: string, checkedVersion: string | undefined): string | null {
    const { disk, dataDirectory, hive } = this.#deps
    const path = `${dataDirectory}/${name}`
    const version = JSON.stringify(disk.stat(`${path}/meta.json`))
    if (version === checkedVersion || !isOfOtherStorage(readMeta(disk, path), hive)) {
      this.#checked.set(name, version)
      return null
    }

    const stats = (directory: string): unknown[] =>
      disk.list(directory).map((file) => disk.stat(`${directory}/${file}`))
    return JSON.stringify([stats(path), stats(`${path}/chunks`)])
  }

  /** Returns whether the block has become a foreign one. Only the first failure is logged. */
  #convert(name: string, isFirstAttempt: boolean): boolean {
    const { disk, logger, dataDirectory } = this.#deps
    try {
      if (isDamaged(disk, `${dataDirectory}/${name}`)) throw new Error('its files are incomplete or damaged')
      const newName = makeBlockForeign(disk, dataDirectory, name)
      logger.info({ block: name, as: newName }, 'A block of another Promhive is imported')
      return true
    } catch (thrown) {
      if (isFirstAttempt)
        logger.error({ block: name, err: messageOf(thrown) }, 'Cannot import a block of another Promhive')
      return false
    }
  }

  /** The blocks whose conversion keeps failing. */
  get failed(): string[] {
    return [...this.#found].filter(([, { scans }]) => scans > 1).map(([name]) => name)
  }
}

function readableMetas(disk: Disk, directory: string): BlockMeta[] {
  return blockNames(disk, directory).flatMap((name) => {
    const meta = ifUsable(() => readMeta(disk, `${directory}/${name}`))
    return meta?.ulid === name ? [meta] : []
  })
}

/** The storage workers report unreadable blocks, and may remove any block at any time. */
function unlessUnreadable<T>(read: () => T): T | null {
  try {
    return read()
  } catch {
    return null
  }
}
