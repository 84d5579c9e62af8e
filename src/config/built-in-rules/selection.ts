// Decides which built-in rules a configuration gets.
//
//   it has                          it gets
//   built_in_rules.all              all of them
//   built_in_rules.services         of the rules of services, only those of the listed ones
//   a job of checks                 those for checks, restricted to checks
//   a job for added targets         those that act only on a target's settings
//   an unedited starter rule        the present version in its place, with the value that `init` chose
//   one that only `init` wrote      the rules of services that no earlier release had
import type { AlertingRuleOptions, RuleOptions } from '../../alerting/rules/options.ts'
import { checkAnnotation } from '../../alerting/rules/selectors/needs.ts'
import { labelValue, withLabel } from '../../core/model/labels.ts'
import { joinDirectory } from '../../core/schema/schema.ts'
import { supportLabel } from '../../ingest/checks/definition.ts'
import { baseDirectoryOf } from '../config-files.ts'
import { targetDirectories } from '../init-layout.ts'
import type { PrometheusConfig } from '../prometheus-config.ts'
import { missingGroups, withGroups, withPresentStarters, type LoadedRules } from './adding.ts'
import { asGroups, asRule } from './rule-file.ts'
import { defaultDiskPercent, defaultDownAfterMs, type BuiltInRule, type RuleSettings } from './rule.ts'
import { recognizeStarter, wasStarter, type Starter } from './starters.ts'
import { builtInRules } from './table.ts'

/** The server sends this alert without a rule. */
const serverAlert = 'BlindSpot'

const groupsOfInit: ReadonlySet<string> = new Set(['machine', 'services', 'monitoring'])

export function withBuiltInRules<T extends LoadedRules>(loaded: T): T {
  const settings = ruleSettingsOf(loaded)
  const upgraded = withPresentStarters(loaded, (rule, starter) => presentVersion(rule, starter, settings))
  return withGroups(upgraded, missingGroups(upgraded, asGroups(offeredRules(upgraded, settings))))
}

/** What the section does not set is taken from the rules in which an earlier `init` has stored its flags. */
export function ruleSettingsOf({ config, groups }: Pick<LoadedRules, 'config' | 'groups'>): RuleSettings {
  const alerts = groups.flatMap(({ rules }) => rules.filter((rule) => rule.kind === 'alert'))
  const chosenFor = (name: string) =>
    alerts.flatMap((rule) => (rule.name === name ? (recognizeStarter(rule)?.chosen ?? []) : []))[0]

  const { downAfterMs, diskPercent } = config.builtInRules
  return {
    downAfterMs: downAfterMs ?? (chosenFor('SiteDown') ?? chosenFor('TargetDown'))?.downAfterMs ?? defaultDownAfterMs,
    diskPercent: diskPercent ?? chosenFor('DiskAlmostFull')?.diskPercent ?? defaultDiskPercent,
    scrapeIntervalMs: config.global.scrapeIntervalMs,
    jobs: new Set(config.scrapeJobs.map(({ options }) => options.jobName)),
  }
}

export function isBuiltInName(name: string, config: PrometheusConfig): boolean {
  if (name === serverAlert) return false
  // Some rules exist only with their job
  return wasStarter(name) || builtInRules(ruleSettingsOf({ config, groups: [] })).some((rule) => rule.name === name)
}

/** The names in `disabled`, and those of the rules of the services that `services` leaves out. */
export function turnedOffRules(config: PrometheusConfig): readonly string[] {
  const { disabled, services } = config.builtInRules
  if (services === null) return disabled

  const all = builtInRules(ruleSettingsOf({ config, groups: [] }))
  const leftOut = all.filter(({ service }) => service !== undefined && !services.includes(service.name))
  return [...disabled, ...leftOut.map(({ name }) => name)]
}

