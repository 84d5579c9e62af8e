// Rescues the samples of a diverged replica before it is replaced (shard-replicas.ts). The replica has applied records that the shard's
// current log lacks, so their samples are read from it and appended to that log, from which all replicas get them.
//
// The storage does not know which record a sample came from, only the oldest timestamp among the samples that arrived after an offset. So
// all samples from that timestamp on are appended, including those that the other replicas already have. Duplicates have no effect.
// Samples that the hive has deleted in the meantime are left out.
import { PromhiveError } from '../../../src/base/errors.ts'
import type { Appender, HistogramSample, SeriesHandle } from '../../../src/model/appender.ts'
import { labelsKey } from '../../../src/model/labels.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import { operations, type SeriesColumns, type SeriesHolders } from '../../../src/storage/shared/operations.ts'
import type { StorageWorkers } from '../../../src/storage/main/workers.ts'
import { retryMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../../src/model/ids.ts'
import { readLedgers } from '../../../src/storage/shared/ledger.ts'
import { seriesTest, type DeletedTimes } from '../../../src/history/deletions.ts'

export type HandOverDependencies = Readonly<{ workers: StorageWorkers; holders: SeriesHolders; appender: Appender; clock: Clock }>

/** The length of the time range that one request reads. It limits memory, because a request reads all series of the shard. */
const spanMs = 60_000
const samplesPerBatch = 5_000
const everything = [{ name: '__name__', kind: '=~' as const, value: '.*' }]

/** The number of appended samples, and the time range that was read. */
export type HandedOver = Readonly<{ samples: number; fromMs: number; toMs: number }>

/**
 * Appends the samples that this node's replica received after `offset`, the last offset up to which it agrees with the current log.
 * Resolves when all are durable. Retries failed appends, and stops early once `isWanted` returns false.
 */
export async function handOver(
  { workers, holders, appender, clock }: HandOverDependencies,
  shard: ShardId,
  offset: Offset,
  isWanted: () => boolean,
): Promise<HandedOver> {
  const span = await workers.requestOwner(shard, operations.since, { shard, offset })
  const own = await workers.requestAbout([shard], operations.status, { withLedger: true })
  const applied = new Set(own.flatMap(({ ledger = [] }) => ledger.map(({ request }) => request?.id)))
  const missed = (await readLedgers(holders)).flatMap(({ matchers, startMs, request }) =>
    request === undefined || applied.has(request.id) ? [] : [{ matches: seriesTest({ matchers }), startMs, endMs: request.endMs }],
  )
  const deleted: DeletedTimes = (labels) => missed.filter(({ matches }) => matches(labels))
  const handles = new Map<string, SeriesHandle>()
  let samples = 0
  const write = async (series: readonly SeriesColumns[]): Promise<void> => {
    for (let tries = 0; isWanted(); tries++) {
      try {
        await append(appender, handles, series, deleted, clock.nowMs() - span.fromMs + spanMs)
        return
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        await clock.sleep(retryMs)
      }
    }
  }
  try {
    for (let startMs = span.fromMs; startMs <= span.toMs && isWanted(); startMs += spanMs) {
      const range = { matchers: everything, startMs, endMs: startMs + spanMs - 1, samplesMax: Infinity }
      const responses = (await workers.requestAbout([shard], operations.samples, range)).flat()
      for (let from = 0; from < responses.length;) {
        let to = from
        let count = 0
        while (to < responses.length && count < samplesPerBatch) count += responses[to++]!.times.length
        await write(responses.slice(from, to))
        samples += count
        from = to
      }
    }
  } finally {
    for (const handle of handles.values()) appender.release(handle)
  }
  return { samples, ...span }
}

/**
 * Appends the samples of these series as one batch.
 * @param known the handles of the series opened so far, by their labels. New ones are added, and the caller releases them.
 * @param lateMs how late the samples may be without being rejected as too old.
 */
async function append(
  appender: Appender,
  known: Map<string, SeriesHandle>,
  series: readonly SeriesColumns[],
  deleted: DeletedTimes,
  lateMs: number,
): Promise<void> {
  const length = series.reduce(
    (sum, { times, histograms }) => sum + times.length - (histograms?.filter((one) => one !== null).length ?? 0),
    0,
  )
  const handles = new Uint32Array(length)
  const values = new Float64Array(length)
  const times = new Float64Array(length)
  const startTimes = series.some((one) => one.startTimes !== undefined) ? new Float64Array(length) : null
  const histograms: HistogramSample[] = []
  let at = 0
  for (const one of series) {
    const key = labelsKey(one.labels)
    let handle = known.get(key)
    if (handle === undefined) known.set(key, (handle = appender.open(one.labels)))
    const ranges = deleted(one.labels)
    for (let i = 0; i < one.times.length; i++) {
      const histogram = one.histograms?.[i] ?? null
      const timeMs = one.times[i]!
      if (includes(ranges, timeMs)) continue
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

function includes(ranges: ReturnType<DeletedTimes>, timeMs: number): boolean {
  for (const { startMs, endMs } of ranges) if (startMs <= timeMs && timeMs <= endMs) return true
  return false
}
