// The API with which administrators add machines and checks, as `promhive add` does.

export const addedTargetsPath = 'api/promhive/added_targets'

/** A `machine` stands for the exporters on it, and a `site` is checked by HTTP. */
export type AddedKind = 'machine' | 'exporter' | 'site' | 'tcp' | 'tls' | 'ping' | 'cron'

/** The argument and the flags of `promhive add`. An empty text counts as absent. */
export type TargetSettings = Readonly<{
  /** A host, the address of an exporter, or a URL with the scheme http, https, tcp, tls, ping or cron. */
  target: string
  /** Shown on pages and in notifications, instead of the host or URL. */
  name?: string
  /** The label `job`, except for a site. */
  job?: string
  /** The label `machine`, or `none`. Default: that of the host, or in a change, the present one. */
  machine?: string
  /** The label `team`, or `none`. Default: none, or in a change, the present one. */
  team?: string
  /** Text that the page of a site must contain. */
  keyword?: string
  /** The HTTP statuses of a site, such as `200,401` or `200-399`. Default: any from 200 to 299. */
  status?: string
  /** Accepts any certificate. */
  insecure?: boolean
  /** How often a cron job runs, such as `1d`. */
  every?: string
  /** When it runs, in place of `every`: the expression from its crontab, such as `0 4 * * 1-5`. */
  schedule?: string
  /** The time zone of its machine, such as `Europe/Berlin`. Default: the server's. */
  timezone?: string
  /** How late a cron job may be. */
  grace?: string
  /** How long the target may fail before it pages, such as `2m`. */
  downAfter?: string
  /** How often it is scraped or checked. Default: as its job. */
  interval?: string
  /** How long a scrape or a check may take. */
  timeout?: string
  /** The label `severity` of the alert for its failure: `critical`, `warning` or `info`. */
  severity?: string
  /** The response time above which a check is slow, such as `500ms`. */
  slowAbove?: string
  /** The share of 30 days that a check must be up, in percent, such as `99.9`. */
  objective?: string
  /** How full a machine's disks may be, from 1 to 100. */
  diskPercent?: string
  /** How full its memory may be. */
  memoryPercent?: string
  /** How busy its CPUs may be. */
  cpuPercent?: string
  /** The machine or target without which this one cannot be reached. */
  behind?: string
}>

export type AddedTarget = Readonly<{
  id: string
  /** Changes with `settings`. */
  version: string
  kind: AddedKind
  /** The label `instance`. */
  instance: string
  /** The label `machine`; null if it has none. */
  machine: string | null
  /** The node of a hive to which a loopback address refers; otherwise null. */
  node: string | null
  settings: TargetSettings
}>

export type AddedTargets = Readonly<{
  targets: readonly AddedTarget[]
  /** Why the server cannot save changes; null if it can. */
  readOnlyReason: string | null
}>

export type TargetTrial = Readonly<{
  kind: AddedKind
  /** Why the target is down; null if it is not. */
  problem: string | null
  /**
   * Why saving would fail or add nothing; null if it would not. `existing` is the added target with this address, if it
   * can be changed instead.
   */
  conflict: Readonly<{ problem: string; existing: AddedTarget | null }> | null
  /** What would be saved. A machine has a target for each of its exporters. */
  targets: readonly Readonly<{ instance: string; detail: string; node: string | null }>[]
  warnings: readonly string[]
}>

export type SavedTargets = Readonly<{
  targets: readonly Readonly<{
    id: string
    instance: string
    /** False if the target had been added before, and nothing was written. */
    isNew: boolean
    /** The command with which a cron job reports, if it has got a new token. The server cannot show it again. */
    cronCommand: string | null
  }>[]
  warnings: readonly string[]
}>
