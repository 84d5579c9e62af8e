// The settings that say how an added target is monitored, and the kinds of targets that have each.
import type { AddedKind, TargetSettings } from './added-targets.ts'

export type SettingName = (typeof ofExporters | typeof ofChecks)[number]
export type MonitoringSettings = Pick<TargetSettings, SettingName>

/** These apply to the metrics of a node exporter. */
export const thresholdNames = ['diskPercent', 'memoryPercent', 'cpuPercent'] as const

const ofNetwork = ['downAfter', 'interval', 'timeout', 'severity', 'behind'] as const
const ofExporters = [...ofNetwork, ...thresholdNames] as const
const ofChecks = [...ofNetwork, 'slowAbove', 'objective'] as const

export const settingNames: readonly SettingName[] = [...ofChecks, ...thresholdNames]

export const settingsByKind: Readonly<Record<AddedKind, readonly SettingName[]>> = {
  machine: ofExporters,
  exporter: ofExporters,
  site: ofChecks,
  tcp: ofChecks,
  tls: ofChecks,
  ping: ofChecks,
  // Nothing is contacted, and the grace says how long to wait
  cron: ['severity'],
}

export const severities = ['critical', 'warning', 'info'] as const

/** The value of `machine` for a target that belongs to none. */
export const noMachine = 'none'

/** The value of `team` that takes a target's team away. */
export const noTeam = 'none'

/** The value with which `promhive add --replace` takes a setting, a login or a proxy away. */
export const noSetting = 'none'

/** The name of a setting on the command line, without the leading dashes. */
export const flagOf = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
