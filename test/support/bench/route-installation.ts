// The installation on which test/bench/routes.test.ts times requests. All counts are multiplied by its size.
import { checkGroup, checksJob } from '../checks/check-files.ts'

const perSize = { machines: 50, checks: 10, ruleGroups: 20, objectives: 2, silences: 20, annotations: 40, services: 4 }
export const rulesPerGroup = 10

export const countOf = (kind: keyof typeof perSize, size: number): number => perSize[kind] * size
export const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n))

export const flags = [
  '--web.enable-silences',
  '--web.enable-target-editing',
  '--web.enable-dashboard-editing',
  '--web.enable-config-api',
  '--web.enable-otlp-receiver',
  '--storage.keep-availability',
  '--enable-feature=exemplar-storage,search-api,query-cost',
]

/** Each rule reads one machine, and every second one fires. */
function ruleGroups(size: number): object[] {
  const rule = (n: number) => ({
    alert: `Load${n % 40}`,
    expr: `max_over_time(node_load1{instance="machine-${n % countOf('machines', size)}"}[5m]) >= ${(n % 2) * 1e6}`,
    labels: { severity: 'warning', rule: String(n) },
    annotations: { summary: 'The load of {{ $labels.instance }} is {{ $value | humanize }}' },
  })
  const groups = times(countOf('ruleGroups', size), (group) => ({
    name: `group-${group}`,
    rules: times(rulesPerGroup, (n) => rule(group * rulesPerGroup + n)),
  }))
  const objectives = times(countOf('objectives', size), (n) => ({
    name: `objective-${n}`,
    objective: 99.9,
    total: `promhttp_metric_handler_requests_total{instance="machine-${n}"}`,
    failed: `promhttp_metric_handler_requests_total{instance="machine-${n}", code="500"}`,
  }))
  return [...groups, { name: 'objectives', objectives }]
}

/**
 * The text of each file.
 * @param exporter the address of a node exporter, which also serves as the site of the checks.
 */
export function installationFiles(size: number, exporter: string): Record<string, string> {
  const machines = times(countOf('machines', size), (n) => ({
    targets: [exporter],
    labels: { instance: `machine-${n}` },
  }))
  const checks = times(countOf('checks', size), (n) =>
    checkGroup(`tcp://${exporter}`, { objective: '99.9' }, { instance: `port-${n}` }),
  )
  const config = {
    global: { scrape_interval: '30s', evaluation_interval: '30s' },
    built_in_rules: { all: true },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'node', static_configs: machines }, checksJob(checks)],
  }
  const alertmanager = { route: { receiver: 'team', group_by: ['alertname'] }, receivers: [{ name: 'team' }] }
  return {
    'prometheus.yml': JSON.stringify(config),
    'rules.yml': JSON.stringify({ groups: ruleGroups(size) }),
    'alertmanager.yml': JSON.stringify(alertmanager),
  }
}
