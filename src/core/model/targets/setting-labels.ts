// The labels in a target's file that hold its settings. Those that begin with `__` reach no series, so a change of a
// setting keeps the target's series and alerts. The interval and the timeout have Prometheus' own labels.

/** The machine that an exporter runs on, or that a check concerns. Its series and alerts have this label. */
export const machineLabel = 'machine'

/** Who is responsible for a target. Its series and alerts have this label, by which they reach the team's channels. */
export const teamLabel = 'team'

export const settingLabels = {
  /** How long the target may fail before it pages, as a duration. */
  downAfter: '__promhive_down_after__',
  /** The label `severity` of the alerts for its failure. */
  severity: '__promhive_severity__',
  /** The response time above which a check is slow, as a duration. */
  slowAbove: '__promhive_slow_above__',
  /** The share of the time that a check must be up, in percent. */
  objective: '__promhive_objective__',
  /** How full or busy a machine may be, as numbers from 1 to 100. */
  diskPercent: '__promhive_disk_percent__',
  memoryPercent: '__promhive_memory_percent__',
  cpuPercent: '__promhive_cpu_percent__',
  /** The machine, or the `instance` of the target, without which this one cannot be reached. */
  behind: '__promhive_behind__',
} as const

/** A JSON list of `FormerName`, the newest last. */
export const formerNamesLabel = '__promhive_former_names__'

/** The labels that a target had until it was changed. `machine` is '' if it had none. */
export type FormerName = Readonly<{
  job: string
  instance: string
  machine: string
  /** Absent unless the change gave it another team; '' if it had none. */
  team?: string
  untilMs: number
}>
