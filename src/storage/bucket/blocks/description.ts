// meta.json of a block in a bucket, as Thanos writes it, and the little of it that stays in memory:
// a bucket may have tens of thousands of blocks.
// Source: thanos pkg/block/metadata/meta.go.
import { utf8Text } from '../../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { count, fail, integer, list, object, text, textOf, withDefault, type Shape } from '../../../core/base/shape.ts'
import { labelsFromObject, type Labels } from '../../../core/model/labels.ts'
import { isUlid } from '../../tsdb/block/ulid.ts'
import { parseExemptions, type Exemption } from './exemptions.ts'

/** A block in the bucket. */
export type HistoryBlock = Readonly<{
  ulid: string
  /** Samples lie in [minTime, maxTime), ms. */
  minTime: number
  maxTime: number
  /** The external labels of the server that wrote the block. Blocks with equal labels share one object. */
  labels: Labels
  /** The labels in its meta.json, if the server has been renamed since (../identity/renames.ts). */
  storedLabels?: Labels
  /**
   * Set if a fork (a copy of a storage with its own labels) reads this block as its past. Lists the servers that it
   * was copied from, whose deletions up to `untilMs` apply (../identity/lineage.ts).
   */
  sharedBy?: readonly Readonly<{ labels: Labels; untilMs: number }>[]
  /** Distance of the points in ms; 0: samples as they were scraped. */
  resolutionMs: number
  /** The compaction level: 1 for a block that was never merged. */
  level: number
  /**
   * The blocks cut from a head that this block was merged from, as hashes of their ULIDs (`sourceNumber`), ascending.
   */
  sources: Float64Array
  /** Times at which a deletion of series does not apply to this block. Missing in nearly all blocks. */
  exemptions?: readonly Exemption[]
  /** The numbers of series and samples, according to meta.json. */
  series: number
  samples: number
  indexBytes: number
  /** Bytes of chunks/000001, 000002, … */
  segmentBytes: readonly number[]
}>

/**
 * A block whose description can be read, but whose files are not those that were uploaded. `isReadable`: no file
 * is missing or truncated, so the block can still be opened.
 */
export type DamagedBlock = Readonly<{ block: HistoryBlock; why: string; isReadable?: boolean }>

type FileSizes = Pick<HistoryBlock, 'indexBytes' | 'segmentBytes'>

const ulid = textOf(isUlid, 'a ULID')
const stringMap: Shape<Record<string, string>> = (value, path) => {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) fail(path, 'not an object')
  for (const [name, labelValue] of Object.entries(value)) text(labelValue, `${path}.${name}`)
  return value as Record<string, string>
}
const metaShape = object({
  ulid,
  minTime: integer,
  maxTime: integer,
  stats: withDefault(object({ numSamples: withDefault(count, 0), numSeries: withDefault(count, 0) }), {
    numSamples: 0,
    numSeries: 0,
  }),
  compaction: object({ level: integer, sources: withDefault(list(ulid), []), hints: withDefault(list(text), []) }),
  thanos: withDefault<Readonly<{
    labels: Record<string, string>
    downsample: { resolution: number }
    files: readonly Readonly<{ rel_path: string; size_bytes: number }>[]
  }> | null>(
    object({
      files: withDefault(list(object({ rel_path: text, size_bytes: withDefault(count, 0) })), []),
      labels: (value, path) => (value === null || value === undefined ? {} : stringMap(value, path)),
      downsample: withDefault(object({ resolution: withDefault(count, 0) }), { resolution: 0 }),
    }),
    null,
  ),
})

/**
 * Parses a meta.json. `files` has the sizes that the bucket lists. `damage`: how the block's files differ from those
 * that were uploaded; null if they do not.
 * @throws PromhiveError STORAGE_CORRUPT that names the file.
 */
export function readDescription(
  bytes: Uint8Array,
  path: string,
  files: FileSizes,
): Readonly<{ block: HistoryBlock; damage: string | null }> {
  try {
    const meta = metaShape(JSON.parse(utf8Text(bytes)), '')
    // without this section nobody knows which server the samples are from, and Thanos refuses such blocks too
    if (meta.thanos === null) fail('thanos', 'missing: no program has uploaded this block for Thanos')

    let damage: string | null = null
    for (const { rel_path: name, size_bytes: uploadedBytes } of meta.thanos.files) {
      const listedBytes = listedSize(files, name)
      if (listedBytes === null || listedBytes === uploadedBytes) continue
      damage ??=
        `block ${meta.ulid} is damaged: ` +
        `${name} has ${listedBytes} bytes in the bucket, and ${uploadedBytes} were uploaded`
    }

    const { sources, hints } = meta.compaction
    const exemptions = parseExemptions(hints)
    const block = {
      ulid: meta.ulid,
      minTime: meta.minTime,
      maxTime: meta.maxTime,
      labels: interned(labelsFromObject(meta.thanos.labels)),
      resolutionMs: meta.thanos.downsample.resolution,
      level: meta.compaction.level,
      sources: Float64Array.from(sources.length === 0 ? [meta.ulid] : sources, sourceNumber).sort(),
      ...(exemptions.length > 0 && { exemptions }),
      series: meta.stats.numSeries,
      samples: meta.stats.numSamples,
      indexBytes: files.indexBytes,
      segmentBytes: files.segmentBytes,
    }
    return { block, damage }
  } catch (thrown) {
    throw new PromhiveError('STORAGE_CORRUPT', `${path} is damaged: ${messageOf(thrown)}`, { path }, thrown)
  }
}

/** A file's size in the bucket, 0 if it is missing. Null for files other than the index and the chunks. */
function listedSize({ indexBytes, segmentBytes }: FileSizes, name: string): number | null {
  if (name === 'index') return indexBytes
  const [, segmentNumber] = /^chunks\/(\d+)$/.exec(name) ?? []
  if (segmentNumber === undefined) return null
  return segmentBytes[Number(segmentNumber) - 1] ?? 0
}

/** The labels with which the block was uploaded. */
export function storedLabelsOf({ labels, storedLabels = labels }: HistoryBlock): Labels {
  return storedLabels
}

const labelsByKey = new Map<string, Labels>()

/** The one object that all blocks with these labels share. */
export function interned(labels: Labels): Labels {
  const key = JSON.stringify(labels)
  const existing = labelsByKey.get(key)
  if (existing === undefined) labelsByKey.set(key, labels)
  return existing ?? labels
}

/** The digits of a ULID, 5 bits each. Its first 10 digits are the time, and the other 16 are random. */
const ulidDigits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'

/**
 * Hashes a ULID to 51 bits, taken from its time and its random part. That is enough to distinguish the blocks of any
 * bucket, and takes a tenth of the string's memory.
 */
export function sourceNumber(name: string): number {
  // The low 26 bits of the digits [from, to)
  const bitsOf = (from: number, to: number): number => {
    let bits = 0
    for (let i = from; i < to; i++) bits = (bits * 32 + ulidDigits.indexOf(name[i]!)) % 2 ** 26
    return bits
  }
  const time = bitsOf(0, 10)
  const randomHigh = bitsOf(16, 21)
  const randomLow = bitsOf(21, 26)
  return (time ^ randomHigh) * 2 ** 25 + randomLow
}
