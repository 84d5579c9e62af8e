// The built-in rules and the heartbeat, evaluated by promtool and by Promhive.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { diskFullness } from '../../protocols/http/disk-fullness.ts'
import { heartbeatRules } from '../../src/cli/init/starter-rules.ts'
import { builtInRuleFile } from '../support/checks/built-in-rules.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { node, program } from '../support/server.ts'
import { skipReason } from './skip-reason.ts'

const site = { job: 'sites', instance: 'shop' }
const labels = {
  SiteDown: { ...site, severity: 'critical' },
  CertificateExpiresSoon: { ...site, severity: 'warning' },
  SitesNotProbed: { severity: 'critical' },
  ProbeFailed: { ...site, severity: 'critical' },
  TargetDown: {},
}
const expiry = (days, samples = 'x30') => ({ probe_ssl_earliest_cert_expiry: `${days * 86_400}+0${samples}` })
const good = { up: '1+0x30', probe_success: '1+0x30', probe_http_status_code: '200+0x30' }
/** A sample a minute, and the summaries of all alerts after half an hour. */
const cases = [
  [{ ...good, ...expiry(14.5) }, {}],
  [{ ...good, ...expiry(13.5) }, { CertificateExpiresSoon: 'The certificate of shop expires in 13 days' }],
  [{ ...good, ...expiry(1.5) }, { CertificateExpiresSoon: 'The certificate of shop expires within two days' }],
  // Renewed, removed, and down for only three minutes
  [{ ...good, ...expiry(3, 'x18 7776000+0x11') }, {}],
  [{ up: '1+0x20 stale', ...expiry(3, 'x20 stale') }, {}],
  [{ ...good, probe_success: '1+0x27 0 0 0' }, {}],
  [
    { ...good, probe_success: '0+0x30', probe_http_status_code: '503+0x30' },
    { SiteDown: 'shop is down: HTTP status 503' },
  ],
  [
    {
      ...good,
      probe_success: '1 0+0x30',
      probe_http_status_code: '200 0+0x30',
      probe_ssl_earliest_cert_expiry: '30 stale',
    },
    {
      SiteDown: 'shop is down: no response, or an invalid certificate',
      CertificateExpiresSoon: 'The certificate of shop has expired',
    },
  ],
  [
    { ...good, probe_success: '0+0x30', probe_failed_due_to_regex: '1+0x30' },
    { SiteDown: 'shop is down: unexpected text' },
  ],
  [
    { ...good, probe_success: '0 1 '.repeat(16).trim(), probe_http_status_code: '502 200 '.repeat(16).trim() },
    { SiteDown: 'shop is down: HTTP status 502' },
  ],
  // As with the modules tcp_connect and icmp
  [{ up: '1+0x30', probe_success: '0+0x30' }, { ProbeFailed: 'shop is down: its sites probe fails' }],
  [{ up: '0+0x30' }, { SitesNotProbed: 'The blackbox exporter cannot be scraped, so web sites are not checked' }],
]

const runbooks = {
  SiteDown: '/manual?page=runbook-targets#a-site-is-down',
  CertificateExpiresSoon: '/manual?page=runbook-targets#a-certificate-expires',
  ProbeFailed: '/manual?page=runbook-targets#a-probe-fails',
  SitesNotProbed: '/manual?page=runbook-targets#sites-are-not-probed',
}
const outage = {
  promhive_for: '',
  promhive_keep_firing_for: '',
  promhive_stays_pending: '',
  promhive_graph: 'probe_success == 0',
  promhive_target_down: 'true',
  promhive_responds: '',
  promhive_problem: '',
}
const otherAnnotations = {
  ProbeFailed: { ...outage, promhive_check_selectors: 'false', promhive_partial_data: 'false' },
  CertificateExpiresSoon: {
    promhive_check_selectors: 'false',
    promhive_graph:
      '((probe_ssl_last_chain_expiry_timestamp_seconds > 0 or probe_ssl_earliest_cert_expiry) - time()) / 86400',
    promhive_partial_data: 'true',
  },
  SiteDown: { ...outage, promhive_check_selectors: 'vanished', promhive_partial_data: 'true' },
  SitesNotProbed: { promhive_check_selectors: 'vanished' },
}
const missing = skipReason('promtool')

it.skipIf(missing)(`alerts for sites say what is wrong ${missing}`, () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const only = new RegExp(`^(${Object.keys(labels).join('|')})$`)
  writeFileSync(join(path, 'machines.yml'), builtInRuleFile({ jobs: ['sites'], only }))
  const tests = cases.map(([series, summaries]) => ({
    interval: '1m',
    input_series: Object.entries(series).map(([name, values]) => ({
      series: `${name}{job="sites", instance="shop"}`,
      values,
    })),
    alert_rule_test: Object.entries(labels).map(([alertname, exp_labels]) => ({
      eval_time: '30m',
      alertname,
      exp_alerts:
        alertname in summaries
          ? [
              {
                exp_labels,
                exp_annotations: {
                  summary: summaries[alertname],
                  runbook_url: runbooks[alertname],
                  ...otherAnnotations[alertname],
                },
              },
            ]
          : [],
    })),
  }))
  writeFileSync(join(path, 'test.yml'), JSON.stringify({ rule_files: ['machines.yml'], tests }))
  for (const [command, ...args] of [['promtool'], [node, program, 'tool']]) {
    const { status, stdout, stderr } = spawnSync(command, [...args, 'test', 'rules', 'test.yml'], {
      cwd: path,
      encoding: 'utf8',
    })
    expect(status, stdout + stderr).toBe(0)
  }
})

