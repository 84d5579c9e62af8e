// The parts of a write batch (one record of a shard's log) besides float samples. Each is a list in msgpack, because
// they are too rare to need columns.
import { messageOf } from '../../src/core/base/errors.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'
import type { ShardLimits } from '../../src/core/model/series-limits.ts'
import { msgpackCodec } from '../msgpack.ts'
import { corrupt } from './batch-columns.ts'
import {
  decodeOriginRun,
  encodeOriginRun,
  olderBacklogMs,
  type OriginRun,
  type StoredOriginRun,
} from './older-origins.ts'

export type BatchHistogram = Readonly<{ ref: number; timeMs: number; startTimeMs: number; histogram: Histogram }>
export type BatchExemplar = Readonly<{
  ref: number
  labels: readonly string[]
  value: number
  timeMs: number
  hasTime: boolean
}>
/** Samples of matching series within [startMs, endMs] are deleted. */
export type BatchDeletion = Readonly<{
  matchers: readonly Matcher[]
  startMs: number
  endMs: number
  /** The keys of the foreign blocks that live nodes knew at the time of deletion. Releases before 0.3 ignore them. */
  imports?: readonly string[]
  /**
   * The deletion also applies to the foreign blocks that a node had before this time. Releases before 0.4 ignore this
   * and the fields below.
   */
  arrivedBeforeMs?: number
  request?: DeletionRequest
  /** If set, a shard skips the deletion if its ledger (its list of applied deletions) already covers the request. */
  isRepeat?: boolean
  /** Applies all requests in the shard's ledger again, within these times. `known` has the ids of those to skip. */
  reapplies?: Readonly<{ startMs: number; endMs: number; known: readonly string[] }>
}>
/**
 * A user's request to delete samples, in the form that ledgers, backups and the bucket keep. `endMs` is capped, so that
 * samples that come later are not deleted.
 */
export type DeletionRequest = Readonly<{
  id: string
  startMs: number
  endMs: number
  /** Whether it also applies to the blocks that other servers have uploaded to the bucket. */
  ofAllServers: boolean
  /** The external labels of the server that received the request; missing if that server had no bucket. */
  owner?: readonly string[] | undefined
  /** The address of the bucket that it was made for; '' if there was none. Missing before release 0.8. */
  bucket?: string | undefined
  /** Set if the request came with a backup or a joining node, so that its owner may be another server. */
  isInherited?: boolean | undefined
}>
/**
 * The limits for the series that a record announces. `exempt` has a bit for each announcement, lowest first. A series
 * whose bit is set is never refused.
 */
export type BatchLimits = ShardLimits & Readonly<{ exempt: Uint8Array }>

/**
 * A decoded batch. The columns and the buckets of histograms are not copies. They are views of the record, or of the
 * `BatchColumns` that the record was decoded into; these are overwritten when the next record is decoded.
 */
export type WriteBatch = Readonly<{
  /** When the record was written. */
  appendedMs: number
  /**
   * How far samples may be behind the newest one; 0 to reject late ones. Part of the record, so that every reader
   * decides equally.
   */
  outOfOrderWindowMs: number
  /** The number of float samples. */
  length: number
  refs: Uint32Array
  values: Float64Array
  /** The same memory as `values`: a staleness marker is recognised by its bits. */
  bits: Uint32Array
  times: Float64Array
  /** Null if no sample has a start time. */
  startTimes: Float64Array | null
  /** The encoded labels of new refs; announcements.ts reads them. */
  announcements: Uint8Array
  /** Null: all announced series are admitted. */
  limits: BatchLimits | null
  /**
   * The origin of each float, then of each histogram. An origin is the kind of a sample's sender
   * (src/core/model/senders/sample-origin.ts). Null if all samples have the default, `origin.plain`.
   */
  origins: Uint8Array | null
  /** The age at `appendedMs` up to which received samples are accepted if they are in order for their series. */
  backlogMs: number
  /** The refs that the writer will not use until it announces them again. */
  released: Uint32Array
  histograms: readonly BatchHistogram[]
  exemplars: readonly BatchExemplar[]
  deletions: readonly BatchDeletion[]
  /** Writes all stale series to separate blocks and removes them from the head. */
  cutStaleSeries: boolean
}>

/** The ref of the exemplar that carries limits and origins. No series has it. */
const carrierRef = -1
const noBytes = new Uint8Array(0)
const codec = msgpackCodec()

export function packList(items: readonly unknown[]): Uint8Array {
  return items.length === 0 ? noBytes : codec.pack(items)
}

export function unpackList<T>(bytes: Uint8Array): readonly T[] {
  if (bytes.length === 0) return []
  let items: unknown
  try {
    items = codec.unpack(bytes)
  } catch (thrown) {
    throw corrupt(`a section cannot be unpacked: ${messageOf(thrown)}`)
  }
  if (!Array.isArray(items)) throw corrupt('a section is not a list')
  return items as T[]
}

/**
 * Limits, origins and the age of backlogs are stored as a last exemplar that belongs to no series. Older releases
 * ignore what they do not know of it, and so can still replay the log. A new section would make them skip the whole
 * record.
 */
export function packExemplars(
  exemplars: readonly BatchExemplar[],
  limits: BatchLimits | null,
  origins: readonly OriginRun[],
  backlogMs: number,
): Uint8Array {
  if (limits === null && origins.length === 0) return packList(exemplars)
  const carrier = {
    ref: carrierRef,
    labels: [],
    value: 0,
    timeMs: 0,
    hasTime: false,
    limits,
    ...(origins.length > 0 && { origins: origins.map(encodeOriginRun) }),
    ...(origins.length > 0 && backlogMs !== olderBacklogMs && { backlogMs }),
  }
  return packList([...exemplars, carrier])
}

type StoredExemplar = BatchExemplar & {
  limits?: BatchLimits | null
  origins?: readonly StoredOriginRun[]
  backlogMs?: number
}

export function unpackExemplars(
  bytes: Uint8Array,
  floatCount: number,
  histogramCount: number,
): Pick<WriteBatch, 'exemplars' | 'limits' | 'origins' | 'backlogMs'> {
  const items = unpackList<StoredExemplar>(bytes)
  const last = items.at(-1)
  if (last?.ref !== carrierRef) return { exemplars: items, limits: null, origins: null, backlogMs: olderBacklogMs }
  const origins =
    last.origins === undefined ? null : originColumn(last.origins.map(decodeOriginRun), floatCount, histogramCount)
  const { limits = null, backlogMs = olderBacklogMs } = last
  return { exemplars: items.slice(0, -1), limits, origins, backlogMs }
}

/** Expands the runs into one origin for each sample: first those of the floats, then those of the histograms. */
function originColumn(runs: readonly OriginRun[], floatCount: number, histogramCount: number): Uint8Array {
  const column = new Uint8Array(floatCount + histogramCount)
  runs.forEach(([floatFrom, histogramFrom, origin], i) => {
    const [floatTo, histogramTo] = runs[i + 1] ?? [floatCount, histogramCount]
    column.fill(origin, floatFrom, floatTo)
    column.fill(origin, floatCount + histogramFrom, floatCount + histogramTo)
  })
  return column
}
