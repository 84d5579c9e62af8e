// ‹data›/promhive/layout.json: how many shards a data directory has before any split, and whether the last run was shut
// down cleanly. Its version keeps older releases from opening the directory.
import { utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { count, fail, flag, integer, object, text, withDefault } from '../../core/base/shape.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { listNumbered } from '../../core/ports/foreign-files.ts'
import { layoutVersion, neededVersion } from './newer-formats.ts'
import { readState, writeState, type StateFormat } from '../../core/ports/state-file.ts'

const isSupportedVersion = (value: unknown): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= layoutVersion

const layoutShape = object({
  version: (value, path): number =>
    isSupportedVersion(value) ? value : fail(path, `${JSON.stringify(value)} is not supported`),
  shards: count,
  /** 1 in a new directory. This release only keeps the value, which the checksum covers. */
  generation: integer,
  /** Whether the last run was shut down cleanly. */
  clean: flag,
  /** The oldest release that can read the directory; missing if an early build of 0.1.0 wrote the file. */
  needs: withDefault(text, ''),
  /**
   * The identity of a hive, if all blocks of the shards are marked with it. A single server and older releases drop the
   * field when they write the file.
   */
  hive: withDefault<string | undefined>(text, undefined),
  /**
   * Random. It makes the names of blocks differ from those of other servers, which a Thanos sidecar needs. Releases
   * before 0.6 drop it.
   */
  salt: withDefault<string | undefined>(text, undefined),
})
export type Layout = ReturnType<typeof layoutShape>

const format: StateFormat<Layout> = {
  shape: layoutShape,
  // The checksum covers only these fields, even if others are added, so that older versions compute the same value
  checked: ({ version, shards, generation, clean }) => JSON.stringify([version, shards, generation, clean]),
  mayLackCheck: () => true,
}
const newLayout = { version: layoutVersion, generation: 1, needs: '', hive: undefined, salt: undefined } as const

/** Where a server that founds a hive prepares its samples for another number of shards (founder-shards.ts). */
export const reshardingDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/resharding`

/** The whole content of layout.json in a snapshot or restored directory with dense blocks, until it is opened. */
export const layoutStub = JSON.stringify({ version: 3, needs: '0.8.0' })

/** Whether layout.json is `layoutStub`. Also true of a used data directory into which such a snapshot was copied. */
export function hasLayoutStub(disk: Disk, dataDirectory: string): boolean {
  const path = `${dataDirectory}/promhive/layout.json`
  return unlessUnusable(() => utf8Text(disk.read(path))) === layoutStub
}

/** Whether a storage has opened this directory before. */
export function hasLayout(disk: Disk, dataDirectory: string): boolean {
  if (!disk.exists(`${dataDirectory}/promhive/layout.json`)) return false
  return disk.exists(`${dataDirectory}/promhive/shards`) || !hasLayoutStub(disk, dataDirectory)
}

/** The number of shards in a data directory; null if it is new or its layout is damaged. */
export function shardsOf(disk: Disk, dataDirectory: string): number | null {
  return readLayout(disk, `${dataDirectory}/promhive/layout.json`).value?.shards ?? null
}

/**
 * Reads the layout, or returns one with `shardsWanted` for a new directory. If the file is damaged, renames it and
 * determines the number of shards from their directories. Throws STORAGE_CORRUPT if these are incomplete.
 * @param isInHive the node has only some of the directories, and `shardsWanted` comes from the hive's table.
 */
export function openLayout(
  disk: Disk,
  promhiveDirectory: string,
  shardsWanted: number,
  logger: Logger,
  isInHive = false,
): Readonly<{ layout: Layout; damaged: boolean }> {
  const path = `${promhiveDirectory}/layout.json`
  const { value: stored, problem } = readLayout(disk, path)
  if (problem === null) return { layout: stored, damaged: false }

  const shardNames = listNumbered(disk, `${promhiveDirectory}/shards`)
  const hasLog = disk.list(`${promhiveDirectory}/log`).some((name) => name.includes('.log'))
  if (shardNames.length === 0 && !hasLog)
    return { layout: { ...newLayout, shards: shardsWanted, clean: true }, damaged: false }

  // Shards are numbered from 0 without gaps, and their count is a power of two
  const numbers = new Set(shardNames.map(Number))
  const hasNoGaps = shardNames.every((_, shard) => numbers.has(shard))
  const hasAllShards = shardNames.length > 0 && isPowerOfTwoOrZero(shardNames.length) && hasNoGaps
  if (!hasAllShards && !isInHive)
    throw new PromhiveError(
      'STORAGE_CORRUPT',
      `cannot open ${path}: ${problem}, and ${promhiveDirectory}/shards has ${shardNames.length} directories`,
      { path },
    )

  const shards = isInHive ? shardsWanted : shardNames.length
  const source = isInHive ? 'the hive' : 'their directories'
  logger.error({ path, problem, shards }, `the layout is damaged: the number of shards is taken from ${source}`)
  if (disk.exists(path)) disk.rename(path, `${promhiveDirectory}/damaged-layout.json`)
  return { layout: { ...newLayout, shards, clean: false }, damaged: true }
}

/** A missing file is a problem, like a damaged one. */
export function readLayout(disk: Disk, path: string): Result<Layout> {
  const { value: layout, problem } = readState(disk, path, format)
  if (problem !== null) return failure(problem)
  if (layout === null) return failure('the file is missing')
  if (!isPowerOfTwoOrZero(layout.shards)) return failure(`${layout.shards} shards are not a power of two`)
  return success(layout)
}

function isPowerOfTwoOrZero(value: number): boolean {
  return (value & (value - 1)) === 0
}

/** From then on, older releases refuse the directory. */
export function writeLayout(disk: Disk, directory: string, layout: Layout): void {
  writeState(disk, `${directory}/layout.json`, format, { ...layout, version: layoutVersion, needs: neededVersion })
}
