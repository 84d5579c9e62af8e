// `promhive notify` and the advice of `promhive check`, on files. test/e2e/notify.test.ts sends notifications.
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Route } from '../../../src/alerting/alertmanager/routing/route.ts'
import { moveTemplates } from '../../../src/cli/git/moved-templates.ts'
import { alertmanagerFile } from '../../../src/cli/init/alertmanager-file.ts'
import { destinationsOf } from '../../../src/cli/init/destinations.ts'
import { heartbeatRules } from '../../../src/cli/init/starter-rules.ts'
import { notifyCommand } from '../../../src/cli/notify/command.ts'
import { notificationWarnings } from '../../../src/cli/notify/warnings.ts'
import { toolIo } from '../../../src/cli/tool/tool-io.ts'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const io = toolIo()

const prometheusFile = `scrape_configs:
  - job_name: machines
    static_configs: [{ targets: ['db1.example.org:9100', 'db1.example.org:9187', 'db10.example.org:9100'] }]
    file_sd_configs: [{ files: [targets/*.yml] }]
  - job_name: renamed
    static_configs: [{ targets: ['10.0.0.1:9100'] }]
    relabel_configs: [{ target_label: instance, replacement: router }]
`

/** As the first release wrote it. */
const olderFile = `# Who is notified of alerts, in the format of Alertmanager. This file may contain secrets.

route:
  receiver: team
  group_by: [alertname] # alerts with the same name share a notification
  group_wait: 10s # how long the first notification waits for more alerts
  group_interval: 5m # how long later ones wait
  repeat_interval: 12h # when to remind of alerts that still fire
  # Further routes choose other receivers by labels:
  # routes:
  #   - matchers: [severity=critical]
  #     receiver: pager

receivers:
  - name: team
    email_configs:
      - send_resolved: true
        to: "ops@example.org"
        from: "ops@example.org"
        smarthost: "127.0.0.1:1"
        auth_username: "kim"
        auth_password: "hidden1"
        require_tls: false
`

const handEditedFile = `global: {smtp_smarthost: '127.0.0.1:1', smtp_from: a@example.org}
receivers:
- name: pager   # at night too
  webhook_configs: [{url: 'http://127.0.0.1:1/hidden2'}]
- name: team
  email_configs:
  - to: ops@example.org, dev@example.org
route:
    receiver: team
    routes:
    -   match: {severity: critical}
        receiver: pager
`

const currentFile = alertmanagerFile(destinationsOf({ email: 'ops@example.org' }), 'http://127.0.0.1:1/hidden3')

function setUp(text: string, flags: readonly string[] = [], addFlags: readonly string[] = ['--no-test']) {
  const { path: directory, remove } = temporaryDirectory()
  onTestFinished(remove)
  const path = join(directory, 'alertmanager.yml')
  writeFileSync(path, text, { mode: 0o640 })
  writeFileSync(join(directory, 'prometheus.yml'), prometheusFile)
  writeFileSync(join(directory, 'promhive.flags'), ['--alertmanager.config.file=alertmanager.yml', ...flags].join('\n'))
  mkdirSync(join(directory, 'targets'))
  writeFileSync(join(directory, 'targets/web.yml'), '- { targets: [a:1], labels: { instance: "https://shop/?a=(1)" } }')

  const read = (): string => readFileSync(path, 'utf8')
  const config = () => parseAlertmanagerConfig(read().replace('\ufeff', ''), path).config!
  /** The output, or the error. No secret may be in it. */
  const notify = async (verb: string, ...words: string[]): Promise<string> => {
    const lines: string[] = []
    const print = (line: string): void => void lines.push(line)
    const args = [verb, `--directory=${directory}`, ...words, ...(verb === 'add' ? addFlags : [])]
    await notifyCommand({ ...io, print, printError: print }, () => {})
      .parseAsync(args, { from: 'user' })
      .catch((thrown) => print(`FAILED: ${thrown.message}`))
    expect(lines.join('\n')).not.toContain('hidden')
    return lines.join('\n')
  }
  const routesOf = (labels: Record<string, string>) => new Route(config().route).match(labelsFromObject(labels))
  const receiversOf = (labels: Record<string, string>) => routesOf(labels).map(({ receiver }) => receiver)
  const warnings = (retryForMs = 72 * 3_600_000): string[] => {
    const { scrapeJobs } = loadConfig(join(directory, 'prometheus.yml'), { ...io, env: () => undefined }).config!
    return notificationWarnings(config(), retryForMs, scrapeJobs, io).map((warning) => warning.slice(path.length + 2))
  }
  return { directory, path, read, config, notify, routesOf, receiversOf, warnings }
}

