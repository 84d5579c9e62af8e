// Turns the list of blind spots into the alert `BlindSpot`, without a rule or a stored sample: the fault may be that
// the server stores nothing. Every node of a hive sends the same alerts, which Alertmanagers treat as one.
//
// An operator's rule may report the same fault, such as one that reads `promhive_blind_spot`. The server then waits
// for that rule, and sends nothing while its alert fires. If the rule does not notice the fault, does not fire in
// time, or resolves too early, the server sends after all.
import type { ReportedRecord } from '../../../protocols/bus/blind-spot-records.ts'
import type { Alert } from '../../../protocols/bus/rule-records.ts'
import { isServerFault } from '../../../protocols/http/blind-spots.ts'
import { manualLink } from '../../../protocols/http/manual.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { alertForMs, forAnnotation } from '../../core/model/alerts/hold-duration.ts'
import { labelPairs, labelsFromObject, labelsKey, labelValue, withLabel, type Labels } from '../../core/model/labels.ts'
import type { OutgoingAlert } from '../notifier/alert.ts'
import { blindSpotMetricName } from '../rules/selectors/needs.ts'
import { alertLabelsOf, withinLimit } from './listing.ts'

/** An alerting rule of the operator's, with its present alerts. */
export type ReportingRule = Readonly<{ forMs: number; alerts: readonly Alert[] }>

export type AlertDependencies = Readonly<{
  /** The alerting rules whose expression names one of the metrics. */
  rulesReading: (metrics: readonly string[]) => readonly ReportingRule[]
  externalUrl: string
  lookbackMs: number
  /** The time between two calls of `update`. */
  intervalMs: number
}>

/** The wall time, and that of the monotonic clock. */
type Now = Readonly<{ nowMs: number; monotonicMs: number }>

/** The entries of one alert. Its times are on the monotonic clock. */
type Tracked = {
  record: ReportedRecord
  listedAtMs: number
  /** The time from which `ruleLookbacks` count: when the entry was first seen, or when a rule last reported it. */
  awaitedSinceMs: number
  /** What was last sent; null while the server has not sent this alert. */
  sent: OutgoingAlert | null
  /** Whether a user has dismissed or exempted the entry since it was last listed. */
  isWaived: boolean
}

/** How long a rule gets to notice a fault: a scrape and an evaluation at the default intervals, and a reserve. */
const ruleLookbacks = 0.6
/** An alert outlasts its entry by this time, so that a receiver that fails now and then notifies only once. */
const keepLookbacks = 2
/**
 * The same for the faults of the server and for waived entries, in intervals. It lets all nodes see that an entry has
 * ended before one of them resolves its alert.
 */
const keepIntervals = 4
/** How long an alert lasts after that, if the server sends nothing more. */
const validityMs = 4 * minuteMs

export class BlindSpotAlerts {
  readonly #deps: AlertDependencies
  /** By the labels of the alert. */
  readonly #tracked = new Map<string, Tracked>()

  constructor(deps: AlertDependencies) {
    this.#deps = deps
  }

