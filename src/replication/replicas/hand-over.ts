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
import { unpackPart } from '../../storage/shards/shared/packed-samples.ts'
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
const allSeries = [{ name: '__name__', kind: '=~' as const, value: '.*' }]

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
  const statuses = await workers.requestAbout([shard], operations.status, { withLedger: true })
  const localLedger = statuses.flatMap(({ ledger = [] }) => ledger)
  // Deletions go to this shard, and to the shards that have split from it since
  const isTargetShard = descendsFrom(shard, workers)

  // Repeat the deletions that the current log lacks, shortened so that they spare samples that were written later
  for (const entry of localLedger) {
    if (entry.offset <= offset || entry.request === undefined) continue
    const deletion = await sparingLaterSamples(entry, { shard, offset }, deps)
    await appender.appendDeletion(deletion, isTargetShard)
  }

  // The series that were opened in the appender, by the key of their labels
  const handles = new Map<string, SeriesHandle>()
  let samples = 0
  try {
    for (let startMs = span.fromMs; startMs <= span.toMs && isWanted(); startMs += readRangeMs) {
      const times = { startMs, endMs: startMs + readRangeMs - 1 }
      const query = { matchers: allSeries, ...times, samplesMax: Infinity, isInternal: true }
      const parts = (await workers.requestAbout([shard], operations.packedSamples, query)).flat()
      if (parts.length === 0) continue

      const { missed, guard } = deletionsIn(times, localLedger, await readLedgers(holders))
      for (const batch of batchesOf(parts)) {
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
   * A record that is appended after the samples. It makes the shard repeat those of its deletions in their time range
   * that this node did not know. Otherwise the samples would survive a deletion that reaches the log just after the
   * ledgers were read.
   */
  guard: BatchDeletion
}>

function deletionsIn(
  times: TimeSpan,
  localLedger: readonly LedgerEntry[],
  hiveLedger: readonly LedgerEntry[],
): Deletions {
  // The deletion requests that affect these times, whether this replica or the hive has applied them
  const knownRequests = requestsOf([...localLedger, ...hiveLedger].filter((entry) => overlaps(entry, times)))
  // The offset Infinity marks an entry whose record was lost with a log. It does not count as applied
  const appliedLocally = requestsOf(localLedger.filter((entry) => entry.offset < Infinity))
  const missed = knownRequests.filter((request) => !appliedLocally.some((applied) => implies(applied, request)))

  return {
    missed: (labels) => missed.filter((request) => seriesTest(request)(labels)),
    guard: reapplying({ ...times, known: knownRequests.map(({ id }) => id) }),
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

type Batch = { series: SeriesColumns[]; samples: number }

/** Divides packed series into batches of about `samplesPerBatch` samples. */
function* batchesOf(parts: readonly Uint8Array[]): Generator<Batch> {
  let batch: Batch = { series: [], samples: 0 }
  for (const columns of parts.values().flatMap(unpackPart)) {
    batch.series.push(columns)
    batch.samples += columns.times.length
    if (batch.samples < samplesPerBatch) continue
    yield batch
    batch = { series: [], samples: 0 }
  }
  if (batch.series.length > 0) yield batch
}

/**
 * Appends the samples of these series as one batch.
 * @param handlesByKey the handles of the series opened so far. New ones are added, and the caller releases them.
 * @param lateMs how late the samples may be without being rejected as too old.
 */
async function append(
  appender: Appender,
  handlesByKey: Map<string, SeriesHandle>,
  series: readonly SeriesColumns[],
  deleted: DeletedTimes,
  lateMs: number,
): Promise<void> {
  const floatCountMax = series.reduce((sum, columns) => sum + countFloats(columns), 0)
  const handles = new Uint32Array(floatCountMax)
  const values = new Float64Array(floatCountMax)
  const times = new Float64Array(floatCountMax)
  const hasStartTimes = series.some((columns) => columns.startTimes !== undefined)
  const startTimes = hasStartTimes ? new Float64Array(floatCountMax) : null
  const histograms: HistogramSample[] = []

  let floatCount = 0
  for (const columns of series) {
    const key = labelsKey(columns.labels)
    const handle = handlesByKey.getOrInsertComputed(key, () => appender.open(columns.labels))

    const deletedRanges = deleted(columns.labels)
    for (let i = 0; i < columns.times.length; i++) {
      const histogram = columns.histograms?.[i] ?? null
      const timeMs = columns.times[i]!
      if (isInRanges(deletedRanges, timeMs)) continue
      const startTimeMs = columns.startTimes?.[i] ?? 0
      if (histogram !== null) histograms.push({ handle, timeMs, histogram, startTimeMs })
      else {
        if (startTimes !== null) startTimes[floatCount] = startTimeMs
        handles[floatCount] = handle
        times[floatCount] = timeMs
        values[floatCount] = columns.values[i]!
        floatCount++
      }
    }
  }

  // `timeMs` is unused, because `times` has the time of each sample
  await appender.append({ length: floatCount, handles, values, times, timeMs: 0, startTimes, histograms, lateMs })
}

function countFloats({ times, histograms }: SeriesColumns): number {
  const histogramCount = histograms?.filter((histogram) => histogram !== null).length ?? 0
  return times.length - histogramCount
}

function isInRanges(deletedRanges: ReturnType<DeletedTimes>, timeMs: number): boolean {
  for (const { startMs, endMs } of deletedRanges) if (startMs <= timeMs && timeMs <= endMs) return true
  return false
}