const files = {
  'the current release': currentFile,
  'the first release': olderFile,
  'an editor': handEditedFile,
  'an editor on Windows': `\ufeff${handEditedFile.replaceAll('\n', '\r\n')}`,
}

describe.each(Object.entries(files))('a file from %s', (_, text) => {
  it.each([
    ['slack', '--slack=http://127.0.0.1:1/hidden4'],
    ['ann@example.org', '--email=ann@example.org'],
    ['ann@example.org', '--email=ann@example.org --for=db1.example.org'],
    ['telegram', '--telegram=1:hidden5 --telegram.chat=-5 --telegram.api-url=http://127.0.0.1:1'],
    ['ntfy', '--ntfy=http://127.0.0.1:1/hidden6 --for=https://shop/?a=(1)'],
    ['pagerduty', '--pagerduty=hidden7'],
    ['slack', '--slack=http://127.0.0.1:1/hidden4 --team=shop'],
    ['pagerduty', `--pagerduty=hidden7 --team=a'"b\\,ü`],
  ])('gets %s once, and is as before after its removal (%s)', async (name, flags) => {
    const { directory, path, read, notify } = setUp(text)
    expect(await notify('add', ...flags.split(' '))).toContain(`Added ${name}`)
    const added = read()
    expect(await notify('add', ...flags.split(' '))).toContain('already')
    expect(read()).toBe(added)
    expect(await notify('list')).toContain(`\n${name}`)

    expect(await notify('remove', name)).toContain(`Removed ${name}`)
    expect([read(), statSync(path).mode & 0o777, readdirSync(directory).length]).toEqual([text, 0o640, 4])
  })

  it('sends the alerts of all ports and checks of a machine to one more person, and changes no other group', async () => {
    const { notify, routesOf, receiversOf } = setUp(text)
    const other = { instance: 'db10.example.org:9100' }
    const critical = { instance: 'db1.example.org:9100', severity: 'critical' }
    const before = { key: routesOf(other)[0]!.key, critical: receiversOf(critical) }
    await notify('add', '--email=ann@example.org', '--for=db1.example.org:9187')
    await notify('add', '--email=bob@example.org', '--for=db1.example.org')

    for (const instance of ['db1.example.org:9100', 'db1.example.org:1', 'db1.example.org', 'ping://db1.example.org'])
      expect(receiversOf({ instance })).toEqual(['for-db1.example.org', 'team'])
    expect(receiversOf(critical)).toEqual(['for-db1.example.org', ...before.critical])
    expect(routesOf(other).map(({ key }) => key)).toEqual([before.key])
  })
})

it('keeps every alert with the first receiver, in whichever order copies come and go', async () => {
  const { notify, routesOf, receiversOf } = setUp(currentFile)
  const db1 = { instance: 'db1.example.org:9100' }
  const router = { instance: 'router' }
  await notify('add', '--email=ann@example.org', '--for=db1.example.org')
  await notify('add', '--pagerduty=hidden')
  await notify('add', '--email=bob@example.org', '--for=10.0.0.1:9100')
  expect(receiversOf(db1)).toEqual(['for-db1.example.org', 'pagerduty', 'team'])
  expect(routesOf({}).map(({ groupBy }) => Array.from(groupBy).join())).toEqual([
    'alertname,instance,severity',
    'alertname',
  ])
  expect(receiversOf({ alertname: 'Watchdog' })).toEqual(['heartbeat'])

  await notify('remove', 'pagerduty')
  await notify('remove', 'ann@example.org')
  expect([receiversOf(db1), receiversOf(router)]).toEqual([['team'], ['for-10.0.0.1', 'team']])
})

