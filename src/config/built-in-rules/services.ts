// The built-in rules of services: the alert that a service is down, and those in its rule file.
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { assert } from '../../core/base/assert.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { failing, outageRule, withHistory, withSettings, type Signal } from './outage.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'
import { serviceFile, services, type Service } from './service-files.ts'

/** A rule as it is written in a service's rules.yml. */
type WrittenRule = Readonly<{
  alert: string
  expr: string
  for?: string
  keep_firing_for?: string
  labels: Readonly<{ severity: string }> & Readonly<Record<string, string>>
  annotations: Readonly<{ summary: string; runbook: string }> & Readonly<Record<string, string>>
}>
type RuleFile = Readonly<{ groups: readonly Readonly<{ rules: readonly WrittenRule[] }>[] }>

/** After an exporter has returned, a rate needs two scrapes until it has a result again. */
const defaultKeepFiringFor = '1m'

export function rulesOfServices(settings: RuleSettings): BuiltInRule[] {
  return services().flatMap((service) => {
    const file = serviceFile(service.name, 'rules.yml') as RuleFile | null
    const written = file?.groups.flatMap(({ rules }) => rules) ?? []
    const rules = [
      ...(service.up === undefined ? [] : [serviceDown(service, service.up, settings)]),
      ...written.map((rule) => completed(rule, service)),
    ]
    return rules.map((rule) => ({
      ...rule,
      group: service.name,
      service,
      annotations: { ...dashboardLink(service), ...rule.annotations },
    }))
  })
}

export const downAlertOf = ({ name }: Service): string => `${name[0]!.toUpperCase()}${name.slice(1)}Down`

function serviceDown(service: Service, upMetric: string, settings: RuleSettings): Omit<BuiltInRule, 'group'> {
  const { name } = service
  // A title such as "MySQL and MariaDB" names alternatives
  const subject = `${service.title.replace(' and ', ' or ')}{{ with $labels.machine }} on {{ . }}{{ end }}`
  const signal: Signal = { selector: upMetric, failure: 0 }
  const outage = outageRule(signal, settings, { [ruleAnnotations.unknownWhile]: 'up == 0' })
  return {
    name: downAlertOf(service),
    expr: withSettings(withHistory(failing(signal, settings), signal, settings), upMetric, { hasOwnLabels: true }),
    ...outage,
    forMs: Math.min(2 * minuteMs, settings.downAfterMs),
    summary: `${subject} is not responding, or refuses its exporter at {{ $labels.instance }}`,
    runbook: 'runbook-targets#a-service-is-down',
    // Exporters without a job get rules too, because `promhive add` may find them later
    selectorCheck: settings.jobs.has(name) ? undefined : 'false',
  }
}

function completed(rule: WrittenRule, { up }: Service): Omit<BuiltInRule, 'group'> {
  const { severity, ...labels } = rule.labels
  const { summary, runbook, ...annotations } = rule.annotations
  return {
    name: rule.alert,
    expr: rule.expr.trim(),
    forMs: durationMs(rule.for ?? '0s'),
    keepFiringForMs: durationMs(rule.keep_firing_for ?? defaultKeepFiringFor),
    severity,
    labels,
    summary,
    runbook,
    // Many metrics exist only with a feature, such as replication
    selectorCheck: 'false',
    annotations: {
      [ruleAnnotations.unknownWhile]: up === undefined ? 'up == 0' : `up == 0 or ${up} == 0`,
      ...annotations,
    },
  }
}

function durationMs(text: string): number {
  const { ms, problem } = parseDuration(text)
  assert(problem === null, `a rule of a service has the duration ${text}`)
  return ms
}

function dashboardLink({ dashboard }: Service): Record<string, string> {
  if (dashboard === undefined) return {}
  return { dashboard_url: `{{ $externalURL }}/dashboard?uid=${dashboard}&var-instance={{ urlquery $labels.instance }}` }
}
