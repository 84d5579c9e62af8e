// meta.json of a block, as Prometheus writes it, with one additional key that Prometheus and Thanos ignore:
//
//   "promhive": { "shard": 3, "generation": 1, "check": 123 }
//
// `check` is a CRC32C of the members that version 0.1.0 knows, and only of these, so that a member that is added later
// does not look like damage to older versions. A hive adds its identity as `hive`, with the checksum `hiveCheck`.
// A file that another program has written again lacks the key, and is not checked.
//
// A dense block, which has floats in Promhive's own smaller encoding, also has `"promhiveFormat": "dense"`. That must
// agree with the version of its index.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { count, fail, flag, integer, list, object, text, textOf, withDefault } from '../../../core/base/shape.ts'
import { replaceFile, type Disk } from '../../../core/ports/disk.ts'
import { corrupt, fileStart } from './corrupt.ts'
import { afterAllPlaces, beforeAllPlaces, isUlid, logPlaceOf } from './ulid.ts'

export const metaFile = 'meta.json'
/**
 * Hints are tags in meta.json. These mark blocks that have only a part of the samples in their time range: late
 * (out-of-order) ones, or those of some series.
 */
export const blockHints = {
  outOfOrder: 'from-out-of-order',
  staleSeries: 'from-stale-series',
  selectedSeries: 'from-selected-series',
} as const
/**
 * Marks a repaired or imported block, which may repeat samples of the blocks that it overlaps until compaction has
 * merged them.
 */
export const repairHint = 'from-repair'

export type BlockStats = Readonly<{
  numSamples: number
  numFloatSamples: number
  numHistogramSamples: number
  numSeries: number
  numChunks: number
  numTombstones: number
}>

export type BlockDescription = Readonly<{ ulid: string; minTime: number; maxTime: number }>

export type BlockCompaction = Readonly<{
  level: number
  /** Names of the blocks that were cut from a head and are now in this one. */
  sources: readonly string[]
  /** The block is empty and can be removed. */
  deletable: boolean
  /** The blocks that this one directly replaces. */
  parents: readonly BlockDescription[]
  /** True if a compaction of this block has failed. It is not tried again. */
  failed: boolean
  hints: readonly string[]
}>

/** Prometheus can read a plain block. A dense one may have chunks in Promhive's own encoding (../chunks/dense/). */
export type BlockFormat = 'plain' | 'dense'

/** Samples have times in [minTime, maxTime), ms. */
export type BlockMeta = Readonly<{
  ulid: string
  minTime: number
  maxTime: number
  stats: BlockStats
  compaction: BlockCompaction
  /** The shard that wrote the block; null for blocks of other programs. */
  shard: BlockShard | null
  /** Missing in a plain block. */
  format?: 'dense' | undefined
}>

export type BlockShard = Readonly<{
  shard: number
  /**
   * A shard selects series hashes by a modulus, which each split doubles (protocols/bus/shard-numbers.ts). This is the
   * shard's modulus when it wrote the block, or 1 if it had never split.
   */
  generation: number
  /** The id of the hive. Missing outside a hive, and before release 0.3. */
  hive?: string | undefined
}>

export function isDense({ format }: Pick<BlockMeta, 'format'>): boolean {
  return format === 'dense'
}

/**
 * The format of a block that is merged from these. It is dense if any of them is, so that no samples grow again.
 */
export function mergedFormat(blocks: readonly Readonly<{ meta: BlockMeta }>[]): BlockFormat {
  return blocks.some(({ meta }) => isDense(meta)) ? 'dense' : 'plain'
}

/** The ULIDs of the original blocks from which a block was made. A block that lists none is its own source. */
export function sourcesOf({ ulid, compaction: { sources } }: BlockMeta): readonly string[] {
  return sources.length === 0 ? [ulid] : sources
}

/**
 * Whether a block was written by a shard of another storage than this hive. Always false on a single server, where
 * `hive` is undefined.
 */
export function isOfOtherStorage({ shard }: BlockMeta, hive: string | undefined): boolean {
  return hive !== undefined && shard !== null && shard.hive !== hive
}

/** True if the block has only a part of the samples of its time: late ones, or those of some series. */
export function isPartOfWindow({ compaction }: BlockMeta): boolean {
  return Object.values(blockHints).some((hint) => compaction.hints.includes(hint))
}