  /** To be called before the checks of a round, which may end a dismissed record. */
  noteWaivers(isWaived: (record: ReportedRecord) => boolean): void {
    for (const tracked of this.#tracked.values()) tracked.isWaived ||= isWaived(tracked.record)
  }

  /** Returns the alerts to send: those that fire, and those that have just ended. */
  update(listed: readonly ReportedRecord[], now: Now): OutgoingAlert[] {
    const { nowMs, monotonicMs } = now
    const outgoing: OutgoingAlert[] = []

    const byAlert = Map.groupBy(withinLimit(listed), (record) => labelsKey(alertLabelsOf(record)))
    for (const [key, records] of byAlert) {
      const record = records[0]!
      const listing = { record, listedAtMs: monotonicMs, isWaived: false }
      const tracked = this.#tracked.getOrInsert(key, { ...listing, awaitedSinceMs: monotonicMs, sent: null })
      Object.assign(tracked, listing)
      if (tracked.sent === null && !this.#isDue(tracked, now)) continue
      tracked.sent = this.#alertOf(tracked, nowMs)
      outgoing.push(tracked.sent)
    }

    for (const [key, tracked] of this.#tracked) {
      const { listedAtMs, sent } = tracked
      if (byAlert.has(key) || (sent !== null && monotonicMs - listedAtMs < this.#keepMs(tracked))) continue
      this.#tracked.delete(key)
      if (sent !== null) outgoing.push({ ...sent, startsAtMs: Math.min(sent.startsAtMs, nowMs), endsAtMs: nowMs })
    }
    return outgoing
  }

  #isDue(tracked: Tracked, { nowMs, monotonicMs }: Now): boolean {
    const { rulesReading, lookbackMs } = this.#deps
    const { record } = tracked
    const isOwn = isServerFault(record.kind)
    const rules = rulesReading([...(record.report.metrics ?? []), ...(isOwn ? [] : [blindSpotMetricName])])
    // After the clock was set back, the wall time alone would never be due
    const ageMs = Math.max(nowMs - record.sinceMs, monotonicMs - tracked.awaitedSinceMs)
    const ruleMs = ruleLookbacks * lookbackMs

    const isReporting = ({ forMs, alerts }: ReportingRule): boolean =>
      alerts.some((alert) => {
        const isFiring = alert.state === 'firing' && alert.validUntilMs !== null && alert.validUntilMs > nowMs
        const willFire =
          alert.state === 'pending' && ageMs < alertForMs(labelValue(alert.annotations, forAnnotation), forMs) + ruleMs
        return (isFiring || willFire) && this.#concerns(alert, record)
      })
    if (rules.some(isReporting)) tracked.awaitedSinceMs = monotonicMs
    if (rules.length > 0 && monotonicMs - tracked.awaitedSinceMs < ruleMs) return false

    // A fault of the server has had its wait before it was listed
    return isOwn || ageMs >= lookbackMs
  }

  /** Whether a rule's alert is about this entry, and not about an older fault of the same kind elsewhere. */
  #concerns({ labels, beganAtMs }: Alert, record: ReportedRecord): boolean {
    if (labelValue(labels, 'subject') === '') return beganAtMs >= record.sinceMs - this.#deps.lookbackMs
    return labelPairs(alertLabelsOf(record)).every(([name, value]) => ['', value].includes(labelValue(labels, name)))
  }

  #keepMs({ record, isWaived }: Tracked): number {
    const { lookbackMs, intervalMs } = this.#deps
    return Math.max(keepIntervals * intervalMs, isWaived || isServerFault(record.kind) ? 0 : keepLookbacks * lookbackMs)
  }

  #alertOf(tracked: Tracked, nowMs: number): OutgoingAlert {
    const { record, sent } = tracked
    const { externalUrl } = this.#deps
    return {
      labels: labelsOf(record),
      annotations: labelsFromObject({
        summary: summaryOf(record),
        description: record.report.message,
        runbook_url: `${externalUrl}/${manualLink('runbook-server#there-is-a-blind-spot')}`,
      }),
      startsAtMs: Math.min(sent?.startsAtMs ?? nowMs, nowMs),
      endsAtMs: nowMs + this.#keepMs(tracked) + validityMs,
      generatorUrl: `${externalUrl}/`,
    }
  }
}

function labelsOf(record: ReportedRecord): Labels {
  // Whatever a silent sender or an unscraped target stands for may be down, which `up` would report as critical
  const mayBeDown = record.kind === 'silent-sender' || record.kind === 'unscraped-target'
  const severity = record.report.severity ?? (mayBeDown ? 'critical' : 'warning')
  return withLabel(withLabel(alertLabelsOf(record), 'alertname', 'BlindSpot'), 'severity', severity)
}

function summaryOf({ kind, report: { subject } }: ReportedRecord): string {
  if (isServerFault(kind)) return subject
  switch (kind) {
    case 'silent-sender':
      return `No samples arrive from ${subject}`
    case 'empty-job':
      return `The ${subject} has lost all its targets`
    case 'unscraped-target':
      return `No node scrapes ${subject}`
    case 'dead-rule':
      return `The rule ${subject} can no longer have a result`
    case 'failing-receiver':
      return `Notifications to ${subject} are not delivered`
  }
}