describe('a file that is prepared for git', () => {
  function setUpPrepared() {
    const setup = setUp(moveTemplates(currentFile)!.text)
    const readSecret = (name: string): string => readFileSync(join(setup.directory, 'secrets', name), 'utf8')
    return { ...setup, secrets: () => readdirSync(join(setup.directory, 'secrets')).map(readSecret).sort() }
  }

  it('gets neither the secret nor the templates of a channel, and is as before after its removal', async () => {
    const { notify, read, secrets, path } = setUpPrepared()
    const before = read()
    chmodSync(path, 0o644)
    await notify('add', '--slack=http://127.0.0.1:1/hidden4')
    expect(read()).toMatch(
      /api_url_file: secrets\/slack-\w+\.secret\n +title: '{{ template "promhive.slack.title" . }}'/,
    )
    // The heartbeat's URL is where the user has left it
    expect(secrets()).toEqual(['http://127.0.0.1:1/hidden4\n'])
    expect(await notify('add', '--slack=http://127.0.0.1:1/hidden4')).toContain('Nothing was changed')
    expect(await notify('list')).toMatch(/^slack-\w+ +127.0.0.1:1 /m)

    await notify('remove', 'slack')
    expect([read(), secrets()]).toEqual([before, []])
  })

  it('keeps a secret while another channel has it', async () => {
    const { notify, secrets } = setUpPrepared()
    await notify('add', '--slack=http://127.0.0.1:1/hidden4')
    await notify('add', '--slack=http://127.0.0.1:1/hidden4', '--team=shop')
    await notify('remove', 'slack', '--team=none')
    expect(secrets()).toEqual(['http://127.0.0.1:1/hidden4\n'])
    expect(await notify('list')).toContain('of the team shop')
  })
})

