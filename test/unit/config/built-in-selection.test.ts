// Which built-in rules a configuration gets. A long test in test/compatibility/ has the files of each release.
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { withoutReplacedRules } from '../../../src/config/built-in-rules/adding.ts'
import { withBuiltInRules } from '../../../src/config/built-in-rules/selection.ts'
import { withSelfMonitoring } from '../../../src/server/hive/managed/self-monitoring.ts'
import { checksJobYaml, machinesJobYaml } from '../../../src/server/targets/jobs.ts'
import { configurationOf } from '../../../src/simulation/configuration.ts'
import { builtInRuleFile } from '../../support/checks/built-in-rules.ts'

const checksJob = parse(checksJobYaml())
const machinesJob = parse(machinesJobYaml)
const alertsForChecks = [
  'SiteDown',
  'CertificateExpiresSoon',
  'PortDown',
  'PingFailed',
  'CronJobFailed',
  'CheckCannotRun',
]

/** As 0.3 wrote them. */
const targetDown = {
  alert: 'TargetDown',
  expr: 'up{job!="sites"} == 0',
  for: '2m',
  labels: { severity: 'critical' },
  annotations: { summary: '{{ $labels.instance }} is down: its {{ $labels.job }} metrics cannot be scraped' },
}
const diskAlmostFull = {
  alert: 'DiskAlmostFull',
  expr: '(1 - node_filesystem_avail_bytes / node_filesystem_size_bytes\nand node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0) > 0.57',
  keep_firing_for: '5m',
  labels: { severity: 'warning' },
  annotations: {
    summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full',
  },
}
/** As 0.11 wrote it. */
const checkCannotRun = {
  alert: 'CheckCannotRun',
  expr: 'promhive_check_error == 1',
  for: '5m',
  labels: { severity: 'critical' },
  annotations: {
    summary:
      'Promhive cannot check {{ $labels.instance }}{{ range printf "topk(1, timestamp(promhive_check_cause{job=%q, instance=%q}))" $labels.job $labels.instance | query }}: {{ .Labels.cause }}{{ end }}',
    promhive_check_selectors: 'false',
    runbook_url: '{{ $externalURL }}/manual?page=runbook-targets#a-check-cannot-run',
  },
}

function load(config: object, rules: readonly object[] = [], group = 'own') {
  const { loaded, settings } = configurationOf({
    '/prometheus.yml': JSON.stringify({ rule_files: ['/rules.yml'], ...config }),
    '/rules.yml': JSON.stringify({ groups: [{ name: group, rules }] }),
  })
  const all = loaded.groups.flatMap(({ file, rules: members }) => members.map((rule) => ({ ...rule, file })))
  const named = (name: string) => all.filter((rule) => rule.name === name)
  return { loaded, settings, names: all.map(({ name }) => name), named }
}

const printed = (settings: object = {}) =>
  parse(builtInRuleFile({ hasObjectives: true, ...settings })).groups.flatMap(({ rules }) => rules)
const printedExpr = (name: string, settings: object): string =>
  printed(settings).find(({ alert }) => alert === name).expr

describe('the section', () => {
  it('is needed for any rule', () => {
    expect(load({ scrape_configs: [{ job_name: 'node' }] }).names).toEqual([])
  })

  it('gives all rules its settings, and a printed copy of them is valid and replaces them', () => {
    const section = { all: true, down_after: '1m', disk_percent: 80 }
    const builtIn = load({ built_in_rules: section })
    expect(builtIn.names).toEqual(printed().map(({ alert }) => alert))
    expect(builtIn.named('TargetDown')).toMatchObject([{ forMs: 60_000, origin: 'built-in' }])
    expect(builtIn.named('DiskAlmostFull')[0].expr).toBe(printedExpr('DiskAlmostFull', { diskPercent: 80 }))
    expect(load({ built_in_rules: section }, printed()).names).toEqual(builtIn.names)
  })

  it.each([
    ['20s', 20_000],
    ['5m', 120_000],
  ])('with a down_after of %s, pages for a service after %i ms', (downAfter, forMs) => {
    const { named } = load({ built_in_rules: { all: true, down_after: downAfter } })
    expect(named('PostgresDown')).toMatchObject([{ forMs }])
  })

  it('turns off rules, also those of a hive, and warns of a mistyped name', () => {
    const disabled = ['CpuBusy', 'TargetDown', 'HiveSplit', 'PushIsStale', 'CpuBussy']
    const { loaded, settings } = load({ built_in_rules: { all: true, disabled } }, [targetDown])
    const names = withSelfMonitoring(loaded, 'a', settings).groups.flatMap(({ rules }) => rules.map(({ name }) => name))
    expect(names).toContain('HiveNodeDown')
    expect(names.filter((name) => disabled.includes(name))).toEqual([])
    expect(loaded.warnings).toEqual([expect.stringContaining('CpuBussy')])
  })

  it('refuses a ratio in place of a percentage', () => {
    expect(() => load({ built_in_rules: { disk_percent: 0.9 } })).toThrow('expected a percentage')
  })
})

