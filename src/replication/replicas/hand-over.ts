// Rescues the samples of a diverged replica before it is replaced (replica-work.ts). The replica has applied records
// that the shard's current log lacks, so their samples are read from the replica and appended to the current log, from
// which all replicas get them.
//
// The storage does not know which record a sample came from, only the oldest timestamp among the samples that arrived
// after an offset. So all samples from that timestamp on are appended, including those that the other replicas already
// have. Duplicates have no effect. The deletions in the missing records are appended first, and samples that the hive
// has deleted in the meantime are left out. Passing the samples on as a block, like a repair, would be simpler, but
// remote write reads only the log and would miss them.
import { PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Appender, HistogramSample, SeriesHandle } from '../../model/appender.ts'
import { labelsKey } from '../../model/labels.ts'
import type { Clock } from '../../ports/clock.ts'
import { operations, type SeriesColumns, type SeriesHolders } from '../../storage/shared/operations.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { retryMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../model/ids.ts'
import { implies, readLedgers, reapplying, requestsOf } from '../../storage/shared/ledger.ts'
import { seriesTest, type DeletedTimes } from '../../history/deletions.ts'
import type { LogAppender } from '../../storage/main/appender.ts'
import { overlaps } from '../../storage/shared/losses.ts'
import { descendsFrom, sparingLaterSamples } from './lost-deletions.ts'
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
  { workers, holders, appender, clock, logger }: HandOverDependencies,
  shard: ShardId,
  offset: Offset,
  isWanted: () => boolean,
): Promise<HandedOver> {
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
      await appender.appendDeletion(
        await sparingLaterSamples(entry, { shard, offset }, { holders, logger }),
        isTargetShard,
      )

  // The deletions that this replica's samples already reflect. The ledger marks an entry whose record was lost with a
  // log by the offset Infinity, and such an entry does not count
  const applied = requestsOf(ownLedger.filter((entry) => entry.offset < Infinity))
  const handles = new Map<string, SeriesHandle>()
  let samples = 0

  /** Appends series, without the samples of deletions that the hive's `ledger` has and this replica has missed. */
  const write = async (
    series: readonly SeriesColumns[],
    times: TimeSpan,
    ledger: readonly BatchDeletion[],
  ): Promise<void> => {
    const requests = requestsOf([...ownLedger, ...ledger].filter((entry) => overlaps(entry, times)))
    const missed = requests.filter((request) => !applied.some((one) => implies(one, request)))
    const deleted: DeletedTimes = (labels) => missed.filter((request) => seriesTest(request)(labels))
    // A deletion may reach the log after the ledger was read, and before these samples, which would survive it. So a
    // guard entry follows the samples: it makes the shard repeat all deletions in this range, except the `known` ones
    const guard = reapplying({ ...times, known: requests.map(({ id }) => id) })

    while (isWanted()) {
      try {
        // Allow samples as old as the start of the range, with a margin
        const lateMs = clock.nowMs() - span.fromMs + readRangeMs
        await Promise.all([
          append(appender, handles, series, deleted, lateMs),
          appender.appendDeletion(guard, isTargetShard),
        ])
        return
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        await clock.sleep(retryMs)
      }
    }
  }

  try {
    for (let startMs = span.fromMs; startMs <= span.toMs && isWanted(); startMs += readRangeMs) {
      const times = { startMs, endMs: startMs + readRangeMs - 1 }
      const range = { matchers: everything, ...times, samplesMax: Infinity }
      const responses = (await workers.requestAbout([shard], operations.samples, range)).flat()
      const ledger = responses.length === 0 ? [] : await readLedgers(holders)
      for (const batch of batchesOf(responses)) {
        await write(batch.series, times, ledger)
        samples += batch.samples
      }
    }
  } finally {
    for (const handle of handles.values()) appender.release(handle)
  }
  return { samples, ...span }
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

  await appender.append({ length: at, handles, values, times, timeMs: 0, startTimes, histograms, lateMs })
}

function includes(deletedRanges: ReturnType<DeletedTimes>, timeMs: number): boolean {
  for (const { startMs, endMs } of deletedRanges) if (startMs <= timeMs && timeMs <= endMs) return true
  return false
}
