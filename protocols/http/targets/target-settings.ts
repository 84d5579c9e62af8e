// The settings that say how an added target is monitored, and the kinds of targets that have each.
import type { AddedKind } from './added-targets.ts'

/** An empty text counts as absent. */
export type MonitoringSettings = Readonly<{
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
  /** How full a machine's disks may be, from 1 to 100. */
  diskPercent?: string
  /** How full its memory may be. */
  memoryPercent?: string
  /** How busy its CPUs may be. */
  cpuPercent?: string
  /** The machine or target without which this one cannot be reached. */
  behind?: string
}>
export type SettingName = keyof MonitoringSettings

/** These apply to the metrics of a node exporter. */
export const thresholdNames = ['diskPercent', 'memoryPercent', 'cpuPercent'] as const

const ofNetwork = ['downAfter', 'interval', 'timeout', 'severity', 'behind'] as const
const ofExporters = [...ofNetwork, ...thresholdNames] as const
const ofChecks = [...ofNetwork, 'slowAbove'] as const

export const settingNames: readonly SettingName[] = [...ofChecks, ...thresholdNames]

export const settingsByKind: Readonly<Record<AddedKind, readonly SettingName[]>> = {
  machine: ofExporters,
  exporter: ofExporters,
  site: ofChecks,
  tcp: ofChecks,
  tls: ofChecks,
  ping: ofChecks,
  // Nothing is contacted, and the grace says how long to wait
  cron: ['severity', 'behind'],
}

export const severities = ['critical', 'warning', 'info'] as const

/** The value of `machine` for a target that belongs to none. */
export const noMachine = 'none'

/** The name of a setting on the command line, without the leading dashes. */
export const flagOf = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
