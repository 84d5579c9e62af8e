// When NATS loses a shard's log, remote write may not have sent all of it. The replicas still have the samples, so this
// file rebuilds records from them, one for each second that has samples.
//
// Remote write stores its position as an offset, so a rebuilt record needs an offset that means the same on every node.
// Each successive log of a shard begins in its own range of `offsetsPerLog` offsets, far beyond the end of the lost
// log. A rebuilt record gets an offset just below the range of the replacement log, and this offset encodes the
// record's second:
//
//   lost log │ unused │ reserved: one offset for each second since 2020 │ range of the replacement log
//
// A record names its series by numbers (refs). Its publisher, the run of a node that wrote it, first announces the
// labels of each ref.
import { offsetsPerLog } from '../../../protocols/bus/cluster-table.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'
import { takeSlices, type SliceClock } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelBytes } from '../../core/model/label-bytes.ts'
import { labelsKey } from '../../core/model/labels.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import type { SendableRecord } from '../../storage/remote-write/log-merge.ts'
import type { SeriesColumns } from '../../storage/shards/shared/operations.ts'
import type { Offset } from '../../core/model/ids.ts'

/** The number of offsets before the range of a replacement log that are reserved to encode seconds. */
const reservedOffsets = 2 ** 30
/**
 * The second that the first reserved offset encodes: the start of 2020, in Unix time. Older samples count as this
 * second.
 */
const firstSecond = 1_577_836_800
/** Samples are read from the storage in time ranges of this length. */
const spanMs = 60_000
const seriesPerStep = 1024
/** No real node has this number. */
const rebuildingNode = 2 ** 20
/** The publisher id of rebuilt records, before an epoch is added. */
const rebuildingPublisher = rebuildingNode * publisherEpochs

export type StoredRecordsDependencies = Readonly<{
  /** The time range of the samples that the replica received after the record at this offset. */
  since: (offset: Offset) => Promise<Readonly<{ fromMs: number; toMs: number }>>
  samples: (startMs: number, endMs: number) => Promise<readonly SeriesColumns[]>
  /**
   * The announcements from before the log that starts at `logStart`. Records in that log, such as spooled ones, may
   * still use their refs.
   */
  base: (logStart: Offset) => Base | null
  /**
   * Samples that are more than this much older than the newest one are not sent. The backlog in a log has the same
   * limit.
   */
  ageMsMax: number
  clock: SliceClock
}>

/** The first of the reserved offsets just below the range of the log that starts at `logStart`. */
const firstReservedOffset = (logStart: Offset): number =>
  Math.floor(logStart / offsetsPerLog) * offsetsPerLog - reservedOffsets

/** The number of seconds since `firstSecond`. */
const encodedSecond = (timeMs: number): number => Math.max(0, Math.floor(timeMs / 1000) - firstSecond)

/**
 * The time that an offset encodes, or Infinity. In a very long log, a real record's offset may be mistaken for a time.
 * More samples are then sent, and none are lost.
 */
function encodedTimeMs(offset: Offset): number {
  const offsetInRange = offset % offsetsPerLog
  const firstReservedInRange = offsetsPerLog - reservedOffsets
  const second = offsetInRange - firstReservedInRange
  return second < 0 ? Infinity : (second + firstSecond) * 1000
}

/**
 * Yields rebuilt records with the samples that a lost log had at offset `from` and later.
 * @param logStart the first offset of the replacement log.
 * @param epoch part of the records' publisher id. It must increase with each call, so that the reader drops the
 * refs of earlier calls.
 */
export async function* storedRecords(
  { since, samples, base, ageMsMax, clock }: StoredRecordsDependencies,
  from: Offset,
  logStart: Offset,
  epoch: number,
): AsyncGenerator<SendableRecord, void, undefined> {
  const firstOffset = firstReservedOffset(logStart)
  const { fromMs, toMs } = await since(from - 1)
  const oldestMs = Math.max(oldestUnsentMs(from, logStart, fromMs), toMs - ageMsMax)
  const firstMs = Math.floor(oldestMs / 1000) * 1000

  const publisher = rebuildingPublisher + epoch
  // The ref of each announced series, by the key of its labels
  const refs = new Map<string, number>()
  const builder = new WriteBatchBuilder()
  let sequence = 0
  const finishRecord = (timeMs: number, offset = firstOffset + encodedSecond(timeMs)): SendableRecord => {
    sequence++
    return { offset, publisher, sequence, bytes: builder.encode(timeMs), isRebuilt: true }
  }

  for (let startMs = firstMs; startMs <= toMs; startMs += spanMs) {
    const series = await samples(startMs, Math.min(toMs, startMs + spanMs - 1))
    // For each series, the index of its next sample
    const nextIndexes = new Uint32Array(series.length)
    const addSamplesUntil = function* (endMs: number): Steps {
      for (let i = 0; i < series.length; i++) {
        nextIndexes[i] = addSamples(builder, refs, series[i]!, nextIndexes[i]!, endMs)
        if ((i + 1) % seriesPerStep === 0) yield
      }
    }
    for (let secondStartMs = startMs; secondStartMs < startMs + spanMs; secondStartMs += 1000) {
      await takeSlices(addSamplesUntil(secondStartMs + 1000), clock)
      if (!builder.empty) yield finishRecord(secondStartMs)
    }
  }

  // A last record without samples frees the refs, and moves the reader to the start of the new log
  for (const ref of refs.values()) builder.release(ref)
  yield finishRecord(toMs, logStart - 1)

  yield* repeatedAnnouncements(base(logStart), logStart - 1)
}

/**
 * The time from which samples must be rebuilt for a reader at offset `from`.
 * @param oldestReceivedMs the time of the oldest sample that the replica has received from that offset on.
 */
function oldestUnsentMs(from: Offset, logStart: Offset, oldestReceivedMs: number): number {
  const isWithinThisRebuild = from > firstReservedOffset(logStart)
  if (isWithinThisRebuild) return encodedTimeMs(from)

  // Usually `from` is the offset of a real record, and encodes no time. If it is from an earlier rebuild, the log that
  // followed is lost too, and may have had samples from before the encoded second.
  return Math.min(encodedTimeMs(from), oldestReceivedMs)
}

/**
 * Repeats the announcements of the real writers, because records in the new log use their refs.
 * @param offset one that the reader has already passed, so that it takes the refs but sends no samples.
 */
function* repeatedAnnouncements(base: Base | null, offset: Offset): Generator<SendableRecord, void, undefined> {
  for (const { publisher, sequence: lastSequence, records } of base?.publishers ?? [])
    for (const [i, bytes] of records.entries()) {
      // The reader drops a record unless its sequence exceeds the previous one. So these rise in fractions to the
      // writer's last sequence, and stay below that of its next real record.
      const sequence = lastSequence - 1 + (i + 1) / records.length
      yield { offset, publisher, sequence, bytes }
    }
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
  let index = from
  if (index >= times.length || times[index]! >= endMs) return index

  const key = labelsKey(labels)
  let ref = refs.get(key)
  if (ref === undefined) {
    ref = refs.size
    refs.set(key, ref)
    builder.announce(ref, labelBytes(labels))
  }

  for (; index < times.length && times[index]! < endMs; index++) {
    const histogram = histograms?.[index] ?? null
    const startTimeMs = startTimes?.[index] ?? 0
    if (histogram !== null) builder.addHistogram({ ref, timeMs: times[index]!, startTimeMs, histogram })
    else {
      builder.add(ref, times[index]!, values[index]!)
      builder.startedAt(startTimeMs)
    }
  }
  return index
}
