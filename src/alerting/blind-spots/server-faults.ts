// The faults of the server itself that lose samples or alerts, and their texts. src/server/blind-spots/server-faults.ts
// finds them. Times are multiples of --query.lookback-delta, which is five minutes by default.
import type { ServerFaultKind } from '../../../protocols/http/blind-spots.ts'

export type ServerFault = Readonly<{
  kind: ServerFaultKind
  /** Tells the faults of a kind apart. It is a label of the entry. */
  cause: string
  severity: 'critical' | 'warning'
  /** How long the fault must last before it is listed. */
  afterLookbacks: number
  /** The title of the notification. It must not change while the fault lasts, because it is a label of the alert. */
  subject: (node: string) => string
  advice: string
  /** The metrics by which an alerting rule can report the same fault. */
  metrics?: readonly string[]
  /** Set if an outage may not notify anybody meanwhile: how long the fault must last before the heartbeat stops. */
  heartbeatLookbacks?: number
}>

/** A fault that the first of its metrics shows. */
export type MetricFault = ServerFault &
  Readonly<{
    metrics: readonly [string, ...string[]]
    /** Selects the series of the metric by one label. Default: all. */
    selects?: readonly [name: string, values: readonly string[]]
    /** `grewWithin` is for a counter, in lookbacks. `unless` names a registered counter that must not have grown. */
    holds: 'if-positive' | 'if-zero' | Readonly<{ grewWithin: number; unless?: string }>
  }>

const halfMinute = 0.1
const oneMinute = 0.2
const oneHour = 12

const storageFailing = (cause: string) =>
  ({
    cause,
    severity: 'critical',
    afterLookbacks: halfMinute,
    metrics: ['promhive_storage_failing'],
    selects: ['cause', [cause]],
    holds: 'if-positive',
  }) as const

const failedReload = (cause: string, metric: string) =>
  ({
    kind: 'invalid-file',
    cause,
    severity: 'warning',
    afterLookbacks: oneMinute,
    metrics: [metric],
    holds: 'if-zero',
  }) as const

export const diskFull: MetricFault = {
  ...storageFailing('disk-full'),
  kind: 'failing-disk',
  subject: (node) => `The data disk of ${node} is full`,
  advice: 'New samples cannot be stored. Free some space, or enlarge the disk.',
}

