// Creates records for remote write that replace those of a lost log, from the samples in this node's replica of the shard. Each contains the samples of one second,
// which its offset identifies, so that any node can continue from there. These offsets are before those of the log that has replaced the lost one.
import type { LogRecord } from '../../cluster/ports.ts'
import { offsetsPerLog } from '../../protocols/bus/cluster-table.ts'
import { WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import { labelBytes } from '../../src/model/label-bytes.ts'
import { labelsKey } from '../../src/model/labels.ts'
import { publisherEpochs } from '../storage-shard/shared/publishers.ts'
import type { Base } from '../remote-write/announced.ts'
import type { SeriesColumns } from '../storage-shard/shared/operations.ts'

/** The number of offsets at the end of a log's range that represent seconds: no log has enough records to reach them. */
const seconds = 2 ** 30
/** 2020. Older samples are in the first second. */
const firstSecond = 1_577_836_800
/** The time range of a shard's samples that is read at a time. */
const spanMs = 60_000
/** Publisher of these records: no node has this number. */
const writer = 2 ** 20 * publisherEpochs

export type StoredRecordsDependencies = Readonly<{
  /** The time range of the samples after a record. */
  since: (offset: number) => Promise<Readonly<{ fromMs: number; toMs: number }>>
  samples: (startMs: number, endMs: number) => Promise<readonly SeriesColumns[]>
  /** Which series the refs stood for when the log before `begin` was lost: records that writers have spooled still use these refs. */
  base: (begin: number) => Base | null
  /** Older samples are dropped, as in a log. */
  ageMsMax: number
}>

const secondsBefore = (begin: number): number => Math.floor(begin / offsetsPerLog) * offsetsPerLog - seconds
const secondOf = (timeMs: number): number => Math.max(0, Math.floor(timeMs / 1000) - firstSecond)

/** The samples from the record `from` of a lost log on, until now. `begin`: of the log that has taken its place. `life`: grows with each call. */
export async function* storedRecords(
  { since, samples, base, ageMsMax }: StoredRecordsDependencies,
  from: number,
  begin: number,
  life: number,
): AsyncGenerator<LogRecord, void, undefined> {
  const offsets = secondsBefore(begin)
  const { fromMs, toMs } = await since(from - 1)
  const firstMs = from > offsets ? (from - offsets + firstSecond) * 1000 : Math.floor(Math.max(fromMs, toMs - ageMsMax) / 1000) * 1000
  const publisher = writer + life
  const refs = new Map<string, number>()
  const builder = new WriteBatchBuilder()
  let sequence = 0
  const record = (timeMs: number, offset = offsets + secondOf(timeMs)): LogRecord => ({
    offset,
    publisher,
    // odd numbers are for repetitions of the record before
    sequence: (sequence += 2),
    bytes: builder.encode(timeMs),
  })
  for (let startMs = firstMs; startMs <= toMs; startMs += spanMs) {
    const found = await samples(startMs, Math.min(toMs, startMs + spanMs - 1))
    const next = new Uint32Array(found.length)
    for (let atMs = startMs; atMs < startMs + spanMs; atMs += 1000) {
      found.forEach((series, i) => (next[i] = add(builder, refs, series, next[i]!, atMs + 1000)))
      if (!builder.empty) yield record(atMs)
    }
  }
  for (const ref of refs.values()) builder.release(ref)
  yield record(toMs, begin - 1)
  // these records contain the series that the refs of other writers stand for; the reader has passed their offset, and does not send their samples
  for (const { publisher: other, sequence: until, records } of base(begin)?.publishers ?? [])
    for (const [i, bytes] of records.entries())
      yield { offset: begin - 1, publisher: other, sequence: until - 1 + (i + 1) / records.length, bytes }
}

/** Adds the samples of a series before `endMs`, from the one with that number on. @returns number of the next one. */
function add(
  builder: WriteBatchBuilder,
  refs: Map<string, number>,
  { labels, times, values, histograms }: SeriesColumns,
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
    if (histogram === null) builder.add(ref, times[at]!, values[at]!)
    else builder.addHistogram({ ref, timeMs: times[at]!, startTimeMs: 0, histogram })
  }
  return at
}
