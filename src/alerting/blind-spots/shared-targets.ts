// Finds the targets that two agents at one address both send, such as their router.
//
// It is not enough that a target arrives on two connections, because one agent may use several. But that agent spreads
// all its targets over them. So two connections are of two agents if each also keeps a target to itself.
import { hourMs } from '../../core/base/time/units.ts'

type Connection = Readonly<{ sinceMs: number }>
/** The consecutive arrivals of a target on one connection. From `ownFromMs` on, the connection keeps it to itself. */
type Run = Readonly<{ connection: Connection; sinceMs: number; ownFromMs: number }>

/** A target that has changed between two open connections is likely to do so again, so it must stay for longer. */
const stayAfterChangeMs = hourMs
const targetsMax = 100_000

export class SharedTargets {
  readonly #longestIntervalMs: number
  /** By target id. */
  readonly #runs = new Map<string, Run>()
  /** When each connection has last carried a target that it keeps to itself. */
  readonly #ownTargetMs = new WeakMap<Connection, number>()

  /** @param longestIntervalMs an agent sends each of its targets at least once in this time. */
  constructor(longestIntervalMs: number) {
    this.#longestIntervalMs = longestIntervalMs
  }

  /** Returns whether the target's previous arrival was from another agent. */
  noteArrival(targetId: string, connection: Connection, nowMs: number): boolean {
    const run = this.#runs.get(targetId)
    if (run?.connection === connection) {
      if (nowMs >= run.ownFromMs) this.#ownTargetMs.set(connection, nowMs)
      return false
    }

    const wereBothOpen = run !== undefined && connection.sinceMs <= run.sinceMs
    const ownFromMs = nowMs + (wereBothOpen ? stayAfterChangeMs : this.#longestIntervalMs)
    if (run === undefined && this.#runs.size >= targetsMax) this.#runs.delete(this.#runs.keys().next().value!)
    this.#runs.set(targetId, { connection, sinceMs: nowMs, ownFromMs })
    return wereBothOpen && this.#hasOwnTarget(connection, nowMs) && this.#hasOwnTarget(run.connection, nowMs)
  }

  #hasOwnTarget(connection: Connection, nowMs: number): boolean {
    return Math.abs(nowMs - (this.#ownTargetMs.get(connection) ?? -Infinity)) < this.#longestIntervalMs
  }
}
