// An installation of `promhive init` with generated machines, rules and input files, for the benchmark of commands.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export const lines = (count: number, make: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => `${make(index)}\n`).join('')

/** What every machine exposes. */
export const exporterPage =
  '# HELP node_load1 Load.\n# TYPE node_load1 gauge\nnode_load1 1\n' +
  lines(40, (n) => `node_other_bytes{device="d${n}"} ${n}`) +
  lines(3, (n) => `wait_seconds_bucket{le="${[1, 2, '+Inf'][n]}"} ${n}`)

/** @param size 1 for 50 machines and 200 rules. */
export function writeInputs(home: string, size: number, exporter: string): void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(home, path)), { recursive: true })
    writeFileSync(join(home, path), text)
  }
  const machines = 50 * size
  const load = (n: number): string => `node_load1{instance="m${n % machines}:9100"}`

  // `init` always adds this machine's node exporter
  const config = readFileSync(join(home, 'prometheus.yml'), 'utf8')
  write('prometheus.yml', config.replaceAll(/(127\.0\.0\.1|localhost):9100/g, exporter))
  for (let n = 0; n < machines; n++)
    write(`targets/machines/m${n}.yml`, `- targets: ['${exporter}']\n  labels: { job: node, instance: 'm${n}:9100' }\n`)

  // Every tenth rule fires
  const rule = (n: number): string => `  - alert: Alert${n}
    expr: avg_over_time(${load(n)}[5m]) > ${n % 10 === 0 ? 0 : 1000}
    labels:
      severity: warning
    annotations:
      summary: 'The load of {{ $labels.instance }} is {{ $value | humanize }}'`
  const group = (g: number): string => `- name: g${g}\n  rules:\n${lines(10, (n) => rule(g * 10 + n))}`
  write('rules.yml', `groups:\n${lines(20 * size, group)}`)
  write('in/few.yml', `groups:\n${lines(2, group)}`)
  const record = (n: number): string => `  - { record: load${n}, expr: '${load(n)}' }`
  write('in/records.yml', `groups:\n- name: g\n  rules:\n${lines(2 * size, record)}`)

  const ruleTest = (): string => `- input_series: [{ series: '${load(1)}', values: 1+0x60 }]
  alert_rule_test: [{ eval_time: 1h, alertname: Alert1, exp_alerts: [] }]`
  write('in/tests.yml', `rule_files: [few.yml]\ntests:\n${lines(10 * size, ruleTest)}`)
  const evaluation = (n: number): string => `eval instant at ${n}m sum(m)\n  {} ${n}\n`
  write('in/promql.test', `load 1m\n  m 0+1x${20 * size}\n\n${lines(20 * size, evaluation)}`)

  const metric = (n: number): string => `# HELP m${n} A gauge.\n# TYPE m${n} gauge\nm${n} ${n}`
  write('in/metrics.txt', lines(2_000 * size, metric))
  const startSeconds = Math.floor(Date.now() / 7_200_000) * 7_200 - 86_400
  const sample = (n: number): string => `m{id="${Math.floor(n / 100)}"} ${n} ${startSeconds + (n % 100) * 60}`
  write('in/samples.txt', `${lines(100_000 * size, sample)}# EOF\n`)

  const panel = (id: number) => ({ id, type: 'timeseries', targets: [{ refId: 'A', expr: load(id) }] })
  const panels = Array.from({ length: 20 * size }, (_, id) => panel(id))
  write('in/dashboard.json', JSON.stringify({ uid: 'bench', title: 'Bench', panels }))
  const retentionRule = (n: number): string => `- { match: '{instance="m${n}:9100"}', time: 7d }`
  write('in/retention.yml', `rules:\n${lines(5 * size, retentionRule)}`)

  const route = (n: number): string => `  - { receiver: t${n}, matchers: ['team="t${n}"'] }`
  const receivers = lines(20 * size, (n) => `- { name: t${n}, webhook_configs: [{ url: 'http://${exporter}/hook' }] }`)
  write('in/routes.yml', `route:\n  receiver: t0\n  routes:\n${lines(20 * size, route)}receivers:\n${receivers}`)
  const template = (n: number): string => `{{ define "t${n}" }}{{ .Status }}{{ end }}`
  write('in/texts.tmpl', lines(20 * size, template))
  const times = { startsAt: new Date(), endsAt: new Date(Date.now() + 3_600_000) }
  const matchers = (n: number) => [{ name: 'team', value: `t${n}`, isRegex: false }]
  const silence = (n: number) => ({ matchers: matchers(n), ...times, createdBy: 'bench', comment: 'bench' })
  write('in/silences.json', JSON.stringify(Array.from({ length: 20 * size }, (_, n) => silence(n))))

  write('in/bucket.yml', `type: FILESYSTEM\nconfig: { directory: '${home}/in/bucket' }\n`)
  mkdirSync(join(home, 'in/bucket'))
  write('in/values.yml', 'prometheus: { prometheusSpec: { retention: 30d } }\n')
  write('in/password', 'a password for the benchmark\n')
}
