// Finds the labels of the series that the appender has open. A single server keeps them only in its shards, because a
// second copy would take a large part of the memory of each series. So the shard is asked for those that it has
// applied, and the records that are not durable yet have the others.
import { readAnnouncements } from '../../../../protocols/bus/announcements.ts'
import { decodeWriteBatch } from '../../../../protocols/bus/write-batch.ts'
import { inSlices } from '../../../core/base/slices.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { AckTracker } from './ack-tracker.ts'
import type { ShardOutbox } from './shard-outbox.ts'

/** Returns records that announce the refs of this publisher that a shard knows. */
export type AppliedAnnouncements = (shard: number) => Promise<readonly Uint8Array[]>
/** `labels` are canonical label bytes, which are valid only during the call. */
export type OnLabels = (ref: number, labels: Uint8Array) => void

const ackPollMs = 20
const recordBytesMax = 256 << 10

/** Calls `onLabels` for a shard's open refs, and for some that were open. The last call for a ref holds. */
export async function readOpenLabels(
  outbox: ShardOutbox,
  { acks, clock, applied }: Readonly<{ acks: AckTracker; clock: Clock; applied: AppliedAnnouncements }>,
  onLabels: OnLabels,
): Promise<void> {
  const { shard, inFlight, queue, builder, openSeries } = outbox
  const unsent: Uint8Array[] = [...(inFlight === null ? [] : [inFlight]), ...queue]
    // A record that has just become durable may have been transferred to its worker
    .filter(({ bytes }) => bytes.length > 0)
    .map(({ bytes }) => decodeWriteBatch(bytes).announcements.slice())
  unsent.push(builder.announced())

  let records: readonly Uint8Array[]
  if (openSeries === null) {
    const lastSequence = outbox.sequence
    do await clock.sleep(ackPollMs)
    while (acks.unacked(shard).some(({ sequence }) => sequence <= lastSequence))
    records = await applied(shard)
  } else {
    const steps = openSeries.recordsBefore(Infinity, recordBytesMax, clock.nowMs())
    records = await inSlices(steps, clock)
  }

  const read = (announcements: Uint8Array): void =>
    readAnnouncements(announcements, (ref, bytes, from, to) => onLabels(ref, bytes.subarray(from, to)))
  for (const record of records) {
    read(decodeWriteBatch(record).announcements)
    await clock.sleep(0)
  }
  unsent.forEach(read)
}
