// The connection of a `HivePeer`, which shares state between the nodes of a hive, to its counterpart on one other node.
// Changes are pushed in order, one request at a time. After a failure they are dropped, and the next successful request
// exchanges the whole states instead.
//
// A request may also pull: it asks for `all` of the other node's state, or for its `recent` entries. This node then
// pushes the same extent of its own state, so that both end up with the same entries.
//
// A state is a set of entries, such as the silences. A part (StatePart) has the key of a state, and some of its
// entries, each prefixed with its length.
import type { StatePart } from '../../protocols/alertmanager/cluster.ts'
import { splitDelimited } from '../../protocols/alertmanager/delimited.ts'
import type { GossipPull, GossipResponse } from '../../protocols/bus/peer-message.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

export type LinkDependencies = Readonly<{
  clock: Clock
  request: (parts: readonly StatePart[], pull: GossipPull) => Promise<GossipResponse>
  ownState: (pull: GossipPull) => readonly StatePart[]
  merge: (parts: readonly StatePart[]) => void
}>

const requestBytesMax = 4 * 1024 * 1024
/** A node that falls further behind gets the whole state again. */
const queuedBytesMax = 64 * 1024 * 1024

export class HiveLink {
  /**
   * `up` once the states have been exchanged, and `down` before that and after a failure. `absent`: the node does not
   * keep these states, for example because it has no embedded Alertmanager.
   */
  state: 'up' | 'down' | 'absent' = 'down'
  /** The other peer's name, while the link is up. */
  name = ''
  /** When the last request ended, on the monotonic clock; -Infinity before the first. */
  lastRequestMs = -Infinity
  /** When the link last went down, on the monotonic clock. */
  downSinceMs: number
  /** When the node was last without heartbeats, on the monotonic clock. `HivePeer` sets it. */
  lastUnresponsiveMs = -Infinity
  /** Why the last request failed; null if it succeeded, and before the first. */
  failure: string | null = null
  readonly #deps: LinkDependencies
  #queue: StatePart[] = []
  #queuedBytes = 0
  /** The pull that is due when the queue is empty. */
  #duePull: GossipPull = 'none'
  /** The loop that sends requests; null while there is nothing to send. */
  #sendLoop: Promise<void> | null = null

  constructor(deps: LinkDependencies) {
    this.#deps = deps
    this.downSinceMs = deps.clock.monotonicMs()
  }

  /** Whether any request has succeeded or failed yet. */
  get hasTried(): boolean {
    return this.lastRequestMs > -Infinity
  }

  get isSending(): boolean {
    return this.#sendLoop !== null
  }

  get queued(): number {
    return this.#queue.length
  }

  /** Sends a change. If the link is not up or its queue is full, a later exchange of the whole states covers it. */
  push(part: StatePart): void {
    if (this.state !== 'up') return
    if (this.#queuedBytes > queuedBytesMax) this.#duePull = 'all'
    else this.#enqueue(part)
    void this.flush()
  }

  /** Exchanges recent entries. Either node may lack some, if a third node crashed while it pushed them. */
  pushPull(): Promise<void> {
    if (this.#duePull === 'none') this.#duePull = 'recent'
    return this.flush()
  }

  /** Sends all queued changes, or an empty request as a probe. Never rejects. */
  flush(): Promise<void> {
    this.#sendLoop ??= this.#sendUntilIdle()
    return this.#sendLoop
  }

  async #sendUntilIdle(): Promise<void> {
    // Changes of the same turn of the event loop share a request
    await Promise.resolve()
    do {
      await this.#exchange()
    } while (this.#duePull !== 'none' || this.#queue.length > 0)
    this.#sendLoop = null
  }

  async #exchange(): Promise<void> {
    const { clock, request, merge, ownState } = this.#deps
    const pull = this.#takePull()
    const response = await request(this.#takeBatch(), pull).catch((thrown: unknown) => {
      this.failure = messageOf(thrown)
      return undefined
    })
    this.lastRequestMs = clock.monotonicMs()

    if (response === undefined) return this.#disconnect('down')
    this.failure = null
    // A node that does not keep these states responds without a name
    if (response.name === '') return this.#disconnect('absent')

    merge(response.parts)
    this.state = 'up'
    this.name = response.name
    for (const part of ownState(pull)) this.#enqueue(part)
  }

  #disconnect(state: 'down' | 'absent'): void {
    if (this.state === 'up') this.downSinceMs = this.lastRequestMs
    this.state = state
    this.#queue = []
    this.#queuedBytes = 0
  }

  /** What the next request pulls. A link that is not up pulls everything. Otherwise, queued changes are sent first. */
  #takePull(): GossipPull {
    if (this.state === 'up' && this.#queue.length > 0) return 'none'

    const pull = this.state === 'up' ? this.#duePull : 'all'
    this.#duePull = 'none'
    return pull
  }

  /** Queues a part. A large one is cut, at the boundaries of its entries, into pieces of about one request. */
  #enqueue({ key, data }: StatePart): void {
    this.#queuedBytes += data.length
    let start = 0
    let end = 0
    splitDelimited(data, ({ whole: entry }) => {
      end += entry.length
      const isPieceComplete = end - start >= requestBytesMax || end >= data.length
      if (!isPieceComplete) return

      this.#queue.push({ key, data: data.subarray(start, end) })
      start = end
    })
  }

  /** Takes parts from the queue until they fill a request. */
  #takeBatch(): StatePart[] {
    let count = 0
    let bytes = 0
    while (count < this.#queue.length && bytes < requestBytesMax) {
      bytes += this.#queue[count]!.data.length
      count++
    }
    this.#queuedBytes -= bytes
    return this.#queue.splice(0, count)
  }
}