describe('a team', () => {
  const hook = (name: string): string => `--webhook=http://127.0.0.1:1/hidden-${name}`
  const shop = { team: 'shop' }

  it('gets its alerts while it has a channel, and the default channels get all others', async () => {
    const { notify, receiversOf, routesOf } = setUp(currentFile)
    const defaultKey = routesOf({})[0]!.key
    await notify('add', hook('a'), '--team=shop')
    await notify('add', '--email=ann@example.org', '--team=shop')
    await notify('add', hook('b'), '--team=db')
    const alerts = [shop, { team: 'db' }, { team: 'shpo' }, {}, { ...shop, alertname: 'Watchdog' }]
    expect(alerts.map(receiversOf)).toEqual([['team-shop'], ['team-db'], ['team'], ['team'], ['heartbeat']])
    expect(routesOf({})[0]!.key).toBe(defaultKey)
    expect(await notify('list')).toMatch(/^ops@.* the others\n[^]*^ann@example.org .* team-shop +of the team shop$/m)

    expect(await notify('remove', 'webhook')).toContain('Several channels match')
    expect(await notify('remove', 'webhook', '--team=shpo')).toContain('the team shpo has no channel')
    await notify('remove', 'webhook', '--team=shop')
    expect(receiversOf(shop)).toEqual(['team-shop'])
    expect(await notify('remove', 'ann@example.org')).toContain('now go to the default channels')
    expect(receiversOf(shop)).toEqual(['team'])
  })

  it.each([[[0, 1, 2]], [[2, 1, 0]], [[1, 0, 2]]])(
    'is not copied to the default channels, in the order %j',
    async (order) => {
      const { notify, receiversOf, warnings } = setUp(currentFile)
      const flags = [[hook('a'), '--team=shop'], ['--pagerduty=hidden'], [hook('b'), '--for=router']]
      for (const index of order) await notify('add', ...flags[index]!)
      expect(receiversOf({ ...shop, instance: 'router' })).toEqual(['for-router', 'team-shop'])
      expect(receiversOf({ instance: 'router' })).toEqual(['for-router', 'pagerduty', 'team'])
      expect(warnings()).toEqual([])
    },
  )

  it("takes no alert away from the user's own routes, nor their receiver", async () => {
    const { notify, receiversOf } = setUp(handEditedFile.replaceAll('pager', 'team-shop'))
    expect(await notify('add', hook('a'), '--team=shop')).toContain('Your own routes still apply')
    expect(receiversOf({ ...shop, severity: 'critical' })).toEqual(['team-shop-2', 'team-shop'])
    expect(receiversOf(shop)).toEqual(['team-shop-2'])
  })

  it.each([
    ['pagerduty', '--pagerduty=hidden', ['pagerduty', 'team']],
    ['slack', '--slack=http://127.0.0.1:1/ --for=router', ['for-router', 'team']],
  ])("ends after the user's own routes, before those that %s adds", async (_, flags, ofOthers) => {
    const { notify, receiversOf, warnings, read, path } = setUp(handEditedFile)
    await notify('add', ...flags.split(' '))
    const withoutTeam = read()
    await notify('add', hook('a'), '--team=shop')
    const reached = (labels: object) =>
      receiversOf({ instance: 'router', ...labels }).filter((one) => !/^(for-router|nobody-else)$/.test(one))
    expect([shop, { ...shop, severity: 'critical' }].map(reached)).toEqual([['team-shop'], ['team-shop', 'pager']])
    expect(receiversOf({ instance: 'router', team: 'db' })).toEqual(ofOthers)
    expect(warnings().join()).not.toContain('misses')

    const text = read()
    writeFileSync(path, text.replace(`'team="shop"'`, '$&, severity=warning'))
    expect(reached(shop)).toContain('team')
    writeFileSync(path, text.replace('receiver: nobody-else', '$&\n    - { matchers: [a=b], receiver: pager }'))
    expect(warnings().join()).toContain('Move it above the routes to nobody-else')

    writeFileSync(path, text)
    await notify('remove', 'webhook', '--team=shop')
    expect(read()).toBe(withoutTeam)
  })

  it('gets a warning if the user deletes its last channel in the file', async () => {
    const { notify, warnings, path, read } = setUp(currentFile)
    await notify('add', hook('a'), '--team=shop')
    writeFileSync(path, read().replace(/(?<=- name: team-shop\n)[^]*/, ''))
    expect(warnings()).toEqual([expect.stringContaining('the alerts of the team shop reach no channel')])
    await notify('add', hook('b'), '--team=shop')
    expect(warnings()).toEqual([])
  })

  it('leaves its alerts to the first route that the user writes below it', async () => {
    const { notify, receiversOf, warnings, path, read } = setUp(currentFile)
    expect(await notify('add', hook('a'), '--team=shop')).not.toContain('Your own routes')
    const original = read()
    for (const [name, ...flags] of [
      ['pagerduty', '--pagerduty=hidden'],
      ['slack', '--slack=http://127.0.0.1:1/', '--for=router'],
    ]) {
      expect(await notify('add', ...flags)).not.toContain('whose routes continue')
      await notify('remove', name!)
      expect(read()).toBe(original)
    }

    const route = '    - { matchers: [severity=critical], receiver: pager }\n'
    writeFileSync(path, `${original.replace('\nreceivers:', `${route}$&`)}  - name: pager\n`)
    expect([shop, { ...shop, severity: 'critical' }].map(receiversOf)).toEqual([['team-shop'], ['team-shop', 'pager']])
    expect(warnings()).toEqual([])
  })

  it.each([
    ['severity=info', ['nobody']],
    ['team=shop', ['team-shop', 'nobody']],
    ['severity=~"info|critical"', ['team-shop', 'nobody']],
  ])('loses the alerts that a first route with %s drops, unless these are all critical ones', async (matcher, info) => {
    const routes = `routes:\n    - { matchers: ['${matcher}'], receiver: nobody }`
    const text = handEditedFile.replace('routes:', routes).replace('receivers:', '$&\n- name: nobody')
    const { notify, receiversOf } = setUp(text)
    const output = await notify('add', hook('a'), '--team=shop')
    expect(output.includes('Your routes drop the alerts')).toBe(info.length === 1)
    expect(receiversOf({ ...shop, severity: 'info' })).toEqual(info)
    expect(receiversOf({ ...shop, severity: 'critical' })).toContain('team-shop')
  })

  it('keeps its alerts if its PagerDuty is the first channel, which stays the last default one', async () => {
    const { notify, receiversOf } = setUp(alertmanagerFile([], 'http://127.0.0.1:1/hidden3'))
    await notify('add', '--pagerduty=hidden', '--team=shop')
    expect([shop, {}].map(receiversOf)).toEqual([['team-shop'], ['pagerduty', 'team']])

    expect(await notify('remove', 'pagerduty', '--team=none')).toContain('would reach nobody')
    await notify('add', hook('a'))
    expect(await notify('remove', 'pagerduty', '--team=none')).toContain('Removed')
  })

  it('uses its own mail server for a further address', async () => {
    const { notify, config } = setUp(olderFile)
    await notify('add', '--email=ann@example.org', '--smtp.server=127.0.0.1:2', '--team=shop')
    await notify('add', '--email=bob@example.org', '--team=shop')
    expect(config().receivers.at(-1)!.email_configs[1]).toMatchObject({ smarthost: '127.0.0.1:2', auth_username: '' })
  })

  it('gets an incident of PagerDuty for each machine', async () => {
    const { notify, routesOf } = setUp(currentFile)
    await notify('add', hook('a'), '--team=shop')
    await notify('add', '--pagerduty=hidden', '--team=shop')
    await notify('add', '--pagerduty=hidden', '--team=db')
    const isByMachine = (labels: Record<string, string>) =>
      routesOf(labels).map(({ groupBy }) => groupBy.has('instance'))
    expect([shop, { team: 'db' }, {}].map(isByMachine)).toEqual([[true], [true], [false]])
  })

  it('also gets the other alerts if its channel is the only one', async () => {
    const { notify, config } = setUp(alertmanagerFile([]))
    const counts = () => config().receivers.map(({ name, webhook_configs }) => `${name}: ${webhook_configs.length}`)
    expect(await notify('add', hook('a'), '--team=shop')).toContain('There was no default channel')
    expect(counts()).toEqual(['team: 1', 'team-shop: 1'])
    expect(await notify('remove', 'webhook', '--team=none')).toContain('would reach nobody')

    const [, removal] = /promhive notify (remove .*)/.exec(await notify('add', '--email=ops@example.org'))!
    await notify(...(removal!.split(' ') as [string]))
    expect(counts()).toEqual(['team: 0', 'team-shop: 1'])
    await notify('remove', 'email', '--force')
    expect(await notify('remove', 'webhook')).toContain('would reach nobody')
  })

  it('is named by `promhive check` if a later route of the user misses its alerts', async () => {
    const { notify, warnings, path, read } = setUp(currentFile)
    await notify('add', hook('a'), '--team=shop')
    const original = read().replace('      continue: true\n', '')
    const warningsWith = (matchers: string, continues = false) => {
      const routes = `$&\n      continue: ${continues}\n    - { matchers: [${matchers}], receiver: pager }`
      writeFileSync(path, `${original.replace('receiver: team-shop', routes)}  - name: pager\n`)
      return warnings()
    }
    expect(warningsWith('severity=critical')).toEqual([expect.stringContaining('misses the alerts of the team shop')])
    expect(warningsWith('severity=critical', true)).toEqual([])
    expect(warningsWith('severity=critical, team!=shop')).toEqual([])
  })

  it('is named by `promhive check` if it seems mistyped', async () => {
    const { notify, warnings, directory } = setUp(currentFile)
    await notify('add', hook('a'), '--team=shop')
    const groups = ['shop', 'Shop', 'office'].map((team) => ({ targets: [`${team}1:1`], labels: { team } }))
    writeFileSync(join(directory, 'targets/web.yml'), JSON.stringify(groups))
    expect(warnings()).toEqual([expect.stringMatching(/^the team Shop of Shop1:1 has no channel.*did you mean shop/)])
  })
})

