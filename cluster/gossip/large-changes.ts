// Sends changes that are too large for a gossip packet directly to every member, over a stream. Changes that arrive
// during a send are batched into the next one.
import { encodePart } from '../../protocols/alertmanager/cluster.ts'
import type { NodeAddress } from '../../protocols/memberlist/messages.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Gossip } from './gossip.ts'
import type { GossipMetrics } from './metrics.ts'

/** Changes beyond this many queued bytes are dropped. They reach the others with a later exchange of the full state. */
const waitingBytesMax = 16 * 1024 * 1024
const messageBytesMax = 1024 * 1024

export class LargeChanges {
  readonly #key: string
  readonly #gossip: Gossip
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #metrics: GossipMetrics
  #waiting: Uint8Array[] = []
  #waitingBytes = 0
  #isSending = false

  /** @param key names the state whose changes are sent, such as the silences. */
  constructor(key: string, gossip: Gossip, clock: Clock, logger: Logger, metrics: GossipMetrics) {
    this.#key = key
    this.#gossip = gossip
    this.#clock = clock
    this.#logger = logger
    this.#metrics = metrics
    // Creates the series, so that they exist before the first change
    for (const metric of [metrics.largeSent, metrics.largeFailed, metrics.largeDropped]) metric.labels(key)
    metrics.largeSeconds.labels(key)
  }

  send(data: Uint8Array): void {
    if (this.#waitingBytes + data.length > waitingBytesMax) return this.#metrics.largeDropped.labels(this.#key).inc()
    this.#waiting.push(data)
    this.#waitingBytes += data.length
    if (!this.#isSending) void this.#sendWaiting()
  }

  async #sendWaiting(): Promise<void> {
    this.#isSending = true
    while (this.#waiting.length > 0) {
      const message = encodePart({ key: this.#key, data: this.#takeBatch() })
      const receivers = this.#gossip.members.shuffledOthers()
      await Promise.all(receivers.map(({ name, address }) => this.#sendTo(name, address, message)))
    }
    this.#isSending = false
  }

  /** Takes as many waiting changes as fit into one message, but at least one, and joins them. */
  #takeBatch(): Uint8Array {
    let batchBytes = 0
    let count = 0
    for (const change of this.#waiting) {
      if (count > 0 && batchBytes + change.length > messageBytesMax) break
      batchBytes += change.length
      count++
    }

    this.#waitingBytes -= batchBytes
    return Buffer.concat(this.#waiting.splice(0, count))
  }

  async #sendTo(name: string, address: NodeAddress, message: Uint8Array): Promise<void> {
    const startMs = this.#clock.monotonicMs()
    this.#metrics.largeSent.labels(this.#key).inc()
    try {
      await this.#gossip.sendLarge(message, address)
      this.#metrics.largeSeconds.labels(this.#key).observe((this.#clock.monotonicMs() - startMs) / 1000)
    } catch (thrown) {
      this.#metrics.largeFailed.labels(this.#key).inc()
      this.#logger.debug({ peer: name, key: this.#key, err: messageOf(thrown) }, 'Failed to send a large change')
    }
  }
}
