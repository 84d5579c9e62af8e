// Finds the targets that two agents at one address both send, such as their router.
//
// It is not enough that a target arrives on two connections, because one agent may use several. But that agent spreads
// all its targets over them. So two connections are of two agents if they also carry targets that never meet:
//
//   office: connections 1 2        router: connections 1 2 3 4        till: connections 3 4
import { hourMs } from '../../core/base/time/units.ts'

type Connection = object
/** The connections that have carried a target, the one that did so last, and when one was last added. */
type Spread = { connections: readonly Connection[]; latest: Connection; grownMs: number }
/** Of the targets on a connection, the one that is least spread, and so least likely to be shared. */
type OwnTarget = Readonly<{ spread: Spread; arrivedMs: number }>

const idleConnectionMs = hourMs
const connectionsPerTargetMax = 8
const targetsMax = 100_000

export class SharedTargets {
  readonly #longestIntervalMs: number
  /** By target id. */
  readonly #spreads = new Map<string, Spread>()
  readonly #ownTargets = new WeakMap<Connection, OwnTarget>()
  readonly #usedMs = new WeakMap<Connection, number>()

  /** @param longestIntervalMs an agent sends each of its targets at least once in this time. */
  constructor(longestIntervalMs: number) {
    this.#longestIntervalMs = longestIntervalMs
  }

  /** Returns whether the target's previous arrival was from another agent. */
  noteArrival(targetId: string, connection: Connection, nowMs: number): boolean {
    this.#usedMs.set(connection, nowMs)
    const spread = this.#spreads.get(targetId) ?? this.#addTarget(targetId, connection, nowMs)
    const previous = spread.latest
    spread.latest = connection
    if (!spread.connections.includes(connection)) {
      const used = spread.connections.filter((other) => nowMs - this.#usedMs.get(other)! < idleConnectionMs)
      spread.connections = [...used, connection].slice(-connectionsPerTargetMax)
      spread.grownMs = nowMs
    }

    const fewestConnections = this.#ownConnections(connection, nowMs)?.length ?? Infinity
    if (this.#isSettled(spread, nowMs) && spread.connections.length <= fewestConnections)
      this.#ownTargets.set(connection, { spread, arrivedMs: nowMs })

    const ours = this.#ownConnections(connection, nowMs)
    const theirs = this.#ownConnections(previous, nowMs)
    return ours !== null && theirs !== null && !ours.some((other) => theirs.includes(other))
  }

  #addTarget(targetId: string, connection: Connection, nowMs: number): Spread {
    if (this.#spreads.size >= targetsMax) this.#spreads.delete(this.#spreads.keys().next().value!)
    return this.#spreads.getOrInsert(targetId, { connections: [connection], latest: connection, grownMs: nowMs })
  }

  /** All connections of this connection's own target; null if it has none now. */
  #ownConnections(connection: Connection, nowMs: number): readonly Connection[] | null {
    const own = this.#ownTargets.get(connection)
    if (own === undefined || Math.abs(nowMs - own.arrivedMs) >= this.#longestIntervalMs) return null
    return this.#isSettled(own.spread, nowMs) ? own.spread.connections : null
  }

  #isSettled({ grownMs }: Spread, nowMs: number): boolean {
    // The clock may have been set back
    return Math.abs(nowMs - grownMs) >= this.#longestIntervalMs
  }
}
