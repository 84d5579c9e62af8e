// `cluster invite`, `join` and `cluster pull` on the files that `promhive migrate` leaves. test/install/ runs them with
// real servers and systemd.
import { chmodSync, linkSync, rmSync, symlinkSync, truncateSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { argumentsText } from '../../../src/cli/init/systemd-words.ts'
import { unitFiles } from '../../../src/cli/init/service.ts'
import { flagsFile, variablesFile } from '../../../src/cli/init/setup.ts'
import { enterPhase } from '../../../src/cli/migrate/plan.ts'
import { writeWorkerCount } from '../../../src/storage/data-directory/worker-count.ts'
import { Exporter } from '../../support/exporter.ts'
import { hiveMachine, type HiveMachine } from '../../support/host/hive-machine.ts'
import { killAfter } from '../../support/host/machine.ts'
import { until } from '../../support/processes.ts'
import { ServerHome } from '../../support/server.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

const timeout = 60_000
const data = '/mnt/data/promhive'
const mainFile = '/etc/prometheus/prometheus.yml'
const rulesFile = '/etc/prometheus/rules/a.rules'
const tokenFile = '/etc/alertmanager/token'
const configuration = {
  [mainFile]: `global: { query_log_file: /var/log/prometheus/queries }
rule_files: [/etc/prometheus/rules/*.rules]
scrape_configs: [{ job_name: a, file_sd_configs: [{ files: [sd/*.yml] }] }]`,
  [rulesFile]: 'groups: []',
  '/etc/prometheus/sd/a.yml': '[]',
  '/etc/alertmanager/main.yml': "templates: ['*.tmpl']\nreceivers: [{ webhook_configs: [{ url_file: token }] }]",
  '/etc/alertmanager/a.tmpl': 'a template',
  [tokenFile]: 'secret',
}

async function server({ files = {}, configFile = mainFile, words = [] as string[] } = {}): Promise<HiveMachine> {
  const machine = await hiveMachine('first')
  const all = [
    `--config.file=${configFile}`,
    `--storage.tsdb.path=${data}`,
    '--web.listen-address=127.0.0.1:0',
    '--alertmanager.config.file=/etc/alertmanager/main.yml',
    '--alertmanager.web.listen-address=127.0.0.1:0',
    ...words,
  ]
  const contents = { ...configuration, [flagsFile]: argumentsText(all), [`${data}/promhive/lock`]: '', ...files }
  for (const [path, text] of Object.entries(contents)) machine.write(path, text)
  for (const { path, text } of unitFiles()) machine.write(path, text)
  for (const path of [tokenFile, flagsFile]) chmodSync(machine.root + path, 0o600)
  await machine.systemd.setEnabled(['promhive.service'], true)
  await machine.systemd.reboot()
  return machine
}

async function twoMachines(options?: Parameters<typeof server>[0]) {
  const first = await server(options)
  await first.invite()
  return { first, second: await hiveMachine('second') }
}

async function expectToRunAfterReboot({ systemd }: HiveMachine, step = ''): Promise<void> {
  await systemd.reboot()
  expect(systemd.running, `${step} ${await systemd.log('promhive.service')}`).toEqual(['promhive.service'])
}

describe('invite', { timeout }, () => {
  const makeBusy = ({ host, root }: HiveMachine): void => writeWorkerCount(host.disk, root + data, 4, console)

  it('founds a hive of one shard that monitors itself, and edits no configuration', async () => {
    const first = await server()
    const before = first.snapshot('/etc/prometheus')
    await first.invite()

    expect(first.state.firstWords).toEqual(expect.arrayContaining(['--cluster.init', '--cluster.shards=1']))
    expect(first.words()).toContain('--cluster.self-monitoring')
    expect(first.read(flagsFile)).not.toMatch(/cluster\.(init|shards)/)
    expect(first.snapshot('/etc/prometheus')).toEqual(before)
  })

  /** Gives the machine the data directory of a running server, whose endpoints respond with this status. */
  async function startRemoteWrite({ root }: HiveMachine, status: number): Promise<void> {
    let requests = 0
    const receiver = await Exporter.start(({ method }, response) => {
      if (method === 'POST') requests++
      response.writeHead(status).end()
    })
    const url = `http://${receiver.address}`
    const config = `global: { scrape_interval: 1s }
scrape_configs: [{ job_name: a, static_configs: [{ targets: ['${receiver.address}'] }] }]
remote_write:
  - { name: store, url: '${url}', queue_config: { min_shards: 16, batch_send_deadline: 1s } }
  - { name: idle, url: '${url}', write_relabel_configs: [{ action: drop }] }`
    const home = new ServerHome({ config })
    const sender = await home.start()
    onTestFinished(async () => {
      await sender.stop('SIGKILL')
      await receiver.stop()
      home.remove()
    })
    await until('the endpoint gets a request', () => requests > 0, timeout)
    rmSync(`${root}${data}/promhive`, { recursive: true })
    symlinkSync(`${home.dataDirectory}/promhive`, `${root}${data}/promhive`)
  }

  it('keeps a backlog of remote write, unless it is forced', async () => {
    const first = await server()
    await startRemoteWrite(first, 503)
    const before = first.snapshot()
    await expect(first.invite()).rejects.toThrow('backlog for store')
    expect(first.snapshot()).toEqual(before)

    await first.invite(first.host, { force: true })
    expect(first.state.firstWords).toContain('--cluster.init')
  })

  it('founds a hive if remote write has sent all', async () => {
    const first = await server()
    await startRemoteWrite(first, 204)
    await first.invite({ ...first.host, sleep })
    expect(first.state.output).toContain('Waiting until remote write')
    expect(first.state.firstWords).toContain('--cluster.init')
  })

  it('lets systemd apply the changes of other nodes, unless that unit is masked', async () => {
    const first = await server()
    await first.invite()
    expect([...first.systemd.watchedPaths]).toEqual([`${data}/cluster/received-changes.json`])

    // An empty file masks a unit, as a link to /dev/null does
    const unit = '/etc/systemd/system/promhive-changes.path'
    first.write(unit, '')
    await first.invite()
    expect(first.read(unit)).toBe('')
  })

  it('adds neither a flag nor a rule file to the files of init', async () => {
    const configFile = '/etc/promhive/prometheus.yml'
    const { first } = await twoMachines({ configFile, files: { [configFile]: '', '/etc/promhive/rules/a.yml': '' } })
    expect(first.read('/etc/promhive/rules/hive.yml')).toBeNull()
    expect(first.words()).not.toContain('--cluster.self-monitoring')
  })

  it('keeps the shards of a busy server, and those that the operator has chosen', async () => {
    const busy = await server()
    makeBusy(busy)
    for (const machine of [busy, await server({ words: ['--storage.shards', '4'] })]) {
      await machine.invite()
      expect(machine.state.firstWords.filter((word) => /cluster\.(init|shards)/.test(word))).toEqual(['--cluster.init'])
    }
  })

  it('refuses to rewrite blocks that their old links would keep on a disk that is 60 % full', async () => {
    const first = await server()
    const { root, write, mounts } = first
    makeBusy(first)
    mounts.set(root, { totalBytes: 1500e6, freeBytes: 600e6 })
    for (const digit of '123') {
      const ulid = digit.padStart(26, '0')
      const meta = { ulid, minTime: 0, maxTime: 1, stats: {}, compaction: { level: 1, sources: [ulid] }, version: 1 }
      write(`${data}/${ulid}/meta.json`, JSON.stringify(meta))
      write(`/mnt/data/old/${digit}`, '')
      truncateSync(`${root}/mnt/data/old/${digit}`, 300e6)
      linkSync(`${root}/mnt/data/old/${digit}`, `${root}${data}/${ulid}/index`)
    }

    const before = first.snapshot()
    await expect(first.invite()).rejects.toThrow(/needs 515 MB more.*migrate --finish/)
    expect(first.snapshot()).toEqual(before)
    rmSync(`${root}/mnt/data/old`, { recursive: true })
    await first.invite()
    expect(first.state.output).toContain('sudo promhive join')
  })

  it('waits for a migration to end, and asks before it ends the way back', async () => {
    const first = await server()
    const account = { uid: 1, gid: 1, groups: [] }
    const prometheus = {
      unit: '',
      isEnabled: true,
      executable: '',
      account,
      dataDirectory: '',
      url: '',
      httpConfigFile: '',
    }
    const lists = { targets: [], rules: [], selectors: [], silences: [], oldResults: [], alertmanagerUrls: [] }
    const before = { atMs: 0, pastMs: 0, intervalMsMax: 0, ...lists }
    const migration = { version: 1, plan: { prometheus, account, files: [] }, before }

    enterPhase(first.host, migration, 'checking')
    await expect(first.invite()).rejects.toThrow('was interrupted')
    enterPhase(first.host, migration, 'moved')
    first.state.answer = 'no'
    await expect(first.invite()).rejects.toThrow('Nothing was changed')
    expect(first.state.output).toContain('This ends `promhive migrate --back`')
    expect(first.read(flagsFile)).not.toContain('--cluster')
  })

  it('leaves the server as it was if the node does not start', async () => {
    const first = await server()
    const before = first.snapshot()
    first.state.failsAsNode = true

    await expect(first.invite()).rejects.toThrow(/NATS does not start\n.*single server/)
    expect(first.snapshot()).toEqual(before)
    expect(first.systemd.running).toEqual(['promhive.service'])
  })

  it.each([false, true])('continues after it was killed at each step (with a reboot: %s)', async (reboots) => {
    for (let changes = 0; ; changes++) {
      const first = await server()
      const step = await killAfter(changes, first.host, first.invite)
      if (step === null) return expect(changes).toBeGreaterThan(5)
      expect(first.systemd.running, step).toEqual(['promhive.service'])
      if (reboots) await expectToRunAfterReboot(first, step)

      await first.invite()
      expect(first.state.firstWords, step).toContain('--cluster.shards=1')
      expect(first.words(), step).not.toContain('--cluster.init')
      expect(await first.systemd.properties('promhive.service'), step).toMatchObject({ KillMode: 'mixed' })
    }
  })

  it('returns to the single server after it was killed at each step of a failure', async () => {
    for (let changes = 0; ; changes++) {
      const first = await server()
      const words = first.words()
      first.state.failsAsNode = true
      const step = await killAfter(changes, first.host, (host) => first.invite(host).catch(() => {}))
      if (step === null) return expect(changes).toBeGreaterThan(10)

      await expect(first.invite(), step).rejects.toThrow('single server')
      expect(first.words(), step).toEqual(words)
      expect(first.systemd.running, step).toEqual(['promhive.service'])
    }
  })
})

describe('join and the environment', { timeout }, () => {
  const proxyFile = '/etc/promhive/local/proxy.env'
  const dropIn = '/etc/systemd/system/promhive.service.d/override.conf'

  it('carries the proxy over, names other variables, and prints no value', async () => {
    const files = { [variablesFile]: 'AWS_REGION=eu', '/etc/promhive/more.yml': 'site: ${env:SITE:-a}\n# $UNUSED' }
    const { first, second } = await twoMachines({ files })
    const others = { AWS_REGION: 'eu', AWS_SECRET_ACCESS_KEY: 'hush', SITE: 'hush', UNUSED: 'hush' }
    first.state.environment = { https_proxy: 'http://a:hush$@127.0.0.1:1', NO_PROXY: 'a,b', ...others }
    await second.join(first)

    expect(second.snapshot()[proxyFile]).toBe('100640 https_proxy="http://a:hush\\$@127.0.0.1:1"\nNO_PROXY="a,b"\n')
    const { EnvironmentFile } = await second.systemd.properties('promhive.service')
    expect(EnvironmentFile.split('\n').slice(-2)).toEqual([`-${proxyFile}`, `-${variablesFile}`])
    expect(second.state.output).toContain('variables that are not copied: AWS_SECRET_ACCESS_KEY, SITE.')
    expect(second.state.output).not.toContain('hush')

    await second.pull(first)
    expect(second.read(proxyFile)).not.toBe(null)
  })

  it.each([
    { name: "the member's proxy", port: 1, prepare: () => {} },
    {
      name: 'the proxy in its own drop-in',
      port: 2,
      prepare: ({ write }) => write(dropIn, '[Service]\nEnvironment="HTTP_PROXY=http://127.0.0.1:2" A=b\n'),
    },
    {
      name: 'the proxy that all its services have',
      port: 3,
      prepare: ({ systemd }) => (systemd.defaultVariables.http_proxy = 'http://127.0.0.1:3'),
    },
  ])('a new machine tests a receiver through $name', async ({ port, prepare }) => {
    const { first, second } = await twoMachines()
    const route = { server: { host: 'pager.invalid', port: 80 }, isHttps: false, proxy: { proxyFromEnvironment: true } }
    first.state.environment = { HTTP_PROXY: 'http://127.0.0.1:1' }
    first.state.endpoints = [{ kind: 'receiver', host: '127.0.0.1', port: 1, route }]
    prepare(second)

    await expect(second.join(first)).rejects.toThrow(`pager.invalid:80 through the proxy 127.0.0.1:${port},`)
    await second.join(first, { force: true })
    expect(second.read(proxyFile) !== null).toBe(port === 1)
  })
})

describe('join', { timeout }, () => {
  it('needs ping if the hive pings, and says what it has done about the permission', async () => {
    const { first, second } = await twoMachines()
    first.state.endpoints = [{ kind: 'ping', host: 'router', port: 0 }]
    await expect(second.join(first)).rejects.toThrow('install iputils-ping')

    // This machine has no sysctl, so its range stays empty
    second.write('/usr/bin/ping', '')
    second.write('/proc/sys/net/ipv4/ping_group_range', '1\t0\n')
    await second.join(first)
    expect(second.state.output).toMatch(/Wrote \/etc\/sysctl.d\/00-promhive-ping.conf.*\nWarning: .*may not ping/)
  })

  it('brings the named files and no others, without what belongs to the first machine', async () => {
    const words = ['--alertmanager.cluster.advertise-address=192.0.2.1:9094']
    const { first, second } = await twoMachines({ words, files: { '/etc/prometheus/snmp.yml': 'not ours' } })
    await second.join(first)

    for (const [path, text] of Object.entries(configuration)) expect(second.read(path), path).toBe(text)
    expect(second.snapshot()[tokenFile]).toBe('100640 secret')
    expect(second.read('/etc/prometheus/snmp.yml')).toBe(null)
    expect(second.read(flagsFile)).not.toMatch(/192\.0\.2\.1|\/mnt\/data|name=first/)
    expect(second.words()).toContain('--cluster.self-monitoring')
    expect(second.read('/var/log/prometheus/queries')).toBe('')
    expect((await second.systemd.properties('promhive.service'))['ReadWritePaths']).toContain('/var/log/prometheus')
  })

  it.each([
    { path: mainFile, refusal: `has its own version of ${mainFile}` },
    { path: '/etc/prometheus/rules/other.rules', refusal: 'would also load /etc/prometheus/rules/other.rules' },
  ])("does not touch another program's $path", async ({ path, refusal }) => {
    const { first, second } = await twoMachines()
    second.write(path, '# theirs')
    const before = second.snapshot()

    await expect(second.join(first)).rejects.toThrow(refusal)
    expect(second.snapshot()).toEqual(before)
    await second.join(first, { force: true })
    expect(second.read(path)).toBe('# theirs')
  })

  it.each(['/etc/promhive/retention.yml', '/etc/prometheus/retention.yml'])(
    'brings the retention rules in %s, and pull their changes',
    async (path) => {
      const flag = `--storage.retention.file=${path}`
      const { first, second } = await twoMachines({ words: [flag], files: { [path]: 'rules: [{ time: 7d }]' } })
      await second.join(first)
      expect([second.read(path), second.words().includes(flag)]).toEqual(['rules: [{ time: 7d }]', true])

      first.write(path, 'rules: [{ time: 3d }]')
      await second.pull(first)
      expect(second.read(path)).toBe('rules: [{ time: 3d }]')
    },
  )

  async function bringingSamples(days: number, delay = '2d') {
    const path = '/etc/promhive/retention.yml'
    const files = {
      [path]: `{ delay: ${delay}, rules: [{ match: up, time: 1y }, { time: 30d }] }`,
      [mainFile]: 'storage: { tsdb: { retention: { time: 1y } } }',
    }
    const { first, second } = await twoMachines({ words: [`--storage.retention.file=${path}`], files })
    const samples = [[second.host.clock.nowMs() - days * 86_400_000, 1]]
    writeBlock(second.host.disk, `${second.root}/var/lib/promhive`, [{ labels: { __name__: 'orders' }, samples }])
    return { first, second }
  }

  it("needs --force if the hive's retention would remove this machine's samples at once", async () => {
    const { first, second } = await bringingSamples(400.5)
    await expect(second.join(first)).rejects.toThrow(/400 days old.*older than 1y.*--force/)
    expect(second.words()).toBeNull()

    await second.join(first, { force: true })
    expect(second.state.output).toMatch(
      /retention is 1y.*\n.*2d after it has found them: all other series from .*30d[^]*passed all checks/,
    )
  })

  it.each([40, 15.7])('states the default retention once --force has given up a block of %d days', async (age) => {
    const { first, second } = await twoMachines({ files: { [mainFile]: '' } })
    for (const days of [age, 0.2]) {
      const minTime = second.host.clock.nowMs() - days * 86_400_000
      const rows = [{ labels: { __name__: 'orders' }, samples: [[minTime, 1]] }]
      writeBlock(second.host.disk, `${second.root}/var/lib/promhive`, rows, { minTime })
    }
    await expect(second.join(first)).rejects.toThrow(/older than 15d.*--force/)

    await second.join(first, { force: true })
    expect(second.words()).toContain('--storage.tsdb.retention.time=15d')
  })

  it('needs --force for rules without a delay, unless the samples are young', async () => {
    const old = await bringingSamples(40, '0s')
    await expect(old.second.join(old.first)).rejects.toThrow(/40 days old.*rules would apply at once.*--force/)

    const young = await bringingSamples(20, '0s')
    await young.second.join(young.first)
    expect(young.second.state.output).not.toContain('samples of its own')
    expect(young.second.words().join()).not.toContain('retention.time')
  })

  it('brings samples that are too old for a rule if that has a delay', async () => {
    const { first, second } = await bringingSamples(365.5)
    await second.join(first)
    expect(second.state.output).toContain('2d after it has found them')
  })

  it('writes to an unusual directory only with consent', async () => {
    const configFile = '/opt/monitoring/main.yml'
    const { first, second } = await twoMachines({ configFile, files: { [configFile]: '{}' } })
    await expect(second.join(first, { yes: true })).rejects.toThrow('give --copy-into=/opt/monitoring')
    second.state.answer = 'no'
    await expect(second.join(first, { copyInto: ['/opt/mon'] })).rejects.toThrow('--copy-into')
    expect(second.snapshot('')).toEqual({})

    second.state.answer = 'yes'
    await second.join(first)
    const third = await hiveMachine('third')
    await third.join(second, { copyInto: ['/opt'] })
    expect(third.read(configFile)).toBe('{}')
  })

  it('removes its copies if the service could not load them', async () => {
    const { first, second } = await twoMachines()
    first.write(rulesFile, 'typo: 1')
    await expect(second.join(first)).rejects.toThrow('a.rules:1')
    expect(second.snapshot()).toEqual({})
  })

  it('continues after it was killed at each step', async () => {
    const { first, second: undisturbed } = await twoMachines()
    await undisturbed.join(first)
    const filesOf = (machine: HiveMachine) =>
      JSON.parse(JSON.stringify(machine.snapshot('')).replace(machine.address, ''))

    for (let changes = 0; ; changes++) {
      const second = await hiveMachine('second')
      const step = await killAfter(changes, second.host, (host) => second.join(first, {}, host))
      if (step === null) return expect(changes).toBeGreaterThan(15)

      await second.join(first)
      expect(filesOf(second), step).toEqual(filesOf(undisturbed))
      expect(second.systemd.enabled, step).toEqual(['promhive.service'])
    }
  })
})

describe('pull', { timeout }, () => {
  it('adds, changes and removes named files, unless the result is invalid', async () => {
    const { first, second } = await twoMachines()
    await second.join(first)
    const before = second.snapshot('/etc/{prometheus,alertmanager}')
    rmSync(first.root + rulesFile)
    first.write(tokenFile, 'rotated')
    first.write('/etc/prometheus/rules/b.rules', 'typo: 1')
    await expect(second.pull(first)).rejects.toThrow('old files are back')
    expect(second.snapshot('/etc/{prometheus,alertmanager}')).toEqual(before)

    first.write('/etc/prometheus/rules/b.rules', 'groups: []')
    await second.pull(first)
    expect(Object.keys(second.snapshot('/etc/prometheus/rules'))).toEqual(['/etc/prometheus/rules/b.rules'])
    expect(second.snapshot()[tokenFile]).toBe('100640 rotated')
    expect(second.state.output).not.toMatch(/rotated|Warning/)
  })

  it('takes the flag of a new access file, without which its users would have all rights', async () => {
    const { first, second } = await twoMachines()
    await second.join(first)
    const flag = '--web.access.file=/etc/promhive/access.yml'
    first.write('/etc/promhive/access.yml', 'grants: []')
    first.service.writeArgs([...first.words()!, flag, '--log.level=debug'])
    await first.service.restart()

    await second.pull(first)
    expect(second.words()).toContain(flag)
    expect(second.state.output).toMatch(/differ in \S+ --log.level\n[^]*Restarted, because flags have changed/)
  })

  it('returns from a restart only when the node is ready, so that the next node can follow', async () => {
    const { first, second } = await twoMachines()
    await second.join(first)
    first.write(variablesFile, 'SITE=a')
    second.state.refusalsWhileStarting = 3

    await second.pull(first)
    expect(second.state.output).toContain('Restarted, because variables have changed')
    expect(second.state.refusalsWhileStarting).toBe(0)
  })

  it("keeps a machine's own certificate, and files that its service does not use", async () => {
    const main = 'remote_read: [{ url: http://localhost, tls_config: { cert_file: own.pem, key_file: own.pem } }]\n'
    const { first, second } = await twoMachines({ files: { [mainFile]: main, '/etc/prometheus/own.pem': 'first' } })
    second.write('/etc/prometheus/own.pem', 'second')
    second.write(rulesFile, '# theirs')
    await second.join(first)
    first.write(mainFile, `${main}rule_files: [${rulesFile}]`)
    await second.pull(first)

    expect([second.read('/etc/prometheus/own.pem'), second.read(rulesFile)]).toEqual(['second', '# theirs'])
    expect(second.state.output).toContain(`keeps its own ${rulesFile}`)
  })

  it('restarts for changed variables, and names those that it does not copy', async () => {
    const { first, second } = await twoMachines()
    await second.join(first)
    first.write('/etc/promhive/variables.env', 'A=1')
    first.write(flagsFile, `TOKEN=private\n${first.read(flagsFile)}`)
    await second.pull(first)
    expect(second.state.output).toMatch(/these differ: TOKEN\n[^]*Restarted/)
  })
})

describe('a member that is prepared for git', { timeout }, () => {
  it.each(['join', 'pull'])(
    'gives a machine its secrets and a .gitignore by %s, but not its repository',
    async (verb) => {
      const { first, second } = await twoMachines({ files: { '/etc/promhive/.git/config': '' } })
      if (verb === 'pull') await second.join(first)
      expect(second.read('/etc/promhive/.gitignore')).toBeNull()

      const secretFile = '/etc/alertmanager/secrets/topic.secret'
      const receivers =
        'receivers: [{ webhook_configs: [{ url_file: token, payload: { topic_file: secrets/topic.secret } }] }]'
      first.write('/etc/alertmanager/main.yml', `templates: ['*.tmpl']\n${receivers}`)
      first.write('/etc/alertmanager/messages.tmpl', '')
      first.write(secretFile, 'hidden')
      await second[verb](first)

      expect([second.read(secretFile), second.read('/etc/promhive/.git/config')]).toEqual(['hidden', null])
      expect(second.read('/etc/promhive/.gitignore')).toContain('*.secret\n')
      expect(second.read('/etc/alertmanager/.gitignore')).toMatch(/^\/token$/m)
    },
  )
})