/** True if the block has series that left the head before their window was cut. */
export function isOfStaleSeries({ compaction }: BlockMeta): boolean {
  return compaction.hints.includes(blockHints.staleSeries)
}

/**
 * Sorts blocks so that, of two samples with the same time, that of the first block wins. This is the order in which
 * samples arrived: first stale series, which left the head early, then the rest of their window, then late samples.
 * Queries and compactions use the same order, so compaction changes no result.
 */
export function byPrecedence(a: BlockMeta, b: BlockMeta): number {
  if (isOfStaleSeries(a) !== isOfStaleSeries(b)) return isOfStaleSeries(a) ? -1 : 1
  const laterStartFirst = b.minTime - a.minTime
  if (isOfStaleSeries(a)) {
    const earlierEndFirst = a.maxTime - b.maxTime
    return laterStartFirst || earlierEndFirst || byNameDescending(a, b)
  }

  const keyOfA = arrivalKey(a)
  const keyOfB = arrivalKey(b)
  if (keyOfA !== keyOfB) return keyOfA < keyOfB ? -1 : 1
  return laterStartFirst || byNameDescending(a, b)
}

function byNameDescending(a: BlockMeta, b: BlockMeta): number {
  return a.ulid > b.ulid ? -1 : 1
}

/** True if the block has only late samples from the log. Imported blocks have the same hint, but precede these. */
export function isOfLateRecords(meta: BlockMeta): boolean {
  return meta.compaction.hints.includes(blockHints.outOfOrder) && arrivalKey(meta) !== beforeAllPlaces
}

/** The arrival key of a block with all samples of its time. It sorts before all others. */
const wholeWindowKey = ''

/**
 * A text that sorts blocks by when their samples arrived. For late samples, it is their place: the letters in the
 * block's name that encode the log offset. Imported blocks have the place `beforeAllPlaces`.
 */
function arrivalKey(meta: BlockMeta): string {
  if (!isPartOfWindow(meta)) return wholeWindowKey
  if (!meta.compaction.hints.includes(blockHints.outOfOrder)) return afterAllPlaces

  // The name of a compacted block says nothing about the log, but those of its sources do
  const [oldestPlace] = meta.compaction.sources.map(logPlaceOf).sort()
  return oldestPlace ?? afterAllPlaces
}

export const noStats: BlockStats = {
  numSamples: 0,
  numFloatSamples: 0,
  numHistogramSamples: 0,
  numSeries: 0,
  numChunks: 0,
  numTombstones: 0,
}

/** The compaction data of a block that is cut from a head: level 1, with itself as the source. */
export function newCompaction(ulid: string, hints: readonly string[] = []): BlockCompaction {
  return { level: 1, sources: [ulid], deletable: false, parents: [], failed: false, hints: [...hints].sort() }
}

const ulidText = textOf(isUlid, 'a ULID')
const zeroCount = withDefault(count, 0)
/** Validates the parsed JSON, and fills in the defaults. */
const metaShape = object({
  ulid: ulidText,
  minTime: integer,
  maxTime: integer,
  stats: withDefault(
    object({
      numSamples: zeroCount,
      numFloatSamples: zeroCount,
      numHistogramSamples: zeroCount,
      numSeries: zeroCount,
      numChunks: zeroCount,
      numTombstones: zeroCount,
    }),
    noStats,
  ),
  compaction: object({
    level: integer,
    sources: withDefault(list(ulidText), []),
    deletable: withDefault(flag, false),
    parents: withDefault(list(object({ ulid: ulidText, minTime: integer, maxTime: integer })), []),
    failed: withDefault(flag, false),
    hints: withDefault(list(text), []),
  }),
  version: (value, path) => (value === 1 ? 1 : fail(path, `${JSON.stringify(value)} is not supported`)),
  promhiveFormat: (value, path): BlockMeta['format'] =>
    value === undefined || value === 'dense' ? value : fail(path, `${JSON.stringify(value)} is not supported`),
  promhive: withDefault<(BlockShard & { check: number; hiveCheck: number | undefined }) | undefined>(
    object({
      shard: count,
      generation: count,
      check: integer,
      hive: withDefault<string | undefined>(text, undefined),
      hiveCheck: withDefault<number | undefined>(integer, undefined),
    }),
    undefined,
  ),
})

