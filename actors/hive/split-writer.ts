// Makes this node's writer follow the splits of shards. A split takes effect at a marker in the parent's log. A later record in that log
// reaches only the parent, which ignores the child's series in it. So when the table lists a child, the writer sends all unacked records of
// the parent to the child too.
//
// An ack names the modulus of its replica. While that is larger than the writer's, the ack does not cover all series of the record, and is
// held back. So are acks while the parent's spool is copied to a child. A writer thus never discards a record that the child lacks, however
// late it learns of the split.
import { firstShardsOf, logOf } from '../../protocols/bus/cluster-table.ts'
import type { ShardId } from '../../src/model/ids.ts'
import { modulusOf, parentOf } from '../../protocols/bus/shard-numbers.ts'
import type { Membership } from '../membership/membership.ts'
import type { LogAppender } from '../storage-shard/main/appender.ts'
import type { HiveLog } from './hive-log.ts'
import type { OnApplied } from './record-acks.ts'

export type SplitWriterDependencies = Readonly<{
  membership: Pick<Membership, 'table'>
  appender: Pick<LogAppender, 'shards' | 'split' | 'applied'>
  hiveLog: Pick<HiveLog, 'use' | 'split' | 'applied'>
}>

export class SplitWriter {
  readonly #deps: SplitWriterDependencies
  /** By shard: the number of its children that have yet to get its spooled records. */
  readonly #copying: number[] = []
  #held: Parameters<OnApplied>[] = []

  constructor(deps: SplitWriterDependencies) {
    this.#deps = deps
    // Earlier processes may have spooled records before any of the splits.
    for (let child = firstShardsOf(deps.membership.table); child < deps.appender.shards; child++) this.#passOn(child, 0)
    this.followTable()
  }

  /** Must be called whenever the table changes. */
  followTable(): void {
    const { membership, appender, hiveLog } = this.#deps
    while (appender.shards < membership.table.rows.length) {
      const child = appender.shards
      hiveLog.use(child, logOf(membership.table.rows[child]!))
      this.#passOn(child, appender.split())
    }
    this.#release()
  }

  #passOn(child: ShardId, beforeSequence: number): void {
    const parent = parentOf(child)
    const copied = this.#deps.hiveLog.split(parent, child, beforeSequence)
    if (copied === null) return
    this.#copying[parent] = (this.#copying[parent] ?? 0) + 1
    void copied.then(() => {
      this.#copying[parent]!--
      this.#release()
    })
  }

  readonly onAck: OnApplied = (...ack) => {
    const { appender, hiveLog } = this.#deps
    const [shard, offset, refusals, isPartial, modulus] = ack
    const isKnown = shard < appender.shards && modulus <= modulusOf(shard, appender.shards)
    if (!isKnown || this.#copying[shard]! > 0) return void this.#held.push(ack)
    hiveLog.applied(shard, offset)
    appender.applied(shard, offset, refusals, isPartial)
  }

  #release(): void {
    for (const ack of this.#held.splice(0)) this.onAck(...ack)
  }
}