export const metricFaults: readonly MetricFault[] = [
  diskFull,
  {
    ...storageFailing('disk-error'),
    kind: 'failing-disk',
    subject: (node) => `The data disk of ${node} fails, or is gone`,
    advice: 'New samples cannot be stored. The log has the error.',
  },
  {
    ...storageFailing('clock'),
    kind: 'wrong-clock',
    subject: (node) => `The clock of ${node} is wrong, or was set back`,
    advice: 'New samples may not be stored until it is right, and has passed the newest stored ones.',
  },
  {
    kind: 'failing-rule',
    cause: 'no-samples',
    severity: 'critical',
    afterLookbacks: halfMinute,
    metrics: ['promhive_rules_lack_samples'],
    holds: 'if-positive',
    heartbeatLookbacks: 0,
    subject: (node) => `New samples do not reach the rules of ${node}`,
    advice: 'An outage would not fire an alert. Repair the disk or the clock.',
  },
  {
    kind: 'failing-alertmanager',
    cause: 'unreachable',
    severity: 'critical',
    afterLookbacks: 1 + oneMinute,
    metrics: ['prometheus_notifications_errors_total'],
    holds: { grewWithin: 1, unless: 'prometheus_notifications_sent_total' },
    subject: (node) => `No Alertmanager takes the alerts of ${node}`,
    advice: 'Nobody is notified meanwhile. The log has the error.',
  },
  {
    kind: 'failing-disk',
    cause: 'slow',
    severity: 'critical',
    afterLookbacks: 1 + oneMinute,
    metrics: ['promhive_appends_refused_total'],
    holds: { grewWithin: 1 },
    subject: (node) => `The data disk of ${node} does not keep up`,
    advice: 'Scrapes are lost. Stop other work on the disk, use a faster one, or scrape less often.',
  },
  {
    kind: 'failing-disk',
    cause: 'compaction',
    severity: 'warning',
    afterLookbacks: oneHour,
    metrics: ['prometheus_tsdb_compactions_failed_total'],
    holds: { grewWithin: oneHour / 2 },
    subject: (node) => `${node} cannot write or merge blocks`,
    advice: 'Its memory or its disk will fill up. The log says why.',
  },
  {
    kind: 'failing-disk',
    cause: 'alertmanager-state',
    severity: 'warning',
    afterLookbacks: 1,
    metrics: ['promhive_alertmanager_storage_failing'],
    holds: 'if-positive',
    subject: (node) => `The Alertmanager of ${node} cannot save its state`,
    advice: 'A restart would lose silences or unsent notifications. The log has the error.',
  },
  {
    kind: 'damaged-data',
    cause: 'disk',
    severity: 'critical',
    afterLookbacks: 1,
    metrics: ['promhive_storage_losses'],
    holds: 'if-positive',
    subject: (node) => `Stored samples of ${node} are damaged or missing`,
    advice: 'Check the disk. The log names the files, and a backup may still have the samples.',
  },
  {
    kind: 'damaged-data',
    cause: 'bucket',
    severity: 'warning',
    afterLookbacks: oneHour / 2,
    metrics: ['promhive_history_blocks_damaged'],
    holds: 'if-positive',
    subject: (node) => `${node} cannot read some blocks in the bucket`,
    advice: 'The page History names them.',
  },
  {
    kind: 'failing-bucket',
    cause: 'down',
    severity: 'warning',
    afterLookbacks: 3,
    metrics: ['promhive_history_bucket_up'],
    holds: 'if-zero',
    subject: (node) => `${node} cannot use the bucket`,
    advice: 'Queries of old samples fail, and the disk fills up. The page History says why.',
  },
  {
    kind: 'failing-bucket',
    cause: 'uploads',
    severity: 'critical',
    afterLookbacks: 3 * oneHour,
    metrics: ['promhive_history_uploads_waiting'],
    holds: 'if-positive',
    subject: (node) => `The uploads of ${node} to the bucket have stalled`,
    advice: 'The blocks stay on the disk, which fills up. The page History says why.',
  },
  {
    kind: 'failing-remote-write',
    cause: 'backlog',
    severity: 'critical',
    afterLookbacks: 0,
    metrics: ['promhive_remote_write_dropped_backlogs_total'],
    // The backlog of a removed endpoint is dropped on purpose
    selects: ['reason', ['limit', 'lost']],
    holds: { grewWithin: oneHour },
    subject: (node) => `${node} has dropped a backlog of remote write`,
    advice: 'These samples will not reach the endpoint. The log names it.',
  },
  {
    kind: 'failing-remote-write',
    cause: 'refused',
    severity: 'warning',
    afterLookbacks: 3,
    metrics: ['prometheus_remote_storage_samples_failed_total'],
    holds: { grewWithin: 1 },
    subject: (node) => `Remote write of ${node} keeps losing samples`,
    advice: 'An endpoint refuses them. The log has its response.',
  },
  {
    kind: 'failing-status-page',
    cause: 'publishing',
    severity: 'warning',
    afterLookbacks: 1,
    metrics: ['promhive_status_page_failing_destinations'],
    holds: 'if-positive',
    subject: (node) => `${node} cannot publish the status page`,
    advice: 'Visitors may see no current status, and no new notes. `promhive status-page list` says why.',
  },
  {
    ...failedReload('configuration', 'prometheus_config_last_reload_successful'),
    subject: (node) => `The configuration of ${node} does not load`,
    advice: 'The previous one stays in use, and a restart may fail. The log names the file and the line.',
  },
  {
    ...failedReload('alertmanager', 'alertmanager_config_last_reload_successful'),
    subject: (node) => `The Alertmanager's configuration of ${node} does not load`,
    advice: 'The previous one stays in use, and a restart may fail. The log names the line.',
  },
  {
    ...failedReload('access', 'promhive_access_file_last_reload_successful'),
    subject: (node) => `The access file of ${node} does not load`,
    advice: 'The previous one stays in force, with users that you have removed, and a restart fails. The log says why.',
  },
  {
    kind: 'invalid-file',
    cause: 'targets',
    severity: 'warning',
    // An unchanged file is read again every five minutes
    afterLookbacks: 3,
    metrics: ['prometheus_sd_file_read_errors_total'],
    holds: { grewWithin: 2 },
    subject: (node) => `A file of targets of ${node} does not load`,
    advice: 'Its new targets are not scraped. The page Service discovery names the file.',
  },
  {
    kind: 'invalid-file',
    cause: 'saved-rules',
    severity: 'warning',
    afterLookbacks: 1,
    metrics: ['promhive_saved_rule_groups_invalid'],
    holds: 'if-positive',
    subject: (node) => `Saved rule groups of ${node} have become invalid`,
    advice: 'They are not evaluated. The web application names them.',
  },
  {
    kind: 'invalid-file',
    cause: 'saved-documents',
    severity: 'warning',
    afterLookbacks: 1,
    metrics: ['promhive_saved_documents_unreadable'],
    holds: 'if-positive',
    subject: (node) => `Saved rule groups, routes or dashboards of ${node} cannot be read`,
    advice: 'They have no effect. The web application names their files.',
  },
]