it('the alert for held retention rules fires after two days, across a restart and a change of the reason', () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(join(path, 'machines.yml'), builtInRuleFile({ only: /^RetentionRulesHeld$/ }))
  const input_series = Object.entries({ space: '1+0x100 0 1+0x100 0+0x400', members: '0+0x202 1+0x400' }).map(
    ([reason, values]) => ({ series: `promhive_retention_rules_held{instance="a", reason="${reason}"}`, values }),
  )
  const alert = {
    exp_labels: { instance: 'a', severity: 'warning' },
    exp_annotations: {
      summary: 'Retention rules on a have been held for two days: the page Storage says why',
      runbook_url: '/manual?page=runbook-server#retention-rules-are-held',
    },
  }
  const alert_rule_test = [
    { eval_time: '47h', alertname: 'RetentionRulesHeld', exp_alerts: [] },
    { eval_time: '49h', alertname: 'RetentionRulesHeld', exp_alerts: [alert] },
  ]
  const tests = [{ interval: '5m', input_series, alert_rule_test }]
  writeFileSync(
    join(path, 'test.yml'),
    JSON.stringify({ rule_files: ['machines.yml'], evaluation_interval: '5m', tests }),
  )
  const { status, stdout, stderr } = spawnSync(node, [program, 'tool', 'test', 'rules', 'test.yml'], {
    cwd: path,
    encoding: 'utf8',
  })
  expect(status, stdout + stderr).toBe(0)
})

it('the heartbeat fires, a stale push pages, and a failing receiver does not page twice', () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(join(path, 'machines.yml'), builtInRuleFile({ jobs: ['pushgateway'] }))
  writeFileSync(join(path, 'heartbeat.yml'), heartbeatRules)

  const failures = 'alertmanager_notifications_failed_total{integration="slack", reason="clientError"}'
  const blindSpot = 'promhive_blind_spot{kind="failing-receiver"}'
  /** The input, an alert, and whether it fires at some minutes. */
  const expectations = [
    [{}, 'Watchdog', { 1: true }],
    [{ 'push_time_seconds{job="backup"}': '-89700+0x10' }, 'PushIsStale', { 4: false, 6: true }],
    [{ [failures]: '0+1x30' }, 'NotificationsFailing', { 25: true }],
    [{ [failures]: '0 1+0x30' }, 'NotificationsFailing', { 10: false, 25: false }],
    [
      { [failures]: '0+1x30 30+0x30', [blindSpot]: '_x5 1+0x25 stale' },
      'NotificationsFailing',
      { 25: false, 39: false },
    ],
  ]
  const tests = expectations.map(([series, alertname, fires]) => ({
    interval: '1m',
    input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
    promql_expr_test: Object.entries(fires).map(([minute, isFiring]) => ({
      eval_time: `${minute}m`,
      expr: `count(ALERTS{alertname="${alertname}", alertstate="firing"})`,
      exp_samples: isFiring ? [{ labels: '{}', value: 1 }] : [],
    })),
  }))
  writeFileSync(join(path, 'test.yml'), JSON.stringify({ rule_files: ['machines.yml', 'heartbeat.yml'], tests }))
  const run = spawnSync(node, [program, 'tool', 'test', 'rules', 'test.yml'], { cwd: path, encoding: 'utf8' })
  expect(run.status, run.stdout + run.stderr).toBe(0)
})

it.skipIf(missing)(`a disk is as full as df says ${missing}`, () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(join(path, 'machines.yml'), builtInRuleFile({ diskPercent: 70 }))
  const disks = [
    // 20 % full, although only 28 % of its size are available
    [{ size: 100, free: 93, avail: 28 }, []],
    [{ size: 100, free: 24, avail: 4 }, ['95%']],
    [{ size: 100, free: 3, avail: 0 }, ['100%']],
    [{ size: 100, avail: 4 }, ['96%']],
    [{ size: 0, free: 0, avail: 0 }, []],
  ]
  const series = (name, value) => ({
    series: `node_filesystem_${name}{instance="a", mountpoint="/"}`,
    values: `${value}`,
  })
  const alert = (fullness) => ({
    exp_labels: { instance: 'a', mountpoint: '/', severity: 'warning' },
    exp_annotations: {
      summary: `/ on a is ${fullness} full`,
      promhive_graph: `(${diskFullness()} and node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0) > 0.7`,
      runbook_url: '/manual?page=runbook-targets#a-disk-is-filling-up',
    },
  })
  const tests = disks.map(([bytes, alerts]) => ({
    interval: '1m',
    input_series: [series('readonly', 0), ...Object.entries(bytes).map(([kind, n]) => series(`${kind}_bytes`, n))],
    alert_rule_test: [{ eval_time: '1m', alertname: 'DiskAlmostFull', exp_alerts: alerts.map(alert) }],
  }))
  writeFileSync(join(path, 'test.yml'), JSON.stringify({ rule_files: ['machines.yml'], tests }))
  for (const [command, ...args] of [['promtool'], [node, program, 'tool']]) {
    const run = spawnSync(command, [...args, 'test', 'rules', 'test.yml'], { cwd: path, encoding: 'utf8' })
    expect(run.status, run.stdout + run.stderr).toBe(0)
  }
})