describe('the heartbeat', () => {
  const url = 'http://127.0.0.1:1/hidden5'
  const watchdog = { alertname: 'Watchdog', severity: 'none' }
  const withRoute = (route: string, receiver: string): string =>
    `route:\n  receiver: team\n  routes:\n    - ${route}\nreceivers:\n  - name: team\n  - ${receiver}\n`
  const webhooksOf = ({ config, receiversOf }: ReturnType<typeof setUp>, labels: Record<string, string> = watchdog) =>
    config()
      .receivers.filter(({ name }) => receiversOf(labels).includes(name))
      .flatMap(({ webhook_configs }) => webhook_configs)

  it.each(Object.entries(files))('is added to a file from %s, removed, and added again', async (_, text) => {
    const setup = setUp(text)
    const { directory, notify, read, routesOf } = setup
    const otherKeys = () => [{}, { severity: 'critical' }].map((labels) => routesOf(labels)[0]!.key)
    const keysBefore = otherKeys()

    expect(await notify('add', `--heartbeat=${url}`)).toContain('It is sent every 1m.')
    expect(webhooksOf(setup).map((entry) => [entry.url.reveal(), entry.send_resolved])).toEqual([[url, false]])
    expect(otherKeys()).toEqual(keysBefore)
    const { ruleFiles } = loadConfig(join(directory, 'prometheus.yml'), { ...io, env: () => undefined }).config!
    expect(ruleFiles.map((path) => readFileSync(path, 'utf8'))).toEqual([heartbeatRules])
    expect(await notify('list')).toMatch(/^webhook-\w+ +127.0.0.1:1 +heartbeat +the heartbeat/m)
    expect(await notify('add', `--heartbeat=${url}`)).toContain('Nothing was changed')

    const withHeartbeat = read()
    expect(await notify('remove', 'heartbeat')).toContain('Removed webhook-')
    expect([setup.receiversOf(watchdog), webhooksOf(setup)]).toEqual([['heartbeat'], []])
    await notify('add', `--heartbeat=${url}`)
    expect(read()).toBe(withHeartbeat)
    expect(readdirSync(join(directory, 'rules'))).toEqual(['heartbeat.yml'])
  })

  it.each([
    ['Watchdog', withRoute('{ matchers: [alertname=Watchdog], receiver: "null" }', 'name: "null"')],
    ['DeadMansSwitch', withRoute('{ matchers: [severity=none], receiver: heartbeat }', 'name: heartbeat')],
  ])('uses an existing rule %s, and no receiver that has another purpose', async (alertname, text) => {
    const setup = setUp(text)
    const { directory, notify, routesOf } = setup
    writeFileSync(join(directory, 'prometheus.yml'), 'rule_files: [own.yml]')
    writeFileSync(join(directory, 'own.yml'), `groups: [{name: a, rules: [{alert: ${alertname}, expr: vector(1)}]}]`)

    await notify('add', `--heartbeat=${url}`)
    expect(readdirSync(directory)).not.toContain('rules')
    expect(routesOf({ alertname }).map(({ repeatIntervalMs }) => repeatIntervalMs)).toEqual([55_000])
    expect(webhooksOf(setup, { alertname })).toHaveLength(1)
    expect(webhooksOf(setup, { alertname: 'Other', severity: 'none' })).toEqual([])
  })

  it("keeps the old entry's proxy and timing, but not its login", async () => {
    const http = 'http_config: { proxy_url: "http://127.0.0.1:2", authorization: { credentials: hidden6 } }'
    const receiver = `name: snitch\n    webhook_configs:\n      - url_file: old\n        ${http}`
    const setup = setUp(
      withRoute('{ match: { alertname: Watchdog }, receiver: snitch, repeat_interval: 2m }', receiver),
    )
    expect(await setup.notify('add', `--heartbeat=${url}`)).toMatch(/every 5m[^]*webhook-\w+ no longer gets it/)
    expect(webhooksOf(setup).map((entry) => entry.url.reveal())).toEqual([url])
    expect(setup.read()).toContain('proxy_url')
    expect(setup.read()).not.toContain('hidden6')
  })

  it('changes nothing for a wrong URL, or while a rule file is invalid', async () => {
    const { directory, notify, read } = setUp(olderFile)
    expect(await notify('add', '--heartbeat=hc-ping.test/hidden7')).toContain('FAILED: Nothing was changed')
    writeFileSync(join(directory, 'prometheus.yml'), 'rule_files: [own.yml]')
    writeFileSync(join(directory, 'own.yml'), 'groups: 1')
    expect(await notify('add', `--heartbeat=${url}`)).toMatch(/FAILED: .*own.yml/)
    expect(read()).toBe(olderFile)
    expect(readdirSync(directory)).not.toContain('rules')
  })
})

