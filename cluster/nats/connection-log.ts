// Logs when a node loses and regains its connection to NATS. A deliberate move to another server also ends the
// connection, but is no reason for a warning unless the new server cannot be reached in time.
import type { Status } from '@nats-io/transport-node'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

export type ConnectionLogDependencies = Readonly<{
  /** Whether the hive is about to replace its servers. Another node may then stop the one that this node uses. */
  isRetiring: () => boolean
  clock: Clock
  logger: Logger
}>

/** A move that takes longer is logged as a lost connection. New servers are empty, and start within seconds. */
export const moveMsMax = 15_000
/** The most reasons for failed reconnections that are logged during one outage. */
const reasonsMax = 20

export class ConnectionLog {
  readonly #deps: ConnectionLogDependencies
  /** `leaving`: this node has asked its client to reconnect. `moving`: the old connection has ended on purpose. */
  #state: 'connected' | 'leaving' | 'moving' | 'lost' | 'closed' = 'connected'
  #moveDeadline: Timer | null = null
  readonly #loggedReasons = new Set<string>()

  constructor(deps: ConnectionLogDependencies) {
    this.#deps = deps
  }

  noteStatus(status: Status): void {
    if (this.#state === 'closed') return

    if (status.type === 'forceReconnect') this.#state = 'leaving'
    else if (status.type === 'disconnect') this.#onDisconnect(status.server)
    else if (status.type === 'reconnect') this.#onReconnect(status.server)
  }

  /** Logs each reason once, because attempts are repeated twice a second. */
  noteFailedAttempt(why: string): void {
    if (this.#state !== 'lost') return
    if (this.#loggedReasons.has(why) || this.#loggedReasons.size >= reasonsMax) return

    this.#loggedReasons.add(why)
    this.#deps.logger.warn({ why }, 'Cannot reconnect to NATS')
  }

  close(): void {
    this.#state = 'closed'
    this.#moveDeadline?.cancel()
  }

  #onDisconnect(server: string): void {
    const { isRetiring, clock } = this.#deps
    if (this.#state === 'moving' || this.#state === 'lost') return

    const isDeliberate = this.#state === 'leaving' || isRetiring()
    if (!isDeliberate) return this.#reportLoss(server)

    this.#state = 'moving'
    this.#moveDeadline = clock.after(moveMsMax, () => this.#reportLoss(server))
  }

  #reportLoss(server: string): void {
    this.#state = 'lost'
    this.#deps.logger.warn({ server }, 'Lost the connection to NATS')
  }

  #onReconnect(server: string): void {
    const message = this.#state === 'moving' ? 'Moved to another NATS server' : 'Connected to NATS again'
    this.#deps.logger.info({ server }, message)

    this.#state = 'connected'
    this.#moveDeadline?.cancel()
    this.#loggedReasons.clear()
  }
}
