// Tells all nodes when this node appends to a shard's log after a pause. The readers of an idle log get no heartbeats
// from NATS (feed.ts), so they would not notice for long that their JetStream consumer has died. An announcement shows
// them that they lack a record. Appends are announced until the readers would notice a dead consumer by themselves.
//
// A message lists pairs of shard and offset, such as "0,17 3,250".
import type { Offset, ShardId } from '../../src/core/model/ids.ts'
import type { NatsLink } from './link.ts'
import { idleConsumerSilenceMsMax, writerIdleMs } from './timers.ts'

/** Appends are collected for this long, and then announced in one message. */
const collectMs = 500

export class ResumedLogs {
  /** Stops receiving announcements. */
  readonly stop: () => void
  readonly #link: NatsLink
  readonly #subject: string
  /** By shard: the times of this node's last append, and of its first one after a pause. */
  readonly #appendTimes: { lastMs: number; resumedMs: number }[] = []
  /** By shard: the newest offset that has yet to be announced. */
  readonly #unannounced = new Map<ShardId, Offset>()

  /** @param onAppend gets the announcements of all nodes. */
  constructor(link: NatsLink, subject: string, onAppend: (shard: ShardId, offset: Offset) => void) {
    this.#link = link
    this.#subject = subject
    this.stop = link.subscribe(subject, (message) => {
      for (const [, shard, offset] of message.string().matchAll(/\b(\d+),(\d+)/g))
        onAppend(Number(shard), Number(offset))
    })
  }

  noteAppend(shard: ShardId, offset: Offset): void {
    const { clock } = this.#link.options
    const nowMs = clock.monotonicMs()
    this.#appendTimes[shard] ??= { lastMs: nowMs, resumedMs: nowMs }
    const times = this.#appendTimes[shard]
    const followsPause = nowMs - times.lastMs > writerIdleMs
    if (followsPause) times.resumedMs = nowMs
    times.lastMs = nowMs

    // After this time, readers have replaced a dead consumer by themselves
    const haveReadersNoticed = nowMs - times.resumedMs > idleConsumerSilenceMsMax
    if (haveReadersNoticed) return

    if (this.#unannounced.size === 0) clock.after(collectMs, () => this.#announce())
    this.#unannounced.set(shard, offset)
  }

  #announce(): void {
    const pairs = Array.from(this.#unannounced, ([shard, offset]) => `${shard},${offset}`)
    if (this.#link.connected) this.#link.connection!.publish(this.#subject, pairs.join(' '))
    this.#unannounced.clear()
  }
}
