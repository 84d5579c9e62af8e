// Measures the round trips to the other nodes without any message of its own: each heartbeat echoes the send time of
// one other node's heartbeat. The time includes the network, NATS and the main threads of both nodes, and does not
// depend on their wall clocks.
import type { LatencyReport } from '../../protocols/bus/heartbeat.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { heartbeatEveryMs } from './timers.ts'

/** Older measurements are ignored. */
const validMs = 10 * heartbeatEveryMs

export class RoundTrips {
  readonly #localNode: NodeId
  readonly #clock: Clock
  /** By node: the send time of its last heartbeat by its own clock, minus the arrival by this node's. */
  readonly #offsetsMs = new Map<NodeId, number>()
  readonly #measurements = new Map<NodeId, Readonly<{ roundTripMs: number; atMs: number }>>()

  constructor(localNode: NodeId, clock: Clock) {
    this.#localNode = localNode
    this.#clock = clock
  }

  noteReport(node: NodeId, { sentMs, echo }: LatencyReport): void {
    const atMs = this.#clock.monotonicMs()
    this.#offsetsMs.set(node, sentMs - atMs)
    // An echo with a time in the future was meant for an earlier process of this node, whose clock had another origin.
    if (echo?.node === this.#localNode && echo.sentMs <= atMs)
      this.#measurements.set(node, { roundTripMs: atMs - echo.sentMs, atMs })
  }

  /**
   * Makes the fields for the next heartbeat. The echo is the peer's send time plus the time that has passed here since
   * the arrival, so the peer gets the round trip by subtracting the echo from its clock.
   * @param peers the other live nodes, sorted by number. All nodes rotate through their peers in step, so that each
   * node gets about one echo a second.
   */
  report(peers: readonly NodeId[]): Pick<LatencyReport, 'sentMs' | 'echo'> {
    const sentMs = this.#clock.monotonicMs()
    const ownPosition = peers.filter((node) => node < this.#localNode).length
    const turn = ownPosition + Math.round(this.#clock.nowMs() / heartbeatEveryMs)
    const node = peers[turn % peers.length]
    if (node === undefined) return { sentMs }

    const offsetMs = this.#offsetsMs.get(node)
    if (offsetMs === undefined) return { sentMs }
    return { sentMs, echo: { node, sentMs: sentMs + offsetMs } }
  }

  /** The last round trip to a node; undefined if there is no recent one. */
  lastMsTo(node: NodeId): number | undefined {
    const last = this.#measurements.get(node)
    return last !== undefined && this.#clock.monotonicMs() - last.atMs < validMs ? last.roundTripMs : undefined
  }

  /** The lower median: the time in which this node reaches a majority. A slow minority does not raise it. */
  get medianMs(): number | undefined {
    const recent = [...this.#measurements.values()].filter(({ atMs }) => this.#clock.monotonicMs() - atMs < validMs)
    const sortedMs = recent.map(({ roundTripMs }) => roundTripMs).sort((a, b) => a - b)
    const lowerMiddle = Math.floor((sortedMs.length - 1) / 2)
    return sortedMs[lowerMiddle]
  }
}
