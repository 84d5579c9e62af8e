// Tells whether the leader of a shard applies this node's records more slowly than they arrive.
import { absentPeerMs } from '../../../actors/membership/timers.ts'
import type { Offset } from '../../core/model/ids.ts'

/** Well above the time that a change of the leader takes. */
export const lagMsMax = absentPeerMs
/** Only one record in this time is tracked. */
const resolutionMs = 500
/** Limits the memory while no replica acks. Later records are tracked once these have been acked. */
const trackedMax = 1_000

/** All times are monotonic. */
export class AckLag {
  /** Some of the records that NATS has accepted and no replica has acked, oldest first. */
  #unacked: Readonly<{ offset: Offset; acceptedMs: number }>[] = []
  #ackedTo: Offset = 0
  /** When the last ack came for a record that had waited longer than `lagMsMax`. */
  #lastLateAckMs = -Infinity

  noteAccepted(offset: Offset, nowMs: number): void {
    const isDue = nowMs - (this.#unacked.at(-1)?.acceptedMs ?? -Infinity) >= resolutionMs
    // The ack may overtake the response of NATS
    if (isDue && offset > this.#ackedTo && this.#unacked.length < trackedMax)
      this.#unacked.push({ offset, acceptedMs: nowMs })
  }

  noteAck(offset: Offset, nowMs: number): void {
    this.#ackedTo = offset
    if (this.#isOverdue(nowMs)) this.#lastLateAckMs = nowMs
    while (this.#unacked.length > 0 && this.#unacked[0]!.offset <= offset) this.#unacked.shift()
  }

  /**
   * Whether acks do arrive, but too late. Without any acks, the replicas are down rather than overloaded, and the log
   * keeps the records for them.
   */
  isLagging(nowMs: number): boolean {
    return this.#isOverdue(nowMs) && nowMs - this.#lastLateAckMs < lagMsMax
  }

  #isOverdue(nowMs: number): boolean {
    return nowMs - (this.#unacked[0]?.acceptedMs ?? nowMs) > lagMsMax
  }
}
