// The sequences that a publisher's records have in a shard's log. A shard drops a record as a duplicate unless its
// sequence is above the publisher's last one. The appender's sequence n is doubled, to leave room for related records:
//
//   2n           the record itself
//   2n + 1       its spooled copy
//   fractions    announcements that are repeated just before either of them
//
// A publisher is one run of a node, and numbers its records. A record is spooled, on its writer's disk, if NATS does
// not accept it. An announcement gives the labels of the series that later records name by refs. The type
// `HintedRecord` is simply a record with publisher and sequence.
import { isRepeatable } from '../../../protocols/bus/write-batch.ts'
import type { HintedRecord, RecordId } from '../../storage/shards/shared/operations.ts'

export const logSequenceOf = (appenderSequence: number): number => appenderSequence * 2
export const appenderSequenceOf = (logSequence: number): number => Math.floor(logSequence / 2)

/**
 * The record to spool after attempts to send `record` have failed. Such an attempt may still reach the log, but so late
 * that shards reject its samples as out of order. Shards accept late samples from a spool, so the copy gets its own
 * sequence and is not dropped as a duplicate. Applying a sample twice is harmless. Applying a deletion twice is not, so
 * records with deletions keep their sequence.
 */
export function spooledCopyOf(record: HintedRecord): HintedRecord {
  const { publisher, sequence, bytes } = record
  return isRepeatable(bytes) ? { publisher, sequence: sequence + 1, bytes } : record
}

/**
 * Gives announcements sequences just below that of a record. They are then applied if the record is new to the replica,
 * and dropped with the record otherwise.
 */
export function numberedBefore(
  { publisher, sequence }: RecordId,
  announcements: readonly Uint8Array[],
): HintedRecord[] {
  return announcements.map((bytes, i) => ({
    publisher,
    sequence: sequence - 1 + (i + 1) / (announcements.length + 1),
    bytes,
  }))
}

/**
 * For hint-sender.ts, which reads `record` after `known` in the spool. If the publisher wrote records in between, which
 * went straight to NATS, returns the id of the last of them; otherwise null.
 */
export function skippedBefore(record: RecordId, known: RecordId | undefined): RecordId | null {
  const { publisher } = record
  const sequence = logSequenceOf(appenderSequenceOf(record.sequence) - 1)
  const knownSequence = known?.publisher === publisher ? known.sequence : 0
  return sequence > knownSequence ? { publisher, sequence } : null
}
