// Handles the message with which a storage worker acknowledges the records that it has applied (workers.ts).
import type { FromWorker } from '../shared/worker-protocol.ts'
import { noteApplied } from './held-shard.ts'
import type { OverdueRecords } from './overdue-records.ts'
import type { Running } from './running-worker.ts'
import type { WorkerLoad } from './worker-load.ts'
import type { WorkersOptions } from './workers-options.ts'

/** `offsets` has the shard, the offset and the writer (publisher) of each record. */
const numbersPerRecord = 3
/** Reported for a shard that has been dropped meanwhile. */
const unsplitModulus = 1

/** Notes the progress of the worker and its shards, and passes the ack of each record to `onApplied`. */
export function handleAcks(
  running: Running,
  { offsets, refusals, areStored, recordBytes, applyingMs = 0 }: Extract<FromWorker, { kind: 'applied' }>,
  { load, overdue }: Readonly<{ load: WorkerLoad; overdue: OverdueRecords }>,
  options: Pick<WorkersOptions, 'replay' | 'onApplied'>,
): void {
  load.noteApplying(applyingMs)
  // `recordBytes` is set if the worker has finished a message with records, which is the oldest one
  if (recordBytes !== undefined) {
    const endLoadTask = running.endLoadTasks.shift()
    endLoadTask?.()
  }
  running.outbox.backlog.applied(recordBytes ?? 0)

  const { replay } = options
  for (let i = 0; i < offsets.length; i += numbersPerRecord) {
    const shard = offsets[i]!
    const offset = offsets[i + 1]!
    const publisher = offsets[i + 2]!

    const held = running.shards.get(shard)
    if (held !== undefined) {
      // A record with late or dropped samples ends the run of records whose samples were all stored in order
      const isAllStored = areStored?.[i / numbersPerRecord] === true
      held.allStoredFrom = isAllStored ? Math.min(held.allStoredFrom, offset) : Infinity
    }
    noteApplied(held, offset)
    overdue.noteApplied(shard, offset)

    if (replay.done < replay.total) replay.done++
    options.onApplied(shard, offset, refusals?.get(i) ?? null, publisher, held?.modulus ?? unsplitModulus)
  }
}
