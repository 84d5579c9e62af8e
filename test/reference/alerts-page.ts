// docs/reference/alerts.md, from the rule files. Each alert links to the runbook entry that names it.
import { parse } from 'yaml'
import { heartbeatRules } from '../../src/cli/init/starter-rules.ts'
import { builtInRuleFile } from '../support/checks/built-in-rules.ts'
import { severityTemplate } from '../../src/core/model/targets/target-series.ts'
import { code, codeBlock, fromPlainText, page, paragraph, read, type Files } from './markdown.ts'

type Rule = Readonly<{
  alert: string
  expr: string
  for?: string
  labels: Readonly<{ severity: string }>
  annotations: Readonly<{ summary: string }>
}>

export function alertsPage(): Files {
  return page('alerts', 'Alerts', [
    'These alerts come with Promhive. Each links to its entry in the [runbook](../runbook.md).',

    '## The alert of the server',
    '### BlindSpot',
    paragraph(`Every server sends this alert for its [blind spots](../blind-spots.md), without a rule.
      [What to do](../runbook-server.md#there-is-a-blind-spot).`),

    '## Alerts of init',
    paragraph(`These [rules are built in](../built-in-rules.md), and shown with their defaults. \`PushIsStale\` needs a job
      \`pushgateway\`. Only \`Watchdog\` is in a file, which \`--heartbeat\` writes.`),
    ...[builtInRuleFile({ hasObjectives: true, jobs: ['pushgateway'] }), heartbeatRules].flatMap(describeFile),
    '### MetricVanished',
    paragraph(`Releases before 0.11 wrote this rule, which reads \`promhive_rule_metric_vanished\`. \`BlindSpot\` reports
      the same fault. [What to do](../${runbookEntry('MetricVanished')}).`),

    '## Alerts of a hive',
    '[`examples/hive-rules.yml`](../../examples/hive-rules.yml) has these rules, for a hive that runs NATS itself.',
    ...describeFile(read('examples/hive-rules.yml')),

    '## Alerts of the Helm chart',
    paragraph(`The chart's own [rules](../../charts/promhive/rules/promhive.yaml) also work without Kubernetes, if the job
      that scrapes Promhive is named \`promhive\`. Its other rules come from upstream's mixins, and are not listed here.`),
    ...describeFile(read('charts/promhive/rules/promhive.yaml')),
  ])
}

function describeFile(text: string): string[] {
  const { groups } = parse(text) as { groups: { rules: Rule[] }[] }
  return groups.flatMap(({ rules }) => rules.filter((rule) => 'alert' in rule)).flatMap(describeRule)
}

function describeRule(rule: Rule): string[] {
  const delay = rule.for === undefined ? 'at once' : `after ${rule.for}`
  const severity = rule.labels.severity === severityTemplate ? 'critical' : rule.labels.severity
  return [
    `### ${rule.alert}`,
    paragraph(fromPlainText(withPlaceholders(rule.annotations.summary))),
    `Fires ${delay}, with severity ${code(severity)}.\n[What to do](../${runbookEntry(rule.alert)}).`,
    codeBlock('promql', rule.expr),
  ]
}

/** Makes a template readable. Of a condition, only the last branch is shown. */
function withPlaceholders(template: string): string {
  return template
    .replace(/\{\{ with \$labels\.cause \}\}(.*?)\{\{ \. \}\}(\)?).*/, '$1‹cause›$2')
    .replace(/\{\{ with \$labels\.machine \}\}(.*?)\{\{ \. \}\}\{\{ end \}\}/, '$1‹machine›')
    .replace(/\{\{ if .*\{\{ else \}\}(.*)\{\{ end \}\}/, '$1')
    .replace(/\{\{ \$(?:labels\.)?(\w+).*?\}\}/g, '‹$1›')
    .replace(/\.?$/, '.')
}

const runbooks = ['', '-targets', '-services', '-databases', '-server', '-bucket'].map((topic) => `runbook${topic}.md`)

/** The first section of the runbooks that names the alert, relative to docs/. */
function runbookEntry(alert: string): string {
  for (const file of runbooks) {
    const sections = read(`docs/${file}`).split(/^## /m).slice(1)
    const section = sections.find((text) => text.includes(code(alert)))
    if (section === undefined) continue

    const heading = section.slice(0, section.indexOf('\n'))
    return `${file}#${heading.toLowerCase().replaceAll(' ', '-')}`
  }
  throw new Error(`no section of docs/runbook*.md names the alert ${alert}`)
}
