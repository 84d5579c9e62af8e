// The blocks of a bucket: lists the bucket, reads the description of each new block once, and leaves out deleted blocks
// and duplicates.
//
// A block's description is its meta.json. Marks are small files beside it, such as the deletion mark. Records are
// Promhive's own objects in the bucket: deletions of series, changes of external labels (renames), and claims on
// labels. A duplicate is a block that compaction has merged into a larger one.
import { messageOf } from '../../core/base/errors.ts'
import { utf8Text } from '../../core/base/bytes.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { isUlid } from '../tsdb/block/ulid.ts'
import { readDescription, type DamagedBlock, type HistoryBlock } from './blocks/description.ts'
import { marks } from './blocks/marks.ts'
import { isRefusal, type Bucket } from './clients/bucket.ts'
import type { KnownBlock } from './catalog-file.ts'
import { claimsPrefix, decodeClaim, type Claim } from './identity/claims.ts'
import { withoutDuplicates } from './duplicates.ts'
import { inParallel } from '../../core/base/concurrency-limit.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { decodeDeletion, deletionsPrefix } from './deletions.ts'
import { decodeRename, renameKey, renamesPrefix, type Rename } from './identity/renames.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'

/**
 * Blocks that are marked for deletion are read for another day: by then,
 * all servers have listed the bucket again and know the blocks that replace them.
 * With a short delete delay, they are read for half of it.
 */
const readAfterMarkMsMax = 24 * hourMs
const descriptionsAtOnce = 32

type BucketRecord = Deletion | Rename | Claim
const decoders = { [deletionsPrefix]: decodeDeletion, [renamesPrefix]: decodeRename, [claimsPrefix]: decodeClaim }

function decoderOf(key: string): ((bytes: Uint8Array, path: string) => BucketRecord) | undefined {
  const [, decode] = Object.entries(decoders).find(([prefix]) => key.startsWith(prefix)) ?? []
  return decode
}

const isRecordKey = (key: string): boolean =>
  key.startsWith('promhive/') && key.endsWith('.json') && decoderOf(key) !== undefined

/** The `metaBytes` of a block without a meta.json. */
const noDescription = -1
const ulidLength = 26

/** The sizes and marks that the list shows of one block. `bytes` is the size of all its files. */
type Files = { metaBytes: number; indexBytes: number; segmentBytes: number[]; marks: Set<string>; bytes: number }

/** `bytes` is the size of all its files, and `marks` has the file names of its marks. */
export type CatalogEntry = Readonly<{
  block: HistoryBlock
  bytes: number
  marks: ReadonlySet<string>
  markedForDeletionMs: number | null
}>
export type Catalog = Readonly<{
  /** All undamaged blocks with a description, by start and name. Includes duplicates and blocks marked for deletion. */
  entries: readonly CatalogEntry[]
  /** The blocks that queries read. */
  blocks: readonly HistoryBlock[]
  /** Blocks without a description: being uploaded, or left behind by an upload that ended. */
  partial: readonly string[]
  /**
   * Partial blocks whose removal was interrupted: they are marked for deletion, and the description is removed first.
   */
  halfRemoved: readonly string[]
  /** Blocks with missing or truncated files or a damage mark, unless they are marked for deletion. */
  damaged: readonly DamagedBlock[]
  /** The records of all servers that use the bucket. */
  deletions: readonly Deletion[]
  renames: readonly Rename[]
  claims: readonly Claim[]
  /** Why other blocks cannot be used, in sentences. */
  problems: readonly string[]
}>

export const emptyCatalog: Catalog = {
  entries: [],
  blocks: [],
  partial: [],
  halfRemoved: [],
  damaged: [],
  deletions: [],
  renames: [],
  claims: [],
  problems: [],
}

export type Records = Partial<Pick<Catalog, 'deletions' | 'renames' | 'claims'>>

/** Adds records to a list. Each replaces its earlier version. */
export function withRecords(catalog: Catalog, { deletions = [], renames = [], claims = [] }: Records): Catalog {
  const merged = <T>(records: readonly T[], keyOf: (record: T) => string): T[] => [
    ...new Map(records.map((record) => [keyOf(record), record])).values(),
  ]
  return {
    ...catalog,
    deletions: merged([...catalog.deletions, ...deletions], ({ id }) => id),
    renames: merged([...catalog.renames, ...renames], renameKey),
    claims: merged([...catalog.claims, ...claims], ({ labels, node }) => JSON.stringify([labels, node])),
  }
}

export class CatalogReader {
  readonly #bucket: Bucket
  readonly #claimsBucket: Bucket
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #readAfterMarkMs: number
  /** By ULID: the descriptions of undamaged blocks, so that the next listing need not read them again. */
  #descriptions = new Map<string, KnownBlock>()
  /** Number of descriptions read since the start. */
  fetched = 0
  /** When blocks were marked. A mark is read once while it is listed. */
  readonly #markedMs = new Map<string, number>()
  /** The records of the last listing, by object key. */
  #records = new Map<string, BucketRecord>()

