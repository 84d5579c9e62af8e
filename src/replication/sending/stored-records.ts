// When NATS loses a shard's log, remote write may not have sent all of it. The replicas still have the samples, so this
// file rebuilds records from them, one for each second that has samples.
//
// Remote write stores its position as an offset, so a rebuilt record needs an offset that means the same on every node.
// Each successive log of a shard begins in its own range of `offsetsPerLog` offsets, far beyond the end of the lost
// log. A rebuilt record gets an offset just below the range of the replacement log, and this offset encodes the
// record's second:
//
//   lost log │ unused │ reserved: one offset for each second since 2020 │ range of the replacement log
import { offsetsPerLog } from '../../../protocols/bus/cluster-table.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'
import { labelBytes } from '../../model/label-bytes.ts'
import { labelsKey } from '../../model/labels.ts'
import { publisherEpochs } from '../../storage/shared/publishers.ts'
import type { SendableRecord } from '../../remote-write/log-merge.ts'
import type { SeriesColumns } from '../../storage/shared/operations.ts'
import type { Offset } from '../../model/ids.ts'

/** The number of offsets before the range of a replacement log that are reserved to encode seconds. */
const reservedOffsets = 2 ** 30
/**
 * The second that the first reserved offset encodes: the start of 2020, in Unix time. Older samples count as this
 * second.
 */
const firstSecond = 1_577_836_800
/** Samples are read from the storage in time ranges of this length. */
const spanMs = 60_000
/** The publisher id of rebuilt records, before an epoch is added. It has a node number that no real node has. */
const rebuildingPublisher = 2 ** 20 * publisherEpochs

export type StoredRecordsDependencies = Readonly<{
  /** The time range of the samples that the replica received after the record at this offset. */
  since: (offset: Offset) => Promise<Readonly<{ fromMs: number; toMs: number }>>
  samples: (startMs: number, endMs: number) => Promise<readonly SeriesColumns[]>
  /**
   * The announcements from before the log that starts at `begin`. Records in that log, such as spooled ones, may still
   * use their refs.
   */
  base: (begin: Offset) => Base | null
  /**
   * Samples that are more than this much older than the newest one are not sent. The backlog in a log has the same
   * limit.
   */
  ageMsMax: number
}>

/** The first of the reserved offsets just below the range of the log that starts at `begin`. */
const firstReservedOffset = (begin: Offset): number =>
  Math.floor(begin / offsetsPerLog) * offsetsPerLog - reservedOffsets
const secondOf = (timeMs: number): number => Math.max(0, Math.floor(timeMs / 1000) - firstSecond)

/**
 * The time that an offset encodes, or Infinity. In a very long log, a real record's offset may be mistaken for a time.
 * More samples are then sent, and none are lost.
 */
function timeOf(offset: Offset): number {
  const second = (offset % offsetsPerLog) - (offsetsPerLog - reservedOffsets)
  return second < 0 ? Infinity : (second + firstSecond) * 1000
}

/**
 * Yields rebuilt records with the samples that a lost log had at offset `from` and later.
 * @param begin the first offset of the replacement log.
 * @param epoch part of the records' publisher id. It must increase with each call, so that the reader drops the
 * refs of earlier calls.
 */
export async function* storedRecords(
  { since, samples, base, ageMsMax }: StoredRecordsDependencies,
  from: number,
  begin: Offset,
  epoch: number,
): AsyncGenerator<SendableRecord, void, undefined> {
  const firstOffset = firstReservedOffset(begin)
  const { fromMs, toMs } = await since(from - 1)
  // If `from` is one of the offsets that this call yields, resume at its second. `from` may also encode a second of an
  // earlier rebuild. In that case the log that followed is lost too, and may have had samples from before that second,
  // so start at the earlier of the two times.
  const isResuming = from > firstOffset
  const oldestMs = isResuming ? timeOf(from) : Math.min(timeOf(from), fromMs)
  const firstMs = Math.floor(Math.max(oldestMs, toMs - ageMsMax) / 1000) * 1000

  const publisher = rebuildingPublisher + epoch
  const refs = new Map<string, number>()
  const builder = new WriteBatchBuilder()
  let sequence = 0
  const record = (timeMs: number, offset = firstOffset + secondOf(timeMs)): SendableRecord => ({
    offset,
    publisher,
    sequence: ++sequence,
    bytes: builder.encode(timeMs),
    isRebuilt: true,
  })

  for (let startMs = firstMs; startMs <= toMs; startMs += spanMs) {
    const found = await samples(startMs, Math.min(toMs, startMs + spanMs - 1))
    // For each series, the index of its next sample
    const next = new Uint32Array(found.length)
    for (let atMs = startMs; atMs < startMs + spanMs; atMs += 1000) {
      for (let i = 0; i < found.length; i++) next[i] = addSamples(builder, refs, found[i]!, next[i]!, atMs + 1000)
      if (!builder.empty) yield record(atMs)
    }
  }

  // A last record without samples frees the refs, and moves the reader to the start of the new log
  for (const ref of refs.values()) builder.release(ref)
  yield record(toMs, begin - 1)

  // Repeat the announcements of the real writers, because records in the new log use their refs. These records have the
  // same offset as the record yielded above, which the reader has already passed, so the reader takes their refs but
  // sends no samples from them. The reader drops a record unless its sequence exceeds the previous one, so the
  // sequences are fractions that rise to the writer's last one.
  for (const { publisher: other, sequence: until, records } of base(begin)?.publishers ?? [])
    for (const [i, bytes] of records.entries())
      yield { offset: begin - 1, publisher: other, sequence: until - 1 + (i + 1) / records.length, bytes }
}

/**
 * Adds a series' samples from index `from` up to the time `endMs`, exclusive.
 * @returns the index of the next sample.
 */
function addSamples(
  builder: WriteBatchBuilder,
  refs: Map<string, number>,
  { labels, times, values, histograms, startTimes }: SeriesColumns,
  from: number,
  endMs: number,
): number {
  let at = from
  if (at >= times.length || times[at]! >= endMs) return at

  const key = labelsKey(labels)
  let ref = refs.get(key)
  if (ref === undefined) {
    refs.set(key, (ref = refs.size))
    builder.announce(ref, labelBytes(labels))
  }

  for (; at < times.length && times[at]! < endMs; at++) {
    const histogram = histograms?.[at] ?? null
    const startTimeMs = startTimes?.[at] ?? 0
    if (histogram !== null) builder.addHistogram({ ref, timeMs: times[at]!, startTimeMs, histogram })
    else {
      builder.add(ref, times[at]!, values[at]!)
      builder.startedAt(startTimeMs)
    }
  }
  return at
}
