// Applies the choice between the servers of an HA pair (src/ingest/ha-pairs/series-rule.ts) to a record. The log has
// the samples of both servers.
// A publisher is the writer of a record, and a ref is the number by which it refers to a series that it has announced.
// A replica here is a server of a pair. A verdict says whether the shard stores a sample, drops it, or checks it first.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { growTo } from '../../core/base/grow-column.ts'
import { origin } from '../../core/model/senders/sample-origin.ts'
import { isStale, isStaleAt } from '../../core/model/staleness.ts'
import { judgeWithElection } from './series-rule.ts'
import { judgeOlderSample } from './older-elected-rule.ts'
import { judgeSteadySample } from './steady-samples.ts'
import { verdict, type PairRows } from './series-state.ts'
import { HistogramOrder } from '../../../protocols/bus/histogram-order.ts'

export interface PublisherRefs {
  /** Ref → series + 1; 0 = not announced. */
  refs: Uint32Array
  /** Ref → the replica that sends the series; 0 for none. Missing until a ref has one. */
  replicas?: Uint32Array | undefined
}

/**
 * Records which server of a pair sends a ref's series. Must be called for every announced ref, because a reused ref may
 * still have an earlier replica.
 * @param replica 0 for none.
 */
export function setReplica(publisher: PublisherRefs, ref: number, replica: number): void {
  if (ref >= (publisher.replicas?.length ?? 0)) {
    if (replica === 0) return
    publisher.replicas = growTo(publisher.replicas ?? new Uint32Array(0), publisher.refs.length)
  }
  publisher.replicas![ref] = replica
}

/** The replica that has sent an entry of a record; 0 for none. */
export function replicaOfEntry(
  { refs, length, histograms }: WriteBatch,
  publisher: PublisherRefs,
  entry: number,
): number {
  return publisher.replicas?.[entry < length ? refs[entry]! : histograms[entry - length]!.ref] ?? 0
}

/** Reused for all samples. */
const sample = { series: 0, replica: 0, timeMs: 0, isElected: false, isMarker: false }

/**
 * The verdict on each entry of a record: its floats, then its histograms. Null if all are `store`, and none is a
 * standby's.
 */
export function judgeRecord(
  batch: WriteBatch,
  { refs: known, replicas }: PublisherRefs,
  /** The state of each series, which the verdicts update. */
  choice: PairRows,
): Uint8Array | null {
  if (replicas === undefined) return null
  const { refs, times, bits, length, histograms, origins } = batch
  let verdicts: Uint8Array | null = null
  const judge = (entry: number, ref: number, timeMs: number, isMarker: boolean): void => {
    const replica = replicas[ref] ?? 0
    const series = (known[ref] ?? 0) - 1
    const role = origins?.[entry] ?? origin.plain
    if (replica === 0 || series < 0 || role === origin.synthetic) return

    sample.series = series
    sample.replica = replica
    sample.timeMs = timeMs
    sample.isElected = role === origin.elected || role === origin.olderElected
    sample.isMarker = isMarker
    // The other origins are those of records from older releases, which are judged by their own rules.
    const isCurrent = role === origin.elected || role === origin.standby
    const result = isCurrent
      ? (judgeSteadySample(choice, sample) ?? judgeWithElection(choice, sample))
      : judgeOlderSample(choice, sample, role)
    if (result !== verdict.store || role === origin.standby || role === origin.olderStandby)
      (verdicts ??= new Uint8Array(length + histograms.length))[entry] = result
  }
  const judgeHistogram = (index: number): void => {
    const { ref, timeMs, histogram } = histograms[index]!
    judge(length + index, ref, timeMs, isStale(histogram.sum))
  }
  // Each series' floats and histograms must be judged in the order of their times, but are listed separately.
  const order = histograms.length === 0 ? null : new HistogramOrder(histograms, (index) => histograms[index]!.ref)
  for (let i = 0; i < length; i++) {
    if (!replicas[refs[i]!]) continue
    order?.before(refs[i]!, times[i]!, judgeHistogram)
    judge(i, refs[i]!, times[i]!, isStaleAt(bits, i))
  }
  order?.rest(judgeHistogram)
  return verdicts
}
