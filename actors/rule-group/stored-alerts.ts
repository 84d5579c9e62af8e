// While a node of the hive is away, it misses the news of firing alerts (firing-alerts.ts). So one node stores them on the NATS servers meanwhile, and a node
// that returns reads them. It can then continue these alerts even if all nodes that have sent them are gone, together with the series ALERTS.
import type { VersionedValue } from '../../cluster/ports.ts'
import { decodePeerMessage, encodePeerMessage } from '../../protocols/bus/peer-message.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock, Timer } from '../../src/ports/clock.ts'
import type { Membership } from '../membership/membership.ts'
import type { FiringAlerts, RuleAlerts } from './firing-alerts.ts'

export type StoredAlertsParts = Readonly<{
  firing: Pick<FiringAlerts, 'all' | 'changes' | 'recall'>
  value: VersionedValue
  membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'isCutOff' | 'hearingMs'>
  clock: Clock
}>

const lookEveryMs = 1_000
/** How long the alerts stay stored after the last node has returned, so that this node has time to read them. */
const lingerMs = 10_000

export class StoredAlerts {
  readonly #parts: StoredAlertsParts
  #readMs = -Infinity
  /** When some node was last away. */
  #awayMs = -Infinity
  #version = 0
  /** What the servers have: no alerts, those after this number of changes, or something that another node wrote. */
  #stored: 'none' | number | 'unknown' = 'unknown'
  #timer: Timer | null = null
  #stopped = false

  constructor(parts: StoredAlertsParts) {
    this.#parts = parts
    void this.#look()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  async #look(): Promise<void> {
    const { membership, clock } = this.#parts
    try {
      if (!membership.isCutOff) {
        if (this.#readMs < clock.monotonicMs() - membership.hearingMs - 1) await this.#read()
        await this.#write()
      }
    } catch (thrown) {
      // the servers are away or full, which the writers of samples report: the next look tries again
      if (!(thrown instanceof PromhiveError)) throw thrown
    }
    if (!this.#stopped) this.#timer = clock.after(lookEveryMs, () => void this.#look())
  }

  async #read(): Promise<void> {
    const { value, firing, clock } = this.#parts
    const startMs = clock.monotonicMs()
    const found = await value.read()
    this.#readMs = startMs
    this.#version = found?.version ?? 0
    const rules = found === null ? [] : (decodePeerMessage(found.value) as RuleAlerts[])
    this.#stored = rules.length === 0 ? 'none' : 'unknown'
    if (!this.#stopped) firing.recall(rules)
  }

  /** The living node with the lowest number writes. A hive whose nodes are all there writes nothing. */
  async #write(): Promise<void> {
    const { value, firing, membership, clock } = this.#parts
    const nodes = membership.table.nodes.filter(({ state }) => state !== 'left').map(({ number }) => number)
    const living = nodes.filter((node) => node === membership.number || membership.isAlive(node))
    // after a start, the others count as alive for some seconds
    if (living.length < nodes.length || (this.#stored === 'unknown' && membership.hearingMs < lingerMs)) this.#awayMs = clock.monotonicMs()
    if (living[0] !== membership.number || this.#stopped) return
    const isNeeded = clock.monotonicMs() - this.#awayMs < lingerMs
    if (this.#stored === (isNeeded ? firing.changes : 'none')) return
    const rules = isNeeded ? firing.all() : []
    if (rules.length === 0 && this.#stored === 'none') return
    const wanted = rules.length === 0 ? 'none' : firing.changes
    this.#stored = 'unknown'
    const version = await value.write(encodePeerMessage(rules), this.#version)
    if (version !== null) this.#stored = wanted
    this.#version = version ?? (await value.read())?.version ?? 0
  }
}
