// Metrics of alerts, groups and configurations, with Alertmanager's names.
import type { AlertIdentity } from '../../src/alerting/alertmanager/alerts/alert.ts'
import { isResolved } from '../../src/alerting/alertmanager/alerts/alert.ts'
import type { AlertGroup } from '../../src/alerting/alertmanager/routing/alert-group.ts'
import type { MetricFamily, MetricsRegistry } from '../../src/core/base/metrics.ts'

export type MetricsOptions = Readonly<{
  alertsPerNameMax: number
  groups: () => readonly AlertGroup[]
  nowMs: () => number
  /** Adds the label `group_key` to alertmanager_alerts (--enable-feature=group-key-in-metrics). */
  hasGroupKeyLabel: boolean
  /** Adds the label `alertname` to alertmanager_alerts_limited_total (--enable-feature=alert-names-in-metrics). */
  hasAlertNameLabel: boolean
}>

type State = 'active' | 'suppressed' | 'unprocessed'
const states: readonly State[] = ['active', 'suppressed', 'unprocessed']

const groupFailureCounters = [
  [
    'alertmanager_dispatcher_aggregation_group_creation_given_up_total',
    'Number of alerts dropped because aggregation group creation exceeded the retry limit.',
  ],
  [
    'alertmanager_dispatcher_aggregation_group_creation_retries_total',
    'Number of CAS retries while creating aggregation groups under contention.',
  ],
  [
    'alertmanager_dispatcher_aggregation_group_limit_reached_total',
    'Number of times when dispatcher failed to create new aggregation group due to limit.',
  ],
] as const

export class AlertmanagerMetrics {
  readonly #options: MetricsOptions
  readonly #firing
  readonly #resolved
  readonly #invalid
  readonly #limited
  readonly #receivers
  readonly #integrations
  readonly #inhibitionRules
  readonly #processing
  /** Counts the alerts passed to the dispatcher and to the inhibitor. Both get every alert. */
  readonly #subscriberWrites

  constructor(metrics: MetricsRegistry, options: MetricsOptions) {
    this.#options = options
    const received = metrics.counter('alertmanager_alerts_received_total', 'The total number of received alerts.', [
      'status',
      'version',
    ])
    this.#firing = received.labels('firing', 'v2')
    this.#resolved = received.labels('resolved', 'v2')
    this.#invalid = metrics
      .counter('alertmanager_alerts_invalid_total', 'The total number of received alerts that were invalid.', [
        'version',
      ])
      .labels('v2')
    this.#limited = metrics.counter(
      'alertmanager_alerts_limited_total',
      'Total number of alerts that were dropped due to per alert name limit or the limit of their memory',
      options.hasAlertNameLabel ? ['alertname'] : [],
    )
    metrics
      .gauge('alertmanager_alerts_per_alert_limit', 'Current limit on number of alerts per alert name')
      .set(options.alertsPerNameMax)
    this.#receivers = metrics.gauge('alertmanager_receivers', 'Number of configured receivers.')
    this.#integrations = metrics.gauge('alertmanager_integrations', 'Number of configured integrations.')
    this.#inhibitionRules = metrics.gauge('alertmanager_inhibition_rules', 'Number of configured inhibition rules.')
    const noQuantiles: readonly number[] = []
    this.#processing = metrics.summary(
      'alertmanager_dispatcher_alert_processing_duration_seconds',
      'Summary of latencies for the processing of alerts.',
      noQuantiles,
    )
    const subscriberWrites = metrics.counter(
      'alertmanager_alerts_subscriber_channel_writes_total',
      'Number of times alerts were written to subscriber channels',
      ['subscriber'],
    )
    this.#subscriberWrites = [subscriberWrites.labels('dispatcher'), subscriberWrites.labels('inhibitor')]
    // These counters are always 0, because creating a group cannot fail and the number of groups is not limited. They
    // exist so that alerting rules written for Alertmanager find their series.
    for (const [name, help] of groupFailureCounters) metrics.counter(name, help)
    metrics.collect(() => this.#collect())
  }

  countReceived(isResolvedAlert: boolean): void {
    const counter = isResolvedAlert ? this.#resolved : this.#firing
    counter.inc()
  }
  countInvalid(): void {
    this.#invalid.inc()
  }
  /** Counts an alert that a limit has refused. */
  countLimited(alertName: string): void {
    const labelValues = this.#options.hasAlertNameLabel ? [alertName] : []
    this.#limited.labels(...labelValues).inc()
  }
  /** Records that this number of alerts took this long to be assigned to their groups. */
  observeProcessing(alerts: number, seconds: number): void {
    for (const counter of this.#subscriberWrites) counter.inc(alerts)
    for (let i = 0; i < alerts; i++) this.#processing.observe(seconds / alerts)
  }
  setConfigured(counts: Readonly<{ receivers: number; integrations: number; inhibitionRules: number }>): void {
    this.#receivers.set(counts.receivers)
    this.#integrations.set(counts.integrations)
    this.#inhibitionRules.set(counts.inhibitionRules)
  }

  #collect(): MetricFamily[] {
    const groups = this.#options.groups()
    const gauge = (name: string, help: string, samples: MetricFamily['samples']): MetricFamily => ({
      name,
      help,
      kind: 'gauge',
      samples,
    })
    return [
      gauge(
        'alertmanager_alerts',
        'How many alerts by state.',
        this.#options.hasGroupKeyLabel ? this.#samplesByGroup(groups) : this.#samplesByState(groups),
      ),
      gauge('alertmanager_dispatcher_aggregation_groups', 'Number of active aggregation groups', [
        { suffix: '', labels: [], value: groups.length },
      ]),
    ]
  }

  #samplesByGroup(groups: readonly AlertGroup[]): MetricFamily['samples'] {
    // Routes with the same matchers have groups with the same key
    return [...Map.groupBy(groups, ({ key }) => key)].flatMap(([key, groupsWithKey]) =>
      this.#samplesByState(groupsWithKey).map((sample) => ({
        ...sample,
        labels: ['group_key', key, ...sample.labels],
      })),
    )
  }

  /**
   * Counts each alert once, even if it is in several groups: as suppressed if any group has muted it, otherwise as
   * active if any group has processed it.
   */
  #samplesByState(groups: readonly AlertGroup[]): MetricFamily['samples'] {
    const stateByAlert = new Map<AlertIdentity, State>()
    const rank: Readonly<Record<State, number>> = { unprocessed: 0, active: 1, suppressed: 2 }
    for (const group of groups) {
      for (const [alert, state] of this.#statesOf(group)) {
        const before = stateByAlert.get(alert)
        if (before === undefined || rank[state] > rank[before]) stateByAlert.set(alert, state)
      }
    }
    const counts: Record<State, number> = { active: 0, suppressed: 0, unprocessed: 0 }
    for (const state of stateByAlert.values()) counts[state]++
    return states.map((state) => ({ suffix: '', labels: ['state', state], value: counts[state] }))
  }

  *#statesOf(group: AlertGroup): Generator<[AlertIdentity, State]> {
    const nowMs = this.#options.nowMs()
    for (const alert of group.alerts())
      if (!isResolved(alert, nowMs)) yield [alert.identity, group.stateOf(alert.identity)]
  }
}
