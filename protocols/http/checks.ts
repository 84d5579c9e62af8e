// What the server, the tools and the web application all know about checks: their kinds, the metrics that say why one
// fails, and the route to which cron jobs report. docs/reference/checks.md describes them.

export const checkKinds = ['http', 'tcp', 'tls', 'ping', 'cron'] as const
export type CheckKind = (typeof checkKinds)[number]

/** The metrics that checks have besides those of the blackbox exporter, such as `probe_success`. */
export const checkMetrics = {
  /** Always 1, with the label `kind`. */
  info: 'promhive_check_info',
  /** 1 if the server could not run the check, as without a ping program. There is no `probe_success` then. */
  error: 'promhive_check_error',
  /** 1, with the label `cause`. It exists only while the check fails or cannot run. */
  cause: 'promhive_check_cause',
  /** The whole lifetime of the certificate whose expiry `probe_ssl_last_chain_expiry_timestamp_seconds` has. */
  certificateLifetime: 'promhive_check_certificate_lifetime_seconds',
  /** When a cron job will count as late. */
  deadline: 'promhive_check_deadline_timestamp_seconds',
  /** How much of that deadline a cron job has gained because the server was down; usually 0. */
  postponed: 'promhive_check_postponed_seconds',
  /** While a cron job is late: the deadline of the newest run that it has not reported. */
  missed: 'promhive_check_missed_deadline_timestamp_seconds',
  /** While a cron job is late: the time from which a report belongs to its next run, and not to the missed one. */
  nextRun: 'promhive_check_next_run_timestamp_seconds',
  /** Absent until a cron job has reported. */
  lastReport: 'promhive_check_last_report_timestamp_seconds',
  /** Absent until a cron job has succeeded. */
  lastSuccess: 'promhive_check_last_success_timestamp_seconds',
  /** 1. It exists only while a maintenance window covers the check. */
  maintenance: 'promhive_check_maintenance',
  /** 1. It exists only while the check fails, and only silences that were not made for it mute its alert. */
  muted: 'promhive_check_muted',
} as const

/** A cron job posts a form with `token` and `exit_code` to this path, followed by a slash and its name. */
export const cronReportPath = '/api/v1/cron'
