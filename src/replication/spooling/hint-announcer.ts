// Announces this node's series to a replica that is behind the log, so that it can apply hints. Such a replica may lack
// the records that announced these series, and would drop their samples for a whole outage.
//
// The replica must then build a second head with all of them. That is worth it only if the log will not deliver the
// missing records soon. A replica that is merely busy would fall further behind, and so cause more hints.
import { takeOverMs } from '../../../actors/membership/timers.ts'
import type { AppendOutcome } from '../../../cluster/ports.ts'
import type { HintRequest, SpooledId } from '../../../protocols/bus/peer-message.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import type { ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { IdentifiedRecord, RecordId } from '../../storage/shards/shared/operations.ts'
import { missingRecordsRequest } from '../peers/questions.ts'
import { numberedBefore } from '../writing/log-sequences.ts'
import { RepeatedAnnouncements } from '../writing/repeated-announcements.ts'

type Dependencies = Readonly<{
  shard: ShardId
  /** Builds the records that announce the series that were open before a record. */
  build: (before: RecordId) => Promise<Uint8Array[]>
  /** Sends a request to the replica's node. Resolves with the shards that it refuses. */
  request: (request: HintRequest) => Promise<readonly ShardId[]>
  /** Whether records can still reach the replica through NATS. */
  isLogDelivering: () => boolean
  clock: Clock
}>

/** How long a replica may lack a record of a working log. After that, it is taken to be stuck, and not just busy. */
const catchUpMsMax = 2 * takeOverMs
/** The offset of a record that is in no log. */
const noOffset = 0

export class HintAnnouncer {
  readonly #deps: Dependencies
  readonly #announcements: RepeatedAnnouncements
  /** The monotonic time at which the replica was first found to be behind. */
  readonly #behindSinceMs: number
  /** The last announcement that the replica has accepted. It must still have that one to accept the next. */
  #lastAccepted: SpooledId | null = null

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#behindSinceMs = deps.clock.monotonicMs()
    this.#announcements = new RepeatedAnnouncements({ ...deps, append: (record) => this.#send(record) })
  }

  /**
   * Resolves with true once the replica knows the series of a spooled record, and with false if its hints must wait.
   * Throws if the node does not respond. The next call then continues where this one has failed.
   * @param previous the record before `record`, which went through the log.
   */
  async prepare(previous: SpooledId, record: RecordId): Promise<boolean> {
    const { request, isLogDelivering, clock } = this.#deps
    const lackingShards = await request(missingRecordsRequest([previous]))
    if (lackingShards.length === 0) return true

    const mayCatchUp = isLogDelivering() && clock.monotonicMs() - this.#behindSinceMs < catchUpMsMax
    if (mayCatchUp) return false

    // The replica counts as having `previous` once it has any higher sequence, which must not happen before it has all
    // announcements. So they get lower ones, and an empty record with a higher one follows.
    const failure = await this.#announcements.sendBefore(record, previous)
    if (failure !== null) return false
    const [end] = numberedBefore(record, [new WriteBatchBuilder().encode(clock.nowMs())])
    return (await this.#send(end!)).kind === 'ok'
  }

  async #send(record: IdentifiedRecord): Promise<AppendOutcome> {
    const { shard, request } = this.#deps
    const after = this.#lastAccepted === null ? [] : [this.#lastAccepted]
    const refusedShards = await request({ kind: 'early', records: [{ shard, record }], after })
    if (refusedShards.length === 0) {
      this.#lastAccepted = { shard, publisher: record.publisher, sequence: record.sequence }
      return { kind: 'ok', offset: noOffset }
    }

    this.#lastAccepted = null
    this.#announcements.startOver()
    return { kind: 'unavailable', why: 'the node has no replica, or has lost the earlier announcements' }
  }
}
