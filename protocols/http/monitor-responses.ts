// The response of /api/v1/status/monitors. A monitor is a Kubernetes resource of prometheus-operator that the server
// reads, such as a ServiceMonitor or a PrometheusRule.

/**
 * `used`: it is scraped or evaluated. `rejected`: it is invalid. `unselected`: the selectors exclude it.
 * `waiting`: a Secret is still being read.
 */
export type MonitorState = 'used' | 'rejected' | 'unselected' | 'waiting'

export type MonitorStatus = Readonly<{
  kind: string
  namespace: string
  name: string
  state: MonitorState
  /** Why the monitor is not used or has no targets; '' if it is used and has some. */
  reason: string
  /** The names of its scrape jobs. */
  scrapePools: readonly string[]
  /** The number of targets that these jobs scrape now. */
  targets: number
  ruleGroups: number
}>

export type MonitorsStatus = Readonly<{
  /** Messages of the API server about kinds of resources that can't be read. */
  problems: readonly Readonly<{ kind: string; namespace: string; message: string }>[]
  /** Rejected ones come first. */
  resources: readonly MonitorStatus[]
}>