it('reuses the mail server, and replaces it with its login if another is given', async () => {
  const { notify, config } = setUp(olderFile)
  await notify('add', '--email=ann@example.org')
  const second = () => config().receivers[0]!.email_configs[1]!
  expect(second()).toMatchObject({ smarthost: '127.0.0.1:1', from: 'ops@example.org', require_tls: false })
  expect(second().auth_password.reveal()).toBe('hidden1')

  expect(await notify('add', '--email=ann@example.org', '--smtp.server=mail.invalid')).toContain('Updated')
  expect(second()).toMatchObject({ smarthost: 'mail.invalid:587', auth_username: '', require_tls: true })
})

it('keeps a secret in its variable', async () => {
  process.env['NOTIFY_TEST_PASSWORD'] = 'hidden'
  onTestFinished(() => void delete process.env['NOTIFY_TEST_PASSWORD'])
  const { notify, read } = setUp(olderFile.replace('hidden1', '${env:NOTIFY_TEST_PASSWORD}'), ['--config.expand-env'])
  await notify('add', '--email=ann@example.org')
  expect(read().match(/(?<=auth_password: ).*/g)).toEqual(Array(2).fill('"${env:NOTIFY_TEST_PASSWORD}"'))
})

it('lists who gets which alerts, and removes one address of several', async () => {
  const { notify, config } = setUp(handEditedFile)
  expect(await notify('add', '--email=ann@example.org')).toContain('{severity="critical"} to other receivers')
  await notify('add', '--email=ann@example.org', '--for=router')
  expect(
    (await notify('list'))
      .replace(/ +/g, ' ')
      .replace(/-\w{4} /, ' ')
      .trim()
      .split('\n'),
  ).toEqual([
    'NAME THROUGH RECEIVER ALERTS',
    'webhook 127.0.0.1:1 pager {severity="critical"}',
    'ops@example.org 127.0.0.1:1 team the others',
    'dev@example.org 127.0.0.1:1 team the others',
    'ann@example.org 127.0.0.1:1 team the others',
    'ann@example.org 127.0.0.1:1 for-router of router',
  ])
  await notify('remove', 'ops@example.org')
  expect(config().receivers[1]!.email_configs[0]!.to).toBe('dev@example.org')
})

