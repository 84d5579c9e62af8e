// Remembers which receivers a node has reached since it was cut off from the hive, and so decides how long each
// notification waits for the other nodes (guarded-sends.ts). If receivers are reachable, the other machines are
// probably dead, which is no reason to delay a page. If not, this node's own network has probably failed, and the other
// nodes will be reachable again at about the same time as the receivers.

/**
 * `refused`: the destination took the connection, but not the notification. `unreached`: the request failed without a
 * response.
 */
export type Delivery = 'delivered' | 'refused' | 'unreached'

/** Enough for a response from a peer in the same network. */
const briefWaitMs = 250
/** When a link returns, addresses are resolved only once a second, so a receiver may be back before the peers. */
const longWaitMs = 2_000
/** A connection that takes longer has probably waited for the network. */
const slowConnectMs = 1_000

export class Deliveries {
  /** A token for each running request that has sent nothing yet. */
  readonly unsentRequests = new Set<object>()
  /** The latest result for each destination. */
  readonly #results = new Map<string, Delivery>()

  note(destination: string, result: Delivery): void {
    this.#results.set(destination, result)
  }

  /** Whether the last notification to each destination was delivered, and none is waiting. False before the first. */
  get haveAllSucceeded(): boolean {
    if (this.unsentRequests.size > 0 || this.#results.size === 0) return false
    return this.#results.values().every((result) => result === 'delivered')
  }

  /**
   * How long a request waits for a response from the other nodes, once it is connected to its destination.
   * @param connectMs how long it took to connect.
   */
  peerWaitMs(destination: string, connectMs: number): number {
    const lastResult = this.#results.get(destination)
    const isSlow = connectMs > slowConnectMs
    if (lastResult === 'delivered') return isSlow ? briefWaitMs : 0

    const mayNetworkHaveJustReturned = lastResult === 'unreached' || isSlow
    return mayNetworkHaveJustReturned ? longWaitMs : briefWaitMs
  }
}