function presentVersion(rule: AlertingRuleOptions, starter: Starter, settings: RuleSettings): RuleOptions | undefined {
  if (rule.name === serverAlert) return onlyContinuing(rule)
  const present = builtInRules({ ...settings, ...starter.chosen }).find(({ name }) => name === rule.name)
  if (present === undefined) return undefined

  // `init` wrote some rules with and without this annotation, so the user may have added it
  const isUnchecked = labelValue(rule.annotations, checkAnnotation) === 'false'
  return asRule({
    ...(starter.isRestricted ? restrictedToChecks(present) : present),
    ...(isUnchecked && { selectorCheck: 'false' }),
  })
}

/**
 * The rule begins no more alerts, but continues those that fire. The server's own alert may have another severity, so
 * dropping the rule would resolve them and page again.
 */
function onlyContinuing(rule: AlertingRuleOptions): AlertingRuleOptions {
  const firing = `last_over_time(ALERTS{alertname="${rule.name}", alertstate="firing"}[1h])`
  return {
    ...rule,
    expr: `${rule.expr} and on (kind, subject, since) ${firing}`,
    annotations: withLabel(rule.annotations, checkAnnotation, 'false'),
  }
}

function offeredRules({ config, groups }: LoadedRules, settings: RuleSettings): readonly BuiltInRule[] {
  const { hasAll, services } = config.builtInRules
  const hasChecks = hasJobOfChecks(config)
  const hasAddedTargets = hasChecks || Object.values(targetDirectories).some((path) => readsFolder(config, path))
  const starterNames = new Set(
    groups.flatMap(({ rules }) => rules.flatMap(({ name, origin }) => (origin === 'starter' ? name : []))),
  )
  if (!hasAll && !hasAddedTargets && services === null && starterNames.size === 0) return []

  const all = builtInRules(settings)
  // `add` and `invite` wrote rules too, also after a migration, but only for checks and hives
  const isFromInit = all.some(({ name, group }) => groupsOfInit.has(group) && starterNames.has(name))
  const ofServices = all.filter(({ name, service }) => {
    if (service === undefined) return false
    return services?.includes(service.name) ?? (hasAll || (isFromInit && !wasStarter(name)))
  })

  const general = all.filter(({ service }) => service === undefined)
  if (hasAll) return [...general, ...ofServices]
  return [...(hasAddedTargets ? rulesForAddedTargets(general, hasChecks, starterNames) : []), ...ofServices]
}

function rulesForAddedTargets(
  all: readonly BuiltInRule[],
  hasChecks: boolean,
  starterNames: ReadonlySet<string>,
): BuiltInRule[] {
  // Release 0.11 wrote all rules for checks together. If one of them is there, the user has deleted the missing ones
  const hadAllInFiles = all.some(({ name, group }) => group === 'checks' && starterNames.has(name))
  return all.flatMap((rule) => {
    if (rule.checks === undefined && rule.group !== 'checks') return rule.needsTargetSetting ? rule : []
    return hasChecks && !(hadAllInFiles && wasStarter(rule.name)) ? restrictedToChecks(rule) : []
  })
}

function hasJobOfChecks(config: PrometheusConfig): boolean {
  const relabelRules = config.scrapeJobs.flatMap(({ options }) => options.relabelRules)
  const keepsChecks = relabelRules.some(
    ({ action, sourceLabels }) => action === 'keep' && sourceLabels.includes(supportLabel),
  )
  return keepsChecks || readsFolder(config, targetDirectories.checks)
}

function readsFolder({ file, scrapeJobs }: PrometheusConfig, folder: string): boolean {
  const pattern = joinDirectory(baseDirectoryOf(file), `${folder}/*.yml`)
  return scrapeJobs.some(({ discovery }) =>
    discovery.some((section) => section.kind === 'file' && section.files.includes(pattern)),
  )
}

const restrictedToChecks = (rule: BuiltInRule): BuiltInRule => ({ ...rule, ...rule.checks?.restricted })