  /**
   * @param deleteDelayMs how long a block stays in the bucket after it was marked for deletion.
   * @param claims the same bucket without its guard (clients/guarded.ts), which fails all requests for a while after
   * one has failed. A missing right to read claims must not have that effect.
   */
  constructor(bucket: Bucket, clock: Pick<Clock, 'nowMs'>, deleteDelayMs = Infinity, claims = bucket) {
    this.#claimsBucket = claims
    this.#readAfterMarkMs = Math.min(readAfterMarkMsMax, deleteDelayMs / 2)
    this.#bucket = bucket
    this.#clock = clock
  }

  /** Takes the descriptions that an earlier run has read, so that they are not fetched again. */
  remember(descriptions: Iterable<KnownBlock>): void {
    for (const description of descriptions) this.#descriptions.set(description.block.ulid, description)
  }

  get known(): Iterable<KnownBlock> {
    return this.#descriptions.values()
  }

  /**
   * Throws as the bucket does where it cannot be listed, or where descriptions cannot be read for now.
   * Faults of single blocks are listed in `problems`.
   */
  async read(): Promise<Catalog> {
    // Sort the listed objects into records and files of blocks, by ULID
    const filesByUlid = new Map<string, Files>()
    const recordKeys: string[] = []
    for await (const page of this.#bucket.list(''))
      for (const { key, sizeBytes } of page) {
        if (isRecordKey(key)) recordKeys.push(key)
        else addFile(filesByUlid, key, sizeBytes)
      }

    const problems = await this.#readRecords(recordKeys)
    const damaged: DamagedBlock[] = []
    const known = new Map<string, KnownBlock>()
    const partial = [...filesByUlid].filter(([, { metaBytes }]) => metaBytes === noDescription).map(([ulid]) => ulid)
    const halfRemoved = partial.filter((ulid) => filesByUlid.get(ulid)!.marks.has(marks.deletion))
    const describedBlocks = [...filesByUlid].filter(([, { metaBytes }]) => metaBytes !== noDescription)

    // Read the descriptions of blocks that are new, have changed, or have a damage mark
    await inParallel(describedBlocks, descriptionsAtOnce, async ([ulid, files]) => {
      const cached = this.#descriptions.get(ulid)
      if (cached !== undefined && hasSameSizes(cached, files) && !files.marks.has(marks.damage)) {
        known.set(ulid, cached)
        return
      }

      const path = `${ulid}/meta.json`
      try {
        const bytes = await this.#bucket.get(path)
        const { block, damage } = readDescription(bytes, `${this.#bucket.name}/${path}`, files)
        // `damage` says that files are missing or truncated. A block with only a damage mark can still be opened.
        if (damage !== null || files.marks.has(marks.damage)) {
          if (files.marks.has(marks.deletion)) return
          const why = damage ?? `block ${ulid} is damaged: its ${marks.damage} says how`
          problems.push(why)
          damaged.push({ block, why, isReadable: damage === null })
          return
        }
        known.set(ulid, { block, metaBytes: files.metaBytes })
        this.fetched++
      } catch (thrown) {
        // the block is being removed, which begins with its description
        if (hasCode(thrown, 'NOT_FOUND')) return
        if (!hasCode(thrown, 'STORAGE_CORRUPT')) throw thrown
        if (!files.marks.has(marks.deletion)) problems.push(messageOf(thrown))
      }
    })
    this.#descriptions = known

    // Read the times of new deletion marks, and forget marks that are gone
    const marked = describedBlocks.filter(([ulid, files]) => known.has(ulid) && files.marks.has(marks.deletion))
    for (const ulid of this.#markedMs.keys())
      if (filesByUlid.get(ulid)?.marks.has(marks.deletion) !== true) this.#markedMs.delete(ulid)
    await inParallel(marked, descriptionsAtOnce, ([ulid]) => this.#readMark(ulid))

    const entries = this.#toEntries(describedBlocks, known)
    const nowMs = this.#clock.nowMs()
    const readable = entries.filter(({ markedForDeletionMs: ms }) => ms === null || nowMs - ms < this.#readAfterMarkMs)
    return {
      entries,
      blocks: withoutDuplicates(readable.map(({ block }) => block)),
      partial,
      halfRemoved,
      damaged,
      // Each kind of record is recognized by a field that only it has
      deletions: [...this.#records.values()].filter((record) => 'matchers' in record),
      renames: [...this.#records.values()].filter((record) => 'from' in record),
      claims: [...this.#records.values()].filter((record) => 'token' in record),
      problems: problems.sort(),
    }
  }

  /** The listed blocks that have a valid description, by start and name. */
  #toEntries(describedBlocks: readonly [string, Files][], known: ReadonlyMap<string, KnownBlock>): CatalogEntry[] {
    return describedBlocks
      .filter(([ulid]) => known.has(ulid))
      .map(([ulid, files]): CatalogEntry => {
        const markedForDeletionMs = files.marks.has(marks.deletion) ? (this.#markedMs.get(ulid) ?? null) : null
        return { block: known.get(ulid)!.block, bytes: files.bytes, marks: files.marks, markedForDeletionMs }
      })
      .sort((a, b) => a.block.minTime - b.block.minTime || (a.block.ulid < b.block.ulid ? -1 : 1))
  }

  /** Reads the deletions and renames that are new, and all claims, because these change. Returns the problems. */
  async #readRecords(keys: readonly string[]): Promise<string[]> {
    const problems: string[] = []
    const records = new Map<string, BucketRecord>()
    await inParallel(keys, descriptionsAtOnce, async (key) => {
      const isClaim = key.startsWith(claimsPrefix)
      const previous = this.#records.get(key)
      if (previous !== undefined && !isClaim) {
        records.set(key, previous)
        return
      }

      try {
        const bucket = isClaim ? this.#claimsBucket : this.#bucket
        const bytes = await bucket.get(key)
        records.set(key, decoderOf(key)!(bytes, `${this.#bucket.name}/${key}`))
      } catch (thrown) {
        // A corrupt record, or a claim to which access is denied, is only reported. Such a claim keeps its last
        // version.
        const isDeniedClaim = isClaim && isRefusal(thrown)
        if (!hasCode(thrown, 'STORAGE_CORRUPT') && !isDeniedClaim) throw thrown
        if (previous !== undefined && isRefusal(thrown)) records.set(key, previous)
        problems.push(messageOf(thrown))
      }
    })
    this.#records = records
    return problems
  }

  async #readMark(ulid: string): Promise<void> {
    if (this.#markedMs.has(ulid)) return
    const markedMs = await readDeletionMark(this.#bucket, ulid)
    if (markedMs !== null) this.#markedMs.set(ulid, markedMs)
  }
}

/** The blocks that queries will read when those that are marked for deletion are gone. */
export function stayingBlocks(entries: readonly CatalogEntry[]): HistoryBlock[] {
  return withoutDuplicates(
    entries.filter(({ markedForDeletionMs }) => markedForDeletionMs === null).map(({ block }) => block),
  )
}

/**
 * When a block was marked for deletion; null if it is not. A mark that cannot be understood marks nothing, as in
 * Thanos.
 */
export async function readDeletionMark(bucket: Bucket, ulid: string): Promise<number | null> {
  try {
    const mark: unknown = JSON.parse(utf8Text(await bucket.get(`${ulid}/${marks.deletion}`)))
    const seconds = (mark as { deletion_time?: unknown } | null)?.deletion_time
    return typeof seconds === 'number' ? seconds * 1000 : null
  } catch (thrown) {
    const isUnreadable = thrown instanceof SyntaxError || hasCode(thrown, 'STORAGE_CORRUPT')
    if (isUnreadable || hasCode(thrown, 'NOT_FOUND')) return null
    throw thrown
  }
}

function hasSameSizes({ block, metaBytes }: KnownBlock, files: Files): boolean {
  return (
    metaBytes === files.metaBytes &&
    block.indexBytes === files.indexBytes &&
    String(block.segmentBytes) === String(files.segmentBytes)
  )
}

function hasCode(thrown: unknown, code: string): boolean {
  return thrown instanceof Error && 'code' in thrown && thrown.code === code
}

/** Adds an object to the files of its block. Ignores keys other than `‹ULID›/‹path›`. */
function addFile(filesByUlid: Map<string, Files>, key: string, sizeBytes: number): void {
  const ulid = key.slice(0, ulidLength)
  if (key[ulidLength] !== '/' || !isUlid(ulid)) return

  const files = filesByUlid.getOrInsertComputed(ulid, () => ({
    metaBytes: noDescription,
    indexBytes: 0,
    segmentBytes: [],
    marks: new Set(),
    bytes: 0,
  }))

  const path = key.slice(ulidLength + 1)
  files.bytes += sizeBytes
  if (path === 'meta.json') files.metaBytes = sizeBytes
  else if (path === 'index') files.indexBytes = sizeBytes
  else if (path.endsWith('-mark.json')) files.marks.add(path)
  else if (/^chunks\/\d+$/.test(path)) {
    const segmentNumber = Number(path.slice('chunks/'.length))
    files.segmentBytes[segmentNumber - 1] = sizeBytes
  }
}
