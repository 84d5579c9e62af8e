// The rule files that each release wrote get the built-in rules by the upgrade alone, also during an outage.
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { withSelfMonitoring } from '../../src/server/hive/managed/self-monitoring.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { node, program } from '../support/server.ts'

const top = temporaryDirectory()
afterAll(top.remove)
const waitMs = 120_000
const commitOf = (minor: number): string => releases[minor + 1]!

it.for([3, 4, 5, 6, 7, 8, 9, 10, 11])(
  'all rules that 0.%i wrote are recognized',
  { timeout: waitMs },
  async (minor, { skip }) => {
    const launcher = launcherOf(commitOf(minor), top.path)
    skip(launcher === '', 'this checkout lacks the release')
    const released = await import(join(launcher, '../init/starter-rules.ts'))
    const thresholds = { diskPercent: 72.5, downAfterMs: 90_000 }
    const found = ['pushgateway', 'redis'].map((job) => ({ job }))
    const texts = [
      released.machineRules(thresholds, 'backtest', found),
      released.siteRules(thresholds),
      released.siteRules(thresholds, { hasBlackboxJob: true }),
      released.checkRules?.(thresholds) ?? '',
    ]
    if (minor === 11) {
      const { addedAlerts, checkRuleFileText } = await import(join(launcher, '../../server/targets/alerts.ts'))
      texts.push(checkRuleFileText(addedAlerts, 90_000))
    }
    const hiveFile = join(launcher, '../../../examples/hive-rules.yml')
    if (existsSync(hiveFile)) texts.push(readFileSync(hiveFile, 'utf8'))

    const files = Object.fromEntries(texts.map((text, i) => [`/${i}.yml`, text]))
    const config = { rule_files: Object.keys(files), scrape_configs: [{ job_name: 'pushgateway' }] }
    const { loaded, settings } = configurationOf({ ...files, '/prometheus.yml': JSON.stringify(config) })
    const rules = withSelfMonitoring(loaded, 'a', settings).groups.flatMap((group) => group.rules)

    const withoutSuccessor = ['MetricVanished', 'HiveTargetsLost']
    expect(rules.filter(({ name, origin }) => origin === undefined && !withoutSuccessor.includes(name))).toEqual([])
    const ruleNamed = (name: string) => rules.find((rule) => rule.name === name)
    expect(ruleNamed('DiskAlmostFull').expr).toContain('0.725')
    expect([ruleNamed('TargetDown').forMs, ruleNamed('SiteDown').forMs]).toEqual([90_000, 90_000])
    expect(ruleNamed('HiveNodeDown').origin).toBe(existsSync(hiveFile) ? 'starter' : 'built-in')
    if (minor >= 10) expect(ruleNamed('BlindSpot').expr).toContain('alertstate="firing"')
  },
)

const upgrades = [8, 9, 10, 11].flatMap((minor) => [false, true].map((isEdited) => ({ minor, isEdited })))

it.for(upgrades)(
  'an outage goes on through the upgrade from 0.$minor, with an edited rule: $isEdited',
  { timeout: 5 * waitMs },
  async ({ minor, isEdited }, { skip }) => {
    const released = launcherOf(commitOf(minor), top.path)
    skip(released === '', 'this checkout lacks the release')
    const { path: home, remove } = temporaryDirectory()
    onTestFinished(remove)

    /** For each message, what it says that no earlier one has said. */
    const messages: string[][] = []
    const pager = await Exporter.start(async (request, response) => {
      const { alerts } = await json(request)
      const outages = alerts.filter(({ labels }) => labels.alertname === 'TargetDown')
      const lines = outages.map(({ status, labels }) => `${status} ${labels.instance} ${Object.keys(labels).sort()}`)
      if (lines.length > 0) messages.push(lines.filter((line) => !messages.flat().includes(line)))
      response.end()
    })
    let isSecondUp = true
    const second = await Exporter.start((_, response) =>
      response.writeHead(isSecondUp ? 200 : 503, { 'Content-Type': 'text/plain' }).end(),
    )
    onTestFinished(async () => void (await Promise.all([pager.stop(), second.stop()])))

    const first = `127.0.0.1:${await freePort()}`
    const server = `127.0.0.1:${await freePort()}`
    const addresses = [
      `--web.listen-address=${server}`,
      `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
    ]
    const flags = [`--webhook=http://${pager.address}/`, '--no-test', '--ports=', '--interval=3s', '--down-after=30s']
    await promisify(execFile)(node, [released, 'init', ...flags, ...addresses], { cwd: home })

    const read = (file: string): string => readFileSync(join(home, file), 'utf8')
    const edit = (file: string, from: RegExp, to: string): void =>
      writeFileSync(join(home, file), read(file).replace(from, to))
    const targets = JSON.stringify([first, second.address])
    edit(
      'prometheus.yml',
      /^scrape_configs:[^]*/m,
      `scrape_configs: [{ job_name: a, static_configs: [{ targets: ${targets} }] }]`,
    )
    edit('alertmanager.yml', /(group_wait|group_interval): \w+/g, '$1: 2s')
    if (isEdited) edit('rules.yml', /is down: its/, 'is gone: its')
    const rulesBefore = read('rules.yml')

    const start = (launcher: string): Process => {
      const serve = [launcher, 'serve', '--alertmanager.config.file=alertmanager.yml', ...addresses]
      const started = new Process('sh', ['-c', 'cd "$0" && exec "$@"', home, node, ...serve])
      onTestFinished(async () => void (await started.stop('SIGKILL')))
      return started
    }
    const ruleWithTwoAlerts = async () => {
      const { data } = await (await fetch(`http://${server}/api/v1/rules`)).json()
      const rule = data.groups.flatMap(({ rules }) => rules).find(({ name }) => name === 'TargetDown')
      return rule.health === 'ok' && rule.alerts.length === 2 && rule
    }
    const activeAtMs = ({ alerts }, instance: string): number =>
      Date.parse(alerts.find(({ labels }) => labels.instance === instance).activeAt)
    const pendingMs = (rule): number => Date.parse(rule.lastEvaluation) - activeAtMs(rule, second.address)

    const before = start(released)
    await until('the first page', () => messages.length > 0, waitMs)
    isSecondUp = false
    const ruleWithPendingAlert = async () => {
      const rule = await ruleWithTwoAlerts()
      return rule && pendingMs(rule) >= 12_000 && rule
    }
    const oldRule = await until('a pending alert', ruleWithPendingAlert, waitMs)
    await before.stop('SIGTERM', waitMs)

    start(program)
    const newRule = await until('both alerts', ruleWithTwoAlerts, waitMs)
    await until('the second page', () => messages.length > 1, waitMs)

    const page = (instance: string): string[] => [`firing ${instance} alertname,instance,job,severity`]
    expect(messages).toEqual([page(first), page(second.address)])
    expect(activeAtMs(newRule, first)).toBe(activeAtMs(oldRule, first))
    // The downtime does not count as pending, but the time before it does
    expect(pendingMs(newRule)).toBeGreaterThanOrEqual(pendingMs(oldRule))
    expect([newRule.builtIn, newRule.duration]).toEqual([isEdited ? undefined : true, 30])
    if (isEdited) expect([newRule.query, newRule.annotations]).toEqual([oldRule.query, oldRule.annotations])
    expect(read('rules.yml')).toBe(rulesBefore)
  },
)
