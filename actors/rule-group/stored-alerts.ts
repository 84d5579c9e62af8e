// A node loses its list of firing alerts (firing-alerts.ts) when it stops, and misses updates while it is down or partitioned. So one node
// stores the list in NATS, and a node that returns reads it. It can then keep these alerts firing even if all other nodes are down and the
// ALERTS series is unavailable.
import type { VersionedValue } from '../../cluster/ports.ts'
import { decodePeerMessage, encodePeerMessage } from '../../protocols/bus/peer-message.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock, Timer } from '../../src/ports/clock.ts'
import type { Membership } from '../membership/membership.ts'
import type { FiringAlerts, RuleAlerts } from './firing-alerts.ts'

export type StoredAlertsDependencies = Readonly<{
  firing: Pick<FiringAlerts, 'all' | 'changes' | 'recall'>
  value: VersionedValue
  membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'isPartitioned' | 'connectedForMs'>
  clock: Clock
}>

const pollEveryMs = 1_000
/** Limits the write rate, so that a long list is stored less often. */
const bytesPerMsMax = 100

export class StoredAlerts {
  readonly #deps: StoredAlertsDependencies
  #readMs = -Infinity
  /** The state of the value in NATS; null if another node may have written it since. `changes` is `firing.changes` at the last write. */
  #stored: Readonly<{ version: number; isEmpty: boolean; changes?: number }> | null = null
  #pausedUntilMs = -Infinity
  #timer: Timer | null = null
  #stopped = false

  constructor(deps: StoredAlertsDependencies) {
    this.#deps = deps
    void this.#poll()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  async #poll(): Promise<void> {
    const { membership, firing, clock } = this.#deps
    const nowMs = clock.monotonicMs()
    try {
      // A node that has been connected since its last read has received every update, and need not read again.
      if (!membership.isPartitioned && nowMs - this.#readMs > membership.connectedForMs + 1) {
        firing.recall(await this.#read())
        this.#readMs = nowMs
      }
      if (!this.#isWriter) this.#stored = null
      else if (nowMs >= this.#pausedUntilMs) await this.#write()
    } catch (thrown) {
      // NATS is down or full, which the writers of samples already report. The next poll tries again.
      if (!(thrown instanceof PromhiveError)) throw thrown
    }
    if (!this.#stopped) this.#timer = clock.after(pollEveryMs, () => void this.#poll())
  }

  /** The live node with the lowest number writes. */
  get #isWriter(): boolean {
    const { membership } = this.#deps
    const first = membership.table.nodes.find(({ number, state }) => state !== 'left' && membership.isAlive(number))
    return !this.#stopped && !membership.isPartitioned && first?.number === membership.number
  }

  async #read(): Promise<RuleAlerts[]> {
    const found = await this.#deps.value.read()
    const rules = found === null ? [] : (decodePeerMessage(found.value) as RuleAlerts[])
    this.#stored = { version: found?.version ?? 0, isEmpty: rules.length === 0 }
    return rules
  }

  async #write(): Promise<void> {
    const { value, firing, clock } = this.#deps
    if (this.#stored === null) await this.#read()
    const stored = this.#stored!
    const { changes } = firing
    if (stored.changes === changes) return
    const rules = firing.all()
    const isEmpty = rules.length === 0
    if (isEmpty && stored.isEmpty) return void (this.#stored = { ...stored, changes })
    const bytes = encodePeerMessage(rules)
    this.#pausedUntilMs = clock.monotonicMs() + bytes.length / bytesPerMsMax
    this.#stored = null
    const version = await value.write(bytes, stored.version)
    if (version !== null) this.#stored = { version, isEmpty, changes }
  }
}
