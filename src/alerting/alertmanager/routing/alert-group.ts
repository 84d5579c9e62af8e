// Alerts of one route that share their notifications.
import { quote, type Labels } from '../../../core/model/labels.ts'
import type { Alert, AlertIdentity } from '../alerts/alert.ts'
import type { Route } from './route.ts'

export class AlertGroup {
  readonly route: Route
  readonly labels: Labels
  readonly #key: string
  /** The group key in the format of release 0.3 and earlier (`Route.legacyKey`); null if both formats are equal. */
  readonly legacyKey: string | null
  /** Set by notifying/pipeline.ts while receivers have an open incident under the legacy key. */
  usesLegacyKey = false
  readonly #alerts = new Map<string, Alert>()
  /** When the next flush (check for notifications) is due, on the monotonic clock. Infinity until it is scheduled. */
  dueMs = Infinity
  /** Number of flushes, including the current one. */
  flushes = 0
  /** Time intervals that muted the group at its last flush. */
  mutedBy: readonly string[] = []
  /** The alerts that were inhibited, silenced or muted at the last flush. */
  #suppressed: ReadonlySet<AlertIdentity> = new Set()
  /** The alerts that have joined since the last flush. */
  readonly #unprocessed = new Set<AlertIdentity>()

  constructor(route: Route, labels: Labels) {
    this.route = route
    this.labels = labels
    this.#key = groupKey(route.key, labels)
    this.legacyKey = route.legacyKey === route.key ? null : groupKey(route.legacyKey, labels)
  }

  /** Identifies the group for receivers, for peers and in the notification log: `{}/{team="a"}:{alertname="Down"}`. */
  get key(): string {
    return this.usesLegacyKey ? this.legacyKey! : this.#key
  }
  get size(): number {
    return this.#alerts.size
  }
  /** In no order. */
  alerts(): Iterable<Alert> {
    return this.#alerts.values()
  }
  /** Whether the alert is in the group, and has not changed. */
  has(alert: Alert): boolean {
    return this.#alerts.get(alert.identity.key) === alert
  }
  /** Adds or updates an alert. Returns whether it is new to the group. */
  add(alert: Alert): boolean {
    const { identity } = alert
    const isNew = !this.#alerts.has(identity.key)
    this.#alerts.set(identity.key, alert)
    if (isNew) this.#unprocessed.add(identity)
    return isNew
  }
  /** Records which alerts of the group are muted, and by which time intervals. */
  processed(suppressed: ReadonlySet<AlertIdentity>, mutedBy: readonly string[]): void {
    this.#suppressed = suppressed
    this.mutedBy = mutedBy
    this.#unprocessed.clear()
  }
  /** The state of one of the group's alerts at the last flush; `unprocessed` if it has joined since. */
  stateOf(alert: AlertIdentity): 'active' | 'suppressed' | 'unprocessed' {
    if (this.#unprocessed.has(alert)) return 'unprocessed'
    return this.#suppressed.has(alert) ? 'suppressed' : 'active'
  }
  /** Removes alerts whose resolution has been handled, except those that have been updated since. */
  forget(settled: readonly Alert[]): void {
    for (const alert of settled) if (this.has(alert)) this.#alerts.delete(alert.identity.key)
  }
  /** Sets the next flush. If a flush took longer than `group_interval`, the next one follows at once. */
  moveOn(nowMs: number): void {
    const { groupIntervalMs } = this.route
    const elapsedIntervals = Math.floor((nowMs - this.dueMs) / groupIntervalMs)
    this.dueMs += groupIntervalMs * Math.max(1, elapsedIntervals)
  }
}

function groupKey(routeKey: string, labels: Labels): string {
  const pairs: string[] = []
  for (let i = 0; i < labels.length; i += 2) pairs.push(`${labels[i]!}=${quote(labels[i + 1]!)}`)
  return `${routeKey}:{${pairs.join(', ')}}`
}
