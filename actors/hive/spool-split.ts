// Copies a writer's spooled records to the children of their shards. A record that was made before a split has series of both parent and
// child, and the parent ignores the child's. The child gets no newer record until all are copied, because its replicas would then drop the
// older ones as duplicates. After a restart, the records are copied again, and replicas drop those that they already have.
import { modulusOfRecord } from '../../protocols/bus/write-batch.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { Serial } from '../../src/base/serial.ts'
import type { ShardId } from '../../src/model/ids.ts'
import { firstModulusOf } from '../../protocols/bus/shard-numbers.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { retryMs } from '../membership/timers.ts'
import type { HintedRecord } from '../storage-shard/shared/operations.ts'
import type { Spool } from './spool.ts'

export type SpoolSplitDependencies = Readonly<{
  spool: Pick<Spool, 'unapplied' | 'keepCopy' | 'show'>
  /** Stores the labels that the child's records depend on. */
  saveSeries: (parent: ShardId, child: ShardId) => Promise<void>
  clock: Clock
  logger: Logger
}>

export class SpoolSplit {
  readonly #deps: SpoolSplitDependencies
  /** Runs one copy at a time, because a child must have its parent's records before they are copied to its own children. */
  readonly #copies = new Serial()
  readonly #pending = new Map<ShardId, Promise<void>>()
  #isDiskFull = false

  constructor(deps: SpoolSplitDependencies) {
    this.#deps = deps
  }

  isPending(child: ShardId): boolean {
    return this.#pending.has(child)
  }

  /** Waits until a shard has all records of its parent. Resolves with false if that must wait for disk space. */
  async whenCopied(child: ShardId): Promise<boolean> {
    while (this.#pending.has(child) && !this.#isDiskFull) await Promise.race([this.#pending.get(child), this.#deps.clock.sleep(retryMs)])
    return !this.#pending.has(child)
  }

  /** Copies the parent's unapplied spooled records, and then `later`: its unacked records that are not in its spool. Never rejects. */
  copy(parent: ShardId, child: ShardId, later: readonly HintedRecord[]): Promise<void> {
    const copied = this.#copies
      .run(() => this.#copy(parent, child, later))
      .catch((thrown: unknown) =>
        this.#deps.logger.error({ parent, child, err: messageOf(thrown) }, 'Cannot read spooled records for a new shard'),
      ) // prettier-ignore
      .then(() => void this.#pending.delete(child))
    this.#pending.set(child, copied)
    return copied
  }

  async #copy(parent: ShardId, child: ShardId, later: readonly HintedRecord[]): Promise<void> {
    const { spool, saveSeries, clock } = this.#deps
    let copies = 0
    const keep = async (record: HintedRecord): Promise<void> => {
      if (modulusOfRecord(record.bytes) >= firstModulusOf(child)) return
      if (copies++ === 0) await saveSeries(parent, child)
      while ((this.#isDiskFull = (await spool.keepCopy(child, record)).kind !== 'ok')) await clock.sleep(retryMs)
    }
    for await (const record of spool.unapplied(parent, 0)) await keep(record)
    for (const record of later) await keep(record)
    if (copies > 0) void spool.show(child)
  }
}
