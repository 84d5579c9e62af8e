// The kinds of state that a server shares with the other nodes of its hive. One `HivePeer` carries them all, so a kind
// needs no messages, timers or repair of its own. A node ignores the kinds that it does not know.
//
// src/server/prometheus/roles.ts registers the kinds. The rule store (src/server/rule-store.ts) starts, polls and
// closes the registry, because it notices when the process was frozen, and rules must then wait for the others' state.
import { assert } from '../../src/core/base/assert.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { HivePeer, type GossipHive } from './hive-peer.ts'
import type { SharedState } from './state.ts'

const peerName = 'registry'
/** How long `catchUp` waits for nodes that do not respond. */
const catchUpMsMax = 3_000
/** How often `catchUp` checks whether all other nodes have been asked. */
const catchUpPollMs = 20
/** The idle time after which a link to another node is probed. */
const neverProbeIdleLinks = Infinity

export class StateRegistry {
  /** Since when this node has exchanged its states with at most half of its hive; null while it reaches more. */
  minoritySinceMs: number | null = null
  /** Resolves when the running `catchUp` has ended; undefined if there is none. */
  catchingUp: Promise<void> | undefined
  readonly #hive: GossipHive | null
  readonly #clock: Clock
  readonly #states: SharedState[] = []
  /** Null outside a hive, and before `start`. */
  #peer: HivePeer | null = null

  /** @param hive null for a single server, which shares nothing. */
  constructor(hive: GossipHive | null, clock: Clock) {
    this.#hive = hive
    this.#clock = clock
  }

  register(state: SharedState): void {
    assert(this.#peer === null, `the state ${state.key} is registered after the start`)
    assert(!this.#states.some(({ key }) => key === state.key), `two states have the key ${state.key}`)
    this.#states.push(state)
  }

  start(): void {
    if (this.#hive !== null) this.#peer = new HivePeer(peerName, this.#hive, this.#states, this.#clock)
  }

  /** False once other nodes ignore the states of this one, because it was drained or superseded. */
  get isMember(): boolean {
    return this.#peer?.isMember !== false
  }

  /** To be called every second. */
  poll(): void {
    this.#peer?.poll(neverProbeIdleLinks)
    this.minoritySinceMs = this.#peer?.lacksMajority === true ? (this.minoritySinceMs ?? this.#clock.nowMs()) : null
  }

  /** Begins to fetch what the other nodes have changed while this one was down, frozen or waiting. */
  catchUp(): void {
    if (this.#peer !== null) this.catchingUp ??= this.#exchangeWithAll(this.#peer)
  }

  async #exchangeWithAll(peer: HivePeer): Promise<void> {
    const clock = this.#clock
    const untilMs = clock.monotonicMs() + catchUpMsMax
    peer.reconnect()
    do await clock.sleep(catchUpPollMs)
    while (!peer.hasTriedAll && clock.monotonicMs() < untilMs)
    this.catchingUp = undefined
  }

  /** Sends the last changes. */
  async close(): Promise<void> {
    await this.#peer?.close()
  }
}
