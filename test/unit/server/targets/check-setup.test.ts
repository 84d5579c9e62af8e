// The job that the first check brings to an installation that lacks it, and what `add` says about its alert.
import { execFileSync } from 'node:child_process'
import { chmodSync, statSync, symlinkSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { installationWith, olderInit } from '../../../support/checks/installation.ts'
import { installed } from '../../../support/processes.ts'

const port = 'tcp://127.0.0.1:1'
const site = 'http://127.0.0.1:1/shop'
const rulesIn = (text: string) => parse(text).groups.flatMap(({ rules }) => rules)
const ruleFile = (...rules: object[]): string => JSON.stringify({ groups: [{ name: 'own', rules }] })

describe('a directory of an earlier init', () => {
  it('names the file whose rule would run beside a printed copy', async () => {
    const home = installationWith(olderInit)
    expect(await home.rules('SiteDown')).toMatch(/^# To replace SiteDown, also delete it from .*rules\/sites\.yml/)
    expect(await home.rules('PortDown')).toMatch(/^groups:/)
  })

  it('gets the job with its first check, which brings the alerts, and keeps everything else', async () => {
    const home = installationWith(olderInit)
    const output = await home.add(port)
    expect(output).toMatch(/\+ +- job_name: checks[^]*Added tcp:.*\n.*reload or start/)

    expect(home.read('prometheus.yml').startsWith(olderInit['prometheus.yml'])).toBe(true)
    expect(rulesIn(await home.rules()).map((rule) => [rule.alert, rule.for])).toEqual(
      expect.arrayContaining([
        ['SiteDown', '2m'],
        ['PortDown', '2m'],
        ['PingFailed', '2m'],
        ['CronJobFailed', undefined],
        ['CheckCannotRun', '2m'],
      ]),
    )
    expect(Object.keys(home.snapshot()).filter((name) => name.startsWith('rules/'))).toEqual(['rules/sites.yml'])
    expect(home.read('rules/sites.yml')).toBe(olderInit['rules/sites.yml'])

    expect(await home.add('cron://backup', { every: 60_000 })).not.toContain('Wrote')
    expect(await home.add(site, { keyword: 'cart' })).toMatch(/^Added .*targets\/checks\/[^\n]*$/)
  })

  it('gives a plain site to its blackbox exporter, and changes no other file', async () => {
    const home = installationWith(olderInit)
    expect(await home.add(site)).toMatch(/^Added .*targets\/sites\/[^\n]*$/)
    expect(home.snapshot()).toMatchObject(olderInit)
    expect(home.snapshot()).not.toHaveProperty(['targets/checks'])
  })

  it('changes nothing for a check that fails', async () => {
    const home = installationWith(olderInit)
    const before = home.snapshot()
    await expect(home.add(port, { force: undefined })).rejects.toThrow('connection refused')
    expect(home.snapshot()).toEqual(before)
  })

  it.each([
    ['a rule file is invalid', { 'rules/typo.yml': ruleFile({ alert: 'A', expr: 'up ==' }) }, 'typo.yml'],
    ['another command is changing a file', { '.prometheus.yml.draft': '' }, 'another command'],
    ['the file of the check cannot be written', { 'targets/checks': 'no directory' }, 'ENOTDIR'],
  ])('changes nothing if %s', async (_, files, message) => {
    const home = installationWith({ ...olderInit, ...files })
    const before = home.snapshot()
    await expect(home.add(port)).rejects.toThrow(message)
    expect(home.snapshot()).toEqual(before)
  })

  it('refuses a check whose alert is turned off', async () => {
    const config = `${olderInit['prometheus.yml']}built_in_rules: { disabled: [CronJobFailed] }\n`
    const home = installationWith({ ...olderInit, 'prometheus.yml': config })
    const adding = home.add('cron://backup', { every: 60_000, force: undefined })
    await expect(adding).rejects.toThrow(/notify nobody.*CronJobFailed has been turned off/)
  })

  it('accepts a renamed alert in place of one that is turned off, and says if its summary lacks the cause', async () => {
    const rule = { alert: 'ShopBroken', expr: 'probe_success{job="sites"} == 0 and probe_http_status_code' }
    const config = `${olderInit['prometheus.yml']}built_in_rules: { disabled: [SiteDown] }\n`
    const home = installationWith({ ...olderInit, 'prometheus.yml': config, 'rules/sites.yml': ruleFile(rule) })
    expect(await home.add(site, { status: '401' })).toMatch(/rule ShopBroken in .* does not name the cause/)
    expect(home.read('rules/sites.yml')).toBe(ruleFile(rule))
  })

  it.each([
    ['PortDown', port, {}],
    ['SiteDown', site, { status: '401' }],
    ['CronJobFailed', 'cron://backup', { every: 60_000 }],
  ])('has nothing to say about a printed copy of %s', async (name, target, flags) => {
    const home = installationWith({ 'prometheus.yml': 'rule_files: [own.yml]' })
    home.write('own.yml', await home.rules(name))
    expect(await home.add(target, flags)).not.toMatch(/nobody|twice|name the cause/)
  })

  it('refuses a check that a restricted alert leaves out', async () => {
    const rule = { alert: 'CronJobFailed', expr: 'probe_success{instance=~".*prod.*"} == 0' }
    const home = installationWith({ ...olderInit, 'rules/own.yml': ruleFile(rule) })
    const flags = { every: 60_000, force: undefined }
    await expect(home.add('cron://test', flags)).rejects.toThrow(/notify nobody.*CronJobFailed/)
    expect(await home.add('cron://prod', flags)).toContain('Added')
  })
})

describe("Prometheus' own directory", () => {
  const job = '- job_name: checks\n  static_configs: [{ targets: [a] }]\n'

  it.each([
    ['no sections', '# nothing yet\n'],
    ['only comments in rule_files', `rule_files:\n  # - "first_rules.yml"\n\nscrape_configs:\n${job}# the end`],
    ['a BOM and CRLF', `\ufeffrule_files: [alerts.yml]\r\nscrape_configs:\r\n${job.replaceAll('\n', '\r\n')}`],
    ['JSON', JSON.stringify({ rule_files: ['rules/*.rules'], scrape_configs: [] })],
  ])('gets a valid configuration from one with %s', async (_, text) => {
    const home = installationWith({ 'prometheus.yml': text, 'alerts.yml': 'groups: []' })
    await home.add(site)
    expect(await home.rules()).toContain('alert: SiteDown')
    expect(await home.list()).toContain(site)
    expect(await home.add(port)).not.toContain('Wrote')
    if (installed('promtool')) execFileSync('promtool', ['check', 'config', home.at('prometheus.yml')])
  })

  it('gets only alerts that its own probes cannot fire, and a warning of its own rule', async () => {
    const home = installationWith({
      'prometheus.yml': 'rule_files: [alerts.yml]',
      'alerts.yml': ruleFile({ alert: 'BlackboxProbeFailed', expr: 'probe_success == 0' }),
    })
    expect(await home.add(site)).toMatch(/BlackboxProbeFailed .* notified twice/)
    const rules = rulesIn(await home.rules())
    expect(rules.map(({ alert }) => alert)).not.toContain('TargetDown')
    expect(rules.length).toBeGreaterThanOrEqual(6)
    for (const { expr } of rules) expect(expr).toMatch(/promhive_(check|target)_/)
  })

  it('gets files that are as readable as its own, whatever the umask is, also behind a link', async () => {
    const home = installationWith({ 'real.yml': 'scrape_configs: []' })
    symlinkSync('real.yml', home.at('prometheus.yml'))
    chmodSync(home.directory, 0o755)
    chmodSync(home.at('real.yml'), 0o644)
    const umask = process.umask(0o077)
    onTestFinished(() => void process.umask(umask))

    await home.add(port)
    expect(home.read('real.yml')).toContain('job_name: checks')
    const modes = Object.keys(home.snapshot()).map((name) => (statSync(home.at(name)).mode & 0o777).toString(8))
    expect(new Set(modes)).toEqual(new Set(['755', '644']))
  })
})
