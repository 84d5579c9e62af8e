// When a shard (the parent) splits, copies its records in this node's spool, where they wait for NATS, to the spool of
// the new shard (the child). A record from before the split has series of both shards, but the parent's replicas now
// ignore those of the child, so the record must go to both logs.
//
// New records for the child must wait until the copy is complete: replicas drop a record as a duplicate if they have
// applied a later record from the same writer. For the same reason, it is harmless that a restart copies the records
// again.
//
// Shard `s` has the series with `hash % modulus === s`, and a split doubles the modulus. A record carries the modulus
// with which it was made.
import { modulusOfRecord } from '../../../protocols/bus/write-batch.ts'
import { messageOf } from '../../core/base/errors.ts'
import { isInaccessible } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { Serial } from '../../core/base/serial.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { firstModulusOf, parentOf } from '../../../protocols/bus/shard-numbers.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import { retryMs } from '../../../actors/membership/timers.ts'
import type { IdentifiedRecord } from '../../storage/shards/shared/operations.ts'
import type { Spool } from '../spooling/spool.ts'

export type SpoolSplitDependencies = Readonly<{
  spool: Pick<Spool, 'unapplied' | 'appendCopy' | 'show'>
  /** Stores for the child the labels of the series that the copied records name only by refs (spooled-series.ts). */
  saveSeries: (parent: ShardId, child: ShardId) => Promise<void>
  clock: Clock
  logger: Logger
}>

export class SpoolSplit {
  readonly #deps: SpoolSplitDependencies
  /**
   * Runs one copy at a time, because a child must have its parent's records before they are copied to its own children.
   */
  readonly #copyQueue = new Serial()
  /** By child: the copy that is queued or running. */
  readonly #pendingCopies = new Map<ShardId, Promise<void>>()
  #isWaitingForDisk = false

  constructor(deps: SpoolSplitDependencies) {
    this.#deps = deps
  }

  /** Whether the copy to this child is queued or running. */
  isPending(child: ShardId): boolean {
    return this.#pendingCopies.has(child)
  }

  /** Whether a copy to any child of this shard is queued or running. */
  isCopyingFrom(parent: ShardId): boolean {
    return this.#pendingCopies.size > 0 && this.#pendingCopies.keys().some((child) => parentOf(child) === parent)
  }

  /**
   * Waits until the copy to this child has ended, and resolves with true. Gives up with false while copying waits for
   * the disk.
   */
  async whenCopied(child: ShardId): Promise<boolean> {
    while (this.#pendingCopies.has(child) && !this.#isWaitingForDisk)
      await within(this.#deps.clock, retryMs, this.#pendingCopies.get(child)!)
    return !this.#pendingCopies.has(child)
  }

  /**
   * Copies the parent's unapplied spooled records, and then its unacked records that are only in memory. Never rejects.
   */
  copy(parent: ShardId, child: ShardId, inMemoryRecords: readonly IdentifiedRecord[]): Promise<void> {
    const copied = this.#copyQueue
      .run(() => this.#copy(parent, child, inMemoryRecords))
      .catch((thrown: unknown) =>
        this.#deps.logger.error(
          { parent, child, err: messageOf(thrown) },
          'Cannot copy spooled records to a new shard',
        ),
      )
      .then(() => void this.#pendingCopies.delete(child))
    this.#pendingCopies.set(child, copied)
    return copied
  }

  async #copy(parent: ShardId, child: ShardId, inMemoryRecords: readonly IdentifiedRecord[]): Promise<void> {
    const { spool, saveSeries, clock } = this.#deps
    let hasCopied = false

    const copyRecord = async (record: IdentifiedRecord): Promise<void> => {
      // A record that was made after the split has none of the child's series
      const isAfterSplit = modulusOfRecord(record.bytes) >= firstModulusOf(child)
      if (isAfterSplit) return

      if (!hasCopied) await saveSeries(parent, child)
      hasCopied = true

      // Retry until the spool has room
      for (;;) {
        const { kind } = await spool.appendCopy(child, record)
        this.#isWaitingForDisk = kind !== 'ok'
        if (!this.#isWaitingForDisk) return
        await clock.sleep(retryMs)
      }
    }

    for await (const record of this.#spooledRecords(parent)) await copyRecord(record)
    for (const record of inMemoryRecords) await copyRecord(record)
    // Sends the copies to the child's replicas directly, so that queries see them
    if (hasCopied) void spool.show(child)
  }

  /**
   * Yields the parent's unapplied records. If a file cannot be opened for now, it waits and tries again, because the
   * records are removed after the copy, and would be lost to the child. If a file is damaged, it ends early.
   */
  async *#spooledRecords(parent: ShardId): AsyncGenerator<IdentifiedRecord> {
    const { spool, clock, logger } = this.#deps
    let lastOffset = 0
    for (;;) {
      try {
        for await (const record of spool.unapplied(parent, lastOffset)) {
          lastOffset = record.offset
          yield record
        }
        break
      } catch (thrown) {
        const mayRecover = isInaccessible(thrown)
        const isAlreadyLogged = mayRecover && this.#isWaitingForDisk
        if (!isAlreadyLogged)
          logger.error({ parent, err: messageOf(thrown) }, 'Cannot read spooled records for a new shard')
        if (!mayRecover) break

        this.#isWaitingForDisk = true
        await clock.sleep(retryMs)
      }
    }
    this.#isWaitingForDisk = false
  }
}