export const diskFilling: ServerFault = {
  kind: 'failing-disk',
  cause: 'almost-full',
  severity: 'warning',
  afterLookbacks: 1,
  subject: (node) => `The data disk of ${node} will soon be full`,
  advice: 'Free some space, enlarge the disk, or shorten the retention. The page Storage shows what takes the space.',
}

export const unreadableDirectory: ServerFault = {
  kind: 'invalid-file',
  cause: 'directory',
  severity: 'critical',
  afterLookbacks: 0,
  heartbeatLookbacks: 0,
  subject: (node) => `${node} cannot read a directory of rules or jobs`,
  advice: 'Let the user of the server read it, and reload.',
}

const refusals = {
  kind: 'refused-series',
  afterLookbacks: 0,
  metrics: ['promhive_series_limit_refused_samples_total'],
  advice: 'Alerts miss these series. Drop the metric that has grown, or raise the limit.',
} as const

/** The limit on all series, by their number or their memory. */
export const refusedByServer: ServerFault = {
  ...refusals,
  cause: 'server',
  severity: 'critical',
  // A single refusal is listed for one lookback, and must not stop it
  heartbeatLookbacks: 2,
  subject: (node) => `${node} is at its series limit, and refuses new series`,
}

/** A limit of the operator's for the series with one label, such as those of a job or a tenant. */
export const refusedByLabel = (selector: string): ServerFault => ({
  ...refusals,
  cause: 'label',
  severity: 'warning',
  subject: (node) => `${node} refuses new series of ${selector}`,
})

const ruleFailures = 'prometheus_rule_evaluation_failures_total'

export const failingGroup = (group: string): ServerFault => ({
  kind: 'failing-rule',
  cause: 'error',
  severity: 'warning',
  afterLookbacks: 3,
  metrics: [ruleFailures],
  subject: (node) => `A rule of the group ${group} fails on ${node}`,
  advice: 'Alerts that depend on it cannot fire. The page Rules shows the error.',
})

export const rulesWithoutData: ServerFault = {
  kind: 'failing-rule',
  cause: 'unavailable',
  severity: 'critical',
  afterLookbacks: 1,
  metrics: [ruleFailures, 'promhive_cluster_shards_away'],
  subject: (node) => `Rules on ${node} cannot read or store their samples`,
  advice: 'Their alerts can neither begin nor end. The page Rules shows the error.',
}

export const droppedAlerts = (rule: string): ServerFault => ({
  kind: 'failing-rule',
  cause: 'dropped-alerts',
  severity: 'critical',
  afterLookbacks: 0,
  subject: (node) => `The rule ${rule} has more alerts than fit into the memory of ${node}`,
  advice: 'Aggregate its alerts, or raise the memory limit.',
})
