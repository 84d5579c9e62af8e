// Finds the settings of a target that have no effect, because the built-in rule that reads them does not run.
import type { AddedKind } from '../../../protocols/http/targets/added-targets.ts'
import { flagOf, settingNames, type MonitoringSettings } from '../../../protocols/http/targets/target-settings.ts'
import { fastBurnAlert } from '../../config/built-in-rules/budgets.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { inSlices, type FilesContext } from './context.ts'
import { loadInstalledRules } from './installed-rules.ts'

const failureRules: Readonly<Record<AddedKind, string>> = {
  machine: 'TargetDown',
  exporter: 'TargetDown',
  site: 'SiteDown',
  tcp: 'PortDown',
  tls: 'PortDown',
  ping: 'PingFailed',
  cron: 'CronJobFailed',
}

/** Matches the names of the series by which rules read settings. */
const settingMetric = /\bpromhive_(target_|check_objective_)/

export async function warningsOfSettings(
  settings: MonitoringSettings,
  kind: AddedKind,
  config: PrometheusConfig,
  context: FilesContext,
): Promise<string[]> {
  const ruleNames: MonitoringSettings = {
    downAfter: failureRules[kind],
    severity: failureRules[kind],
    slowAbove: 'ResponseSlow',
    objective: fastBurnAlert,
    diskPercent: 'DiskAlmostFull',
    memoryPercent: 'MemoryAlmostFull',
    cpuPercent: 'CpuBusy',
  }
  const given = settingNames.filter((setting) => settings[setting] !== undefined && setting in ruleNames)
  if (given.length === 0) return []

  const { groups } = await inSlices(loadInstalledRules(config, context), context)
  const rules = groups.flatMap(({ file, rules: members }) => members.map((rule) => ({ ...rule, file })))
  return given.flatMap((setting) => {
    const name = ruleNames[setting]
    const namesakes = rules.filter((rule) => rule.name === name)
    if (namesakes.some(({ origin, expr }) => origin !== undefined || settingMetric.test(expr))) return []

    const [own] = namesakes
    const reason = own === undefined ? `the rule ${name} does not run` : `your rule ${name} in ${own.file} ignores it`
    // Reports show an objective without any rule
    const lack = setting === 'objective' ? 'causes no page' : 'has no effect'
    return `"${flagOf(setting)}" ${lack}, because ${reason}. \`promhive rules ${name}\` prints one that uses it.`
  })
}