describe("a user's rule of the same name", () => {
  const own = { alert: 'CpuBusy', expr: 'node_load1 > 9' }

  it('wins', () => {
    expect(load({ built_in_rules: { all: true } }, [own]).named('CpuBusy')).toMatchObject([{ expr: own.expr }])
  })

  it.each([
    [undefined, 1],
    [['team', 'a'], 2],
  ])('that is saved later with the tenant %j leaves %i of that name', (owner, count) => {
    const saved = { ...load({}, [own]).loaded.groups[0], owner }
    const groups = withoutReplacedRules([...load({ built_in_rules: { all: true } }).loaded.groups, saved])
    expect(groups.flatMap(({ rules }) => rules).filter(({ name }) => name === 'CpuBusy')).toHaveLength(count)
  })
})

describe('a starter rule', () => {
  it('becomes the built-in rule in its own file, with the values that init chose', () => {
    const { named, names } = load({ built_in_rules: { services: [] } }, [targetDown, diskAlmostFull])
    const expr = printedExpr('TargetDown', { downAfterMs: 120_000, scrapeIntervalMs: 60_000 })
    expect(named('TargetDown')).toMatchObject([{ expr, forMs: 120_000, file: '/rules.yml', origin: 'starter' }])
    expect(named('DiskAlmostFull')[0].expr).toBe(
      printedExpr('DiskAlmostFull', { diskPercent: 57, scrapeIntervalMs: 60_000 }),
    )
    expect(names).toHaveLength(2)
  })

  it.each([
    { expr: 'up{job!="sites", env="prod"} == 0' },
    { labels: { severity: 'warning' } },
    { annotations: { ...targetDown.annotations, runbook_url: 'https://wiki.example.org' } },
    { keep_firing_for: '1m' },
  ])('is left alone with the edit %j', (edit) => {
    const edited = { ...targetDown, ...edit }
    const [rule, ...others] = load({ built_in_rules: { all: true } }, [edited]).named('TargetDown')
    expect([rule.expr, rule.origin, others]).toEqual([edited.expr, undefined, []])
  })

  it('does not return once it is deleted', () => {
    const { names } = load({ scrape_configs: [machinesJob, checksJob] }, [targetDown, checkCannotRun])
    expect(names.filter((name) => ['CpuBusy', 'PingFailed', 'SiteDown'].includes(name))).toEqual([])
  })

  it('takes new rules into its group, so that a hive has the same groups on old and new nodes', () => {
    const { named } = load({ built_in_rules: { all: true } }, [checkCannotRun], 'checks')
    expect(named('PingFailed')).toMatchObject([{ file: '/rules.yml', origin: 'built-in' }])
  })
})

describe('the rules of services', () => {
  const ofServices = (...args: Parameters<typeof load>): string[] =>
    load(...args).names.filter((name) => ['HaproxyBackendDown', 'NginxDown', 'RedisDown'].includes(name))

  it('come with all rules', () => {
    expect(ofServices({ built_in_rules: { all: true } })).toEqual(['HaproxyBackendDown', 'NginxDown', 'RedisDown'])
  })

  it('reach an installation of an earlier init, except those that its user has deleted', () => {
    expect(ofServices({}, [targetDown])).toEqual(['HaproxyBackendDown'])
  })

  it('are off after a migration, also if add has written its jobs and rules', () => {
    expect(ofServices({ scrape_configs: [{ job_name: 'haproxy' }, machinesJob, checksJob] }, [checkCannotRun])).toEqual(
      [],
    )
  })

  it('can be chosen', () => {
    expect(load({ built_in_rules: { services: ['apache'] } }).names).toEqual(['ApacheDown'])
    expect(ofServices({ built_in_rules: { all: true, services: ['nginx'] } })).toEqual(['NginxDown'])
    expect(() => load({ built_in_rules: { services: ['postgresql'] } })).toThrow(/no service postgresql.*postgres,/)
  })

  it('leave the checksum as it is, so that the nodes of a hive agree during an upgrade', () => {
    const { loaded } = load({ built_in_rules: { services: ['nginx'] } })
    expect(withBuiltInRules({ ...loaded, groups: [] }).sharedChecksum).toBe(loaded.sharedChecksum)
  })
})

it('a job of checks brings their alerts, with the delay of the starter rules', () => {
  const config = { scrape_configs: [checksJob] }
  const { names, named } = load(config, [targetDown])
  expect(names).toEqual(expect.arrayContaining(alertsForChecks))
  expect(names).not.toContain('ProbeFailed')
  expect(named('SiteDown')).toMatchObject([{ forMs: 120_000, expr: expect.stringContaining('promhive_check_info') }])
})
