// Rescues the samples of a diverged replica before it is replaced (replica-work.ts). The replica has applied records
// that the shard's current log lacks, so their samples are read from the replica and appended to the current log, from
// which all replicas get them.
//
// The storage does not know which record a sample came from, only the oldest timestamp among the samples that arrived
// after an offset. So all samples from that timestamp on are appended, including those that the other replicas already
// have. Duplicates have no effect. The deletions in the missing records are appended first, and samples that the hive
// has deleted in the meantime are left out. Passing the samples on as a block, like a repair, would be simpler, but
// remote write reads only the log and would miss them.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Appender, HistogramSample, SeriesHandle } from '../../core/model/appender.ts'
import { labelsKey } from '../../core/model/labels.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { operations, type SeriesColumns, type SeriesHolders } from '../../storage/shards/shared/operations.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { retryMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import { implies, readLedgers, reapplying, requestsOf } from '../../storage/shards/shared/ledger.ts'
import { seriesTest, type DeletedTimes } from '../../storage/bucket/deletions.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import { overlaps } from '../../storage/shards/shared/losses.ts'
import { descendsFrom, sparingLaterSamples } from './lost-deletions.ts'
import type { LedgerEntry } from '../../storage/shards/shared/manifest-file.ts'
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'
import type { TimeSpan } from '../../../protocols/bus/repair-messages.ts'

export type HandOverDependencies = Readonly<{
  workers: StorageWorkers
  /** Reads the hive's in-sync replicas, whereas `workers` reads this node's diverged one. */
  holders: SeriesHolders
  appender: LogAppender
  clock: Clock
  logger: Logger
}>

/**
 * The length of the time range that one request reads. Limits memory, because a request reads all series of the shard.
 */
const readRangeMs = 60_000
const samplesPerBatch = 5_000
const everything = [{ name: '__name__', kind: '=~' as const, value: '.*' }]

/** The number of appended samples, and the time range that was read. */
export type HandedOver = Readonly<{ samples: number; fromMs: number; toMs: number }>

/**
 * Appends the samples that this node's replica received after `offset`, the last offset up to which it agrees with the
 * current log. Resolves when all are durable. Retries failed appends, and stops early once `isWanted` returns false.
 */
export async function handOver(
  deps: HandOverDependencies,
  shard: ShardId,
  offset: Offset,
  isWanted: () => boolean,
): Promise<HandedOver> {
  const { workers, holders, appender, clock } = deps
  // The time range of the samples that arrived after the offset
  const span = await workers.requestOwner(shard, operations.since, { shard, offset })

  // A ledger lists the deletions that a replica has applied. An entry's `request` is the user's request behind it
  const ownLedger = (await workers.requestAbout([shard], operations.status, { withLedger: true })).flatMap(
    ({ ledger = [] }) => ledger,
  )
  // Deletions go to this shard, and to the shards that have split from it since
  const isTargetShard = descendsFrom(shard, workers)

  // Repeat the deletions that the current log lacks, shortened so that they spare samples that were written later
  for (const entry of ownLedger)
    if (entry.offset > offset && entry.request !== undefined)
      await appender.appendDeletion(await sparingLaterSamples(entry, { shard, offset }, deps), isTargetShard)

  // The series that were opened in the appender, by the key of their labels
  const handles = new Map<string, SeriesHandle>()
  let samples = 0
  try {
    for (let startMs = span.fromMs; startMs <= span.toMs && isWanted(); startMs += readRangeMs) {
      const times = { startMs, endMs: startMs + readRangeMs - 1 }
      const query = { matchers: everything, ...times, samplesMax: Infinity, isInternal: true }
      const series = (await workers.requestAbout([shard], operations.samples, query)).flat()
      if (series.length === 0) continue

      const { missed, guard } = deletionsIn(times, ownLedger, await readLedgers(holders))
      for (const batch of batchesOf(series)) {
        await retryWhile(isWanted, clock, () => {
          // Allow samples as old as the oldest of this hand-over, with a margin
          const lateMs = clock.nowMs() - span.fromMs + readRangeMs
          return Promise.all([
            append(appender, handles, batch.series, missed, lateMs),
            appender.appendDeletion(guard, isTargetShard),
          ])
        })
        samples += batch.samples
      }
    }
  } finally {
    for (const handle of handles.values()) appender.release(handle)
  }
  return { samples, ...span }
}

/** What keeps a hand-over from bringing deleted samples back. */
type Deletions = Readonly<{
  /** The times of a series that the hive has deleted, but this replica has not. Their samples are left out. */
  missed: DeletedTimes
  /**
   * Is appended after the samples, and makes the shard repeat the deletions in their time range that were not known
   * here. Otherwise the samples would survive a deletion that reaches the log just after the ledgers were read.
   */
  guard: BatchDeletion
}>

function deletionsIn(
  times: TimeSpan,
  ownLedger: readonly LedgerEntry[],
  hiveLedger: readonly LedgerEntry[],
): Deletions {
  // The deletion requests that affect these times, whether this replica or the hive has applied them
  const known = requestsOf([...ownLedger, ...hiveLedger].filter((entry) => overlaps(entry, times)))
  // The offset Infinity marks an entry whose record was lost with a log. It does not count as applied
  const appliedHere = requestsOf(ownLedger.filter((entry) => entry.offset < Infinity))
  const missed = known.filter((request) => !appliedHere.some((applied) => implies(applied, request)))

  return {
    missed: (labels) => missed.filter((request) => seriesTest(request)(labels)),
    guard: reapplying({ ...times, known: known.map(({ id }) => id) }),
  }
}

/** Repeats an attempt until it succeeds or is no longer wanted. */
async function retryWhile(isWanted: () => boolean, clock: Clock, attempt: () => Promise<unknown>): Promise<void> {
  while (isWanted()) {
    try {
      await attempt()
      return
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      await clock.sleep(retryMs)
    }
  }
}

/** Divides series into batches of about `samplesPerBatch` samples. */
function* batchesOf(all: readonly SeriesColumns[]): Generator<{ series: SeriesColumns[]; samples: number }> {
  for (let from = 0; from < all.length;) {
    let to = from
    let samples = 0
    while (to < all.length && samples < samplesPerBatch) samples += all[to++]!.times.length
    yield { series: all.slice(from, to), samples }
    from = to
  }
}

/**
 * Appends the samples of these series as one batch.
 * @param opened the handles of the series opened so far, by their labels. New ones are added, and the caller releases
 * them.
 * @param lateMs how late the samples may be without being rejected as too old.
 */
async function append(
  appender: Appender,
  opened: Map<string, SeriesHandle>,
  series: readonly SeriesColumns[],
  deleted: DeletedTimes,
  lateMs: number,
): Promise<void> {
  const floatCountMax = series.reduce(
    (sum, { times, histograms }) => sum + times.length - (histograms?.filter((one) => one !== null).length ?? 0),
    0,
  )
  const handles = new Uint32Array(floatCountMax)
  const values = new Float64Array(floatCountMax)
  const times = new Float64Array(floatCountMax)
  const startTimes = series.some((one) => one.startTimes !== undefined) ? new Float64Array(floatCountMax) : null
  const histograms: HistogramSample[] = []

  let at = 0
  for (const one of series) {
    const key = labelsKey(one.labels)
    let handle = opened.get(key)
    if (handle === undefined) {
      handle = appender.open(one.labels)
      opened.set(key, handle)
    }

    const deletedRanges = deleted(one.labels)
    for (let i = 0; i < one.times.length; i++) {
      const histogram = one.histograms?.[i] ?? null
      const timeMs = one.times[i]!
      if (includes(deletedRanges, timeMs)) continue
      const startTimeMs = one.startTimes?.[i] ?? 0
      if (histogram !== null) histograms.push({ handle, timeMs, histogram, startTimeMs })
      else {
        if (startTimes !== null) startTimes[at] = startTimeMs
        handles[at] = handle
        times[at] = timeMs
        values[at++] = one.values[i]!
      }
    }
  }

  // `timeMs` is unused, because `times` has the time of each sample
  await appender.append({ length: at, handles, values, times, timeMs: 0, startTimes, histograms, lateMs })
}

function includes(deletedRanges: ReturnType<DeletedTimes>, timeMs: number): boolean {
  for (const { startMs, endMs } of deletedRanges) if (startMs <= timeMs && timeMs <= endMs) return true
  return false
}