it.each([
  ['add --slack=hidden', /slack.api_url: .*\nFAILED: Nothing was changed/],
  ['add --slack=http://127.0.0.1:1/ --webhook=hidden', /FAILED: Nothing was changed/],
  ['add --email=a@example.org --for=db2.example.org', /did you mean db1.example.org/],
  ['add --email=a@example.org --for=shop', /did you mean https:\/\/shop\//],
  ['add --email=a@example.org --for=db10', /did you mean db10.example.org\?/],
  ['add --email=a@example.org --email=b@example.org', /Give --email once/],
  ['add --slack=http://127.0.0.1:1/hidden --slack=http://127.0.0.1:1/hidden8', /Give --slack once/],
  ['remove email --for=a --for=b', /Give --for once/],
  ['add --email=a@example.org --receiver=none', /there is no receiver "none"/],
  ['add --email=a@example.org,ops@example.org', /ops@example.org is notified already/],
  ['add --email=a@example.org --smtp.user=a --smtp.password-file=b', /requires --smtp.server/],
  ['add --telegram=hidden', /needs both/],
  ['add --telegram=hidden --telegram.chat=@ops', /numeric id/],
  ['add --ntfy=http://127.0.0.1:1/', /URL of a topic/],
  ['remove email', /Several channels match/],
  ['remove webhook', /last channel of the receiver pager/],
  ['remove http://127.0.0.1:1/hidden', /cannot find this channel/],
])('refuses %s, and changes nothing', async (line, message) => {
  const { notify, read } = setUp(handEditedFile)
  expect(await notify(...(line.split(' ') as [string]))).toMatch(message)
  expect(read()).toBe(handEditedFile)
})

it('prints the lines to add, without secrets, if an alias repeats the list', async () => {
  const text = `${olderFile.replace('email_configs:', 'email_configs: &mail')}  - { name: copy, email_configs: *mail }\n`
  const { notify, read } = setUp(text)
  expect(await notify('add', '--email=ann@example.org')).toMatch(
    /Add to receivers\[0\].email_configs, at its end:\n\n {2}- send_resolved: true\n {4}to: "ann[^]*auth_password: <secret>/,
  )
  expect(read()).toBe(text)
})

it('does not fill a receiver that drops alerts', async () => {
  const { notify } = setUp(`route: {receiver: drop, routes: [{receiver: a, matchers: [a=b]}]}
receivers: [{name: drop}, {name: a, webhook_configs: [{url: 'http://127.0.0.1:1/'}]}]`)
  expect(await notify('add', '--slack=http://127.0.0.1:1/')).toContain('Give --receiver')
  expect(await notify('add', '--slack=http://127.0.0.1:1/', '--receiver=a')).toContain('Added slack')
})

it('says what remains to be done in a hive, and who may read the secrets', async () => {
  const { notify, path } = setUp(currentFile, ['--cluster.nats=nats://127.0.0.1:1'])
  chmodSync(path, 0o644)
  expect(await notify('add', '--slack=http://127.0.0.1:1/')).toMatch(/every user may read[^]*to each of the others/)
})

describe('promhive check', () => {
  it('tells an older installation what to change, until that is done', async () => {
    const { warnings, notify, path, read } = setUp(olderFile)
    expect(warnings()).toEqual([
      expect.stringContaining('Change "group_interval: 5m" to "group_interval: 45s"'),
      expect.stringContaining("promhive notify add --email='ops@example.org'"),
    ])
    expect(warnings(0)[0]).toContain('--alertmanager.notify.retry-for=72h')
    await notify('add', '--email=ops@example.org')
    writeFileSync(path, read().replace('5m', '45s'))
    for (const retryForMs of [0, 300_000])
      expect(warnings(retryForMs)).toEqual([expect.stringContaining('--alertmanager.notify.retry-for=72h')])
    expect(warnings()).toEqual([])
  })

  it.each([
    ['instance=db1.example.org', /matches no known target. There is db1.example.org:9100: to match all its ports/],
    ['instance=db2.example.org:9100', /did you mean db1.example.org:9100/],
    ['instance=~"mail.*"', /matches no known target/],
    ['instance=10.0.0.1:9100', /There is router/],
    ['instance=db1.example.org:9100', /^$/],
    ['instance=router', /^$/],
    ['instance!=mail', /^$/],
  ])('judges a route with %s', (matcher, warning) => {
    const text = `route: {receiver: a, routes: [{routes: [{matchers: ['${matcher}']}]}]}\nreceivers: [{name: a}]`
    expect(setUp(text).warnings().join()).toMatch(warning)
  })

  it('warns of a route that was put after those of --for', async () => {
    const { warnings, notify, path, read } = setUp(currentFile)
    await notify('add', '--email=ann@example.org', '--for=db1.example.org')
    expect(warnings()).toEqual([])
    writeFileSync(path, read().replace('#   - matchers', '  - matchers'))
    expect(warnings()).toEqual([expect.stringMatching(/{severity="critical"} misses .* Move it above/)])
  })
})

it('advises giving a target the team only while none has it', async () => {
  const { directory, notify } = setUp(olderFile)
  writeFileSync(join(directory, 'targets/db.yml'), '- { targets: [b:1], labels: { team: db } }')
  expect(await notify('add', '--webhook=http://127.0.0.1:1/a', '--team=shop')).toContain('To give a target this team')
  expect(await notify('add', '--webhook=http://127.0.0.1:1/b', '--team=db')).toMatch(/^Added (?![^]*To give a target)/)
})
