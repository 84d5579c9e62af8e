// Every node of a hive broadcasts the alerts that it sends to Alertmanagers, and remembers those of the others. A node that takes over a
// rule group can then keep its alerts firing, even if all replicas of the ALERTS series went down with the previous owner. Otherwise the
// alerts would expire, and Alertmanagers would consider them resolved.
import type { Bus } from '../../cluster/ports.ts'
import type { Labels } from '../../src/model/labels.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Alert, SentAlert } from '../../src/rules/alerting-rule.ts'

const subject = 'hive.alerts'
/** The size limit of one update. A character takes up to three bytes, and NATS accepts messages of 1 MiB by default. */
const messageCharactersMax = 100_000
const alertCharacters = 100
/** The size limit for the result of `all`, which is stored as one NATS message. */
const allCharactersMax = 300_000
const sweepEveryMs = 60_000

export type RuleAlerts = Readonly<{ rule: string; firing: readonly SentAlert[] }>
type AlertUpdate = RuleAlerts & Readonly<{ resolved: readonly string[] }>

function charactersOf({ labels, annotations }: Pick<SentAlert, 'labels' | 'annotations'>): number {
  return [...labels, ...annotations].reduce((sum, text) => sum + text.length + 1, alertCharacters)
}

export class FiringAlerts {
  readonly #bus: Bus
  readonly #clock: Clock
  readonly #unsubscribe: () => void
  /** By rule, and by the alertKey of the alert. */
  readonly #rules = new Map<string, Map<string, SentAlert>>()
  #sweptMs: number
  /** Grows with every update. */
  changes = 0
  /** Called when this node has learned of alerts that were sent while it was down. */
  onRecall: () => void = () => {}

  constructor(bus: Bus, clock: Clock) {
    this.#bus = bus
    this.#clock = clock
    this.#sweptMs = clock.monotonicMs()
    this.#unsubscribe = bus.subscribe(subject, ({ body }) => this.#hear(body as AlertUpdate))
  }

  /** @param rule names the rule in the same way on all nodes. */
  publish(rule: string, alerts: readonly Alert[]): void {
    let update = { rule, firing: [] as SentAlert[], resolved: [] as string[] }
    let characters = 0
    for (const { state, labels, annotations, value, activeAtMs, firedAtMs, validUntilMs } of alerts) {
      const size = charactersOf({ labels, annotations })
      if (size > messageCharactersMax) continue
      if (characters + size > messageCharactersMax) {
        this.#publish(update)
        update = { rule, firing: [], resolved: [] }
        characters = 0
      }
      characters += size
      if (state === 'firing') update.firing.push({ labels, annotations, value, activeAtMs, firedAtMs, validUntilMs })
      else update.resolved.push(alertKey(labels))
    }
    this.#publish(update)
  }

  /** The alerts of a rule that fire, as far as Alertmanagers know. */
  of(rule: string): SentAlert[] {
    return [...(this.#rules.get(rule)?.values() ?? [])].filter((alert) => this.#isValid(alert))
  }

  /**
   * As many alerts as fit into one message. Rules with few alerts come first, so that a flood from one rule displaces no others.
   */
  all(): RuleAlerts[] {
    const rules = Array.from(this.#rules.keys(), (rule) => ({ rule, firing: this.of(rule) }))
    let characters = 0
    return rules
      .sort((a, b) => a.firing.length - b.firing.length)
      .map(({ rule, firing }) => ({
        rule,
        firing: firing.filter((alert, i) => (characters += charactersOf(alert) + (i === 0 ? rule.length : 0)) <= allCharactersMax),
      }))
      .filter(({ firing }) => firing.length > 0)
  }

  /** Merges a stored result of `all` (stored-alerts.ts), except for alerts of which this node has a newer version. */
  recall(rules: readonly RuleAlerts[]): void {
    for (const { rule, firing } of rules) {
      const known = this.#rules.get(rule)
      const isNewer = (alert: SentAlert): boolean => (alert.validUntilMs ?? 0) > (known?.get(alertKey(alert.labels))?.validUntilMs ?? 0)
      this.#hear({ rule, firing: firing.filter(isNewer), resolved: [] })
    }
    if (rules.length > 0) this.onRecall()
  }

  stop(): void {
    this.#unsubscribe()
  }

  #publish(update: AlertUpdate): void {
    // The update is applied directly, because without a connection this node does not receive its own message.
    this.#hear(update)
    try {
      this.#bus.publish(subject, { body: update })
    } catch {
      // NATS may have a smaller message limit. The group's next owner then relies on the ALERTS series.
    }
  }

  #hear({ rule, firing, resolved }: AlertUpdate): void {
    const alerts = this.#rules.get(rule) ?? new Map<string, SentAlert>()
    this.#rules.set(rule, alerts)
    this.changes++
    for (const alert of firing) alerts.set(alertKey(alert.labels), alert)
    for (const key of resolved) alerts.delete(key)
    if (this.#clock.monotonicMs() - this.#sweptMs > sweepEveryMs) this.#sweep()
  }

  #isValid({ validUntilMs }: SentAlert): boolean {
    return validUntilMs !== null && validUntilMs > this.#clock.nowMs()
  }

  #sweep(): void {
    this.#sweptMs = this.#clock.monotonicMs()
    for (const [rule, alerts] of this.#rules) {
      for (const [key, alert] of alerts) if (!this.#isValid(alert)) alerts.delete(key)
      if (alerts.size === 0) this.#rules.delete(rule)
    }
  }
}

/** Names a resolved alert in messages to other nodes, so it must be the same in all releases. */
function alertKey(labels: Labels): string {
  return labels.join('\xff')
}
