// Makes the reads of a single server wait for writes that were acknowledged before their shard had applied them, which
// happens when its ack is overdue (ack-tracker.ts). A hive has its own mechanism (reading/unapplied-records.ts).
//
// A request usually reaches a worker after all durable records, but not while a shard catches up with its log, as after
// a change of the number of workers: records are then sent only as fast as the worker applies them.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Offset, ShardId } from '../../../core/model/ids.ts'

type Offsets = Map<ShardId, Offset>
/** `awaited` has the records that were overdue when the read began. Later ones cannot prolong its wait. */
type WaitingRead = Readonly<{ awaited: Offsets; end: (failure: PromhiveError | null) => void }>

export class OverdueRecords {
  /** By shard, the newest record that has been acknowledged to its writers, and has yet to be applied. */
  readonly #newest: Offsets = new Map()
  readonly #applied: Offsets = new Map()
  readonly #reads = new Set<WaitingRead>()

  get isEmpty(): boolean {
    return this.#newest.size === 0
  }

  add(shard: ShardId, offset: Offset): void {
    // The ack never comes if a worker has ended just after it saved the record in a snapshot
    if (offset <= (this.#applied.get(shard) ?? 0)) return
    this.#newest.set(shard, Math.max(offset, this.#newest.get(shard) ?? offset))
  }

  /** Notes that a shard has applied its records up to this offset. */
  noteApplied(shard: ShardId, offset: Offset): void {
    this.#applied.set(shard, offset)
    removeIfApplied(this.#newest, shard, offset)
    for (const { awaited, end } of this.#reads) {
      removeIfApplied(awaited, shard, offset)
      if (awaited.size === 0) end(null)
    }
  }

  /** Resolves when the records that are overdue now are applied. Rejects with QUERY_CANCELED if the signal aborts. */
  wait(signal: Cancellation | undefined): Promise<void> {
    if (this.isEmpty) return Promise.resolve()

    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const end = (failure: PromhiveError | null): void => {
      this.#reads.delete(read)
      signal?.removeEventListener('abort', cancel)
      if (failure === null) resolve()
      else reject(failure)
    }
    const cancel = (): void => end(new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation'))
    const read = { awaited: new Map(this.#newest), end }

    this.#reads.add(read)
    if (signal?.aborted === true) cancel()
    else signal?.addEventListener('abort', cancel, { once: true })
    return promise
  }

  failWaitingReads(failure: PromhiveError): void {
    for (const { end } of this.#reads) end(failure)
  }
}

function removeIfApplied(offsets: Offsets, shard: ShardId, appliedOffset: Offset): void {
  if (appliedOffset >= (offsets.get(shard) ?? Infinity)) offsets.delete(shard)
}