/** Uses tabs and the key order of Prometheus. Omits counts that are zero, flags that are false, and empty lists. */
export function encodeMeta(meta: BlockMeta): Uint8Array {
  const plain = withoutDefaults(meta)
  const common = { ...plain, promhiveFormat: meta.format }
  if (meta.shard === null) return utf8Bytes(JSON.stringify(common, null, '\t'))

  const check = metaChecksum(plain, meta.shard)
  const { hive } = meta.shard
  const promhive = { ...checkedShardFields(meta.shard), check, hive, hiveCheck: hiveChecksum(hive) }
  return utf8Bytes(JSON.stringify({ ...common, promhive }, null, '\t'))
}

function hiveChecksum(hive: string | undefined): number | undefined {
  return hive === undefined ? undefined : crc32c(utf8Bytes(hive))
}

function checkedShardFields({ shard, generation }: BlockShard): BlockShard {
  return { shard, generation }
}

/** @param plain the result of `withoutDefaults`, without members that were added after version 0.1.0. */
function metaChecksum(plain: object, shard: BlockShard): number {
  return crc32c(utf8Bytes(JSON.stringify([plain, checkedShardFields(shard)])))
}

function withoutDefaults({ ulid, minTime, maxTime, stats, compaction }: BlockMeta): object {
  const { level, sources, deletable, parents, failed, hints } = compaction
  const nonZero = (Object.keys(noStats) as (keyof BlockStats)[]).filter((key) => stats[key] > 0)
  return {
    ulid,
    minTime,
    maxTime,
    stats: Object.fromEntries(nonZero.map((key) => [key, stats[key]])),
    compaction: {
      level,
      ...(sources.length > 0 && { sources }),
      ...(deletable && { deletable }),
      ...(parents.length > 0 && {
        parents: parents.map((parent) => ({ ulid: parent.ulid, minTime: parent.minTime, maxTime: parent.maxTime })),
      }),
      ...(failed && { failed }),
      ...(hints.length > 0 && { hints }),
    },
    version: 1,
  }
}

/** Matches the content of the key "promhive". */
const shardFieldsPattern = /"generation": \d+,\s+"check": /
/** The path of the whole document, for the errors of `metaShape`. */
const rootPath = ''

/** Throws STORAGE_CORRUPT, or NOT_FOUND if there is no such file. */
export function readMeta(disk: Disk, block: string): BlockMeta {
  const path = `${block}/${metaFile}`
  const bytes = disk.read(path)
  let checked: ReturnType<typeof metaShape>
  try {
    checked = metaShape(JSON.parse(utf8Text(bytes)), rootPath)
  } catch (thrown) {
    throw corrupt(path, fileStart, messageOf(thrown), thrown)
  }

  const { promhive, promhiveFormat: format, version: _, ...standard } = checked
  const withoutShard = { ...standard, ...(format !== undefined && { format }) }
  if (withoutShard.maxTime < withoutShard.minTime)
    throw corrupt(path, fileStart, `maxTime ${withoutShard.maxTime} is before minTime ${withoutShard.minTime}`)

  if (promhive === undefined) {
    // A flipped bit in the key would switch off the checksum, and make the block look like another program's
    if (shardFieldsPattern.test(utf8Text(bytes))) throw corrupt(path, fileStart, 'the key "promhive" is damaged')
    return { ...withoutShard, shard: null }
  }

  const { check, hive, hiveCheck } = promhive
  const meta: BlockMeta = {
    ...withoutShard,
    shard: { ...checkedShardFields(promhive), ...(hive !== undefined && { hive }) },
  }
  if (check !== metaChecksum(withoutDefaults(meta), promhive) || hiveCheck !== hiveChecksum(hive)) {
    throw corrupt(path, fileStart, 'checksum of the block description does not match')
  }
  return meta
}

/** Replaces the file atomically and makes it durable. */
export function writeMeta(disk: Disk, block: string, meta: BlockMeta): void {
  const path = `${block}/${metaFile}`
  replaceFile(disk, path, encodeMeta(meta))
}
