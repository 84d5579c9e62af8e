// `promhive init` and `promhive completion` as programs. `init` probes only the ports that a test names.
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { SMTPServer } from 'smtp-server'
import { expect, it, onTestFinished } from 'vitest'
import { loadAlertmanagerConfig, parseAlertmanagerConfig } from '../../src/config/alertmanager/alertmanager-config.ts'
import { destinationsOf, notificationServices } from '../../src/cli/init/destinations.ts'
import { alertmanagerFile } from '../../src/cli/init/alertmanager-file.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { loadConfiguration } from '../../src/server/prometheus/configuration.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, installed, missingPrograms, temporaryDirectory } from '../support/processes.ts'
import { node, program, root } from '../support/server.ts'

function init(directory, flags, input = '') {
  const isGiven = (usual) => flags.some((flag) => flag.split('=')[0] === usual.split('=')[0])
  const usualAddresses = ['--web.listen-address=:19090', '--alertmanager.web.listen-address=127.0.0.1:19093']
  const addresses = usualAddresses.filter((flag) => !isGiven(flag))
  return new Promise((resolve) => {
    const done = (error, stdout, stderr) => resolve({ code: error?.code ?? 0, output: stdout + stderr })
    execFile(node, [program, 'init', directory, ...addresses, ...flags], done).stdin.end(input)
  })
}

function newDirectory() {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  return path
}

async function serving(body, status = 200) {
  const server = await Exporter.start((_, response) => response.writeHead(status).end(body))
  onTestFinished(() => server.stop())
  return server.address
}

it('finds exporters by their metrics, asks until a mail arrives, and writes valid files', async () => {
  const mails = []
  const smtp = new SMTPServer({
    disabledCommands: ['STARTTLS'],
    allowInsecureAuth: true,
    disableReverseLookup: true,
    onAuth: ({ password }, _, done) =>
      password === 'a "b" #c' ? done(null, { user: 'kim' }) : done(new Error('wrong password')),
    onData: (stream, _, done) => void text(stream).then((mail) => (mails.push(mail), done())),
  })
  const port = await freePort()
  await new Promise((resolve) => smtp.listen(port, '127.0.0.1', resolve))
  onTestFinished(() => new Promise((resolve) => smtp.close(resolve)))
  const bodies = ['pg_up 1\n', '# TYPE orders counter\norders 1\n', '<html>node_modules</html>']
  const [postgres, own, page] = await Promise.all(bodies.map((body) => serving(body)))
  const ports = [postgres, own, page, `:${await freePort()}`].map((address) => address.split(':')[1])
  const answers = (password) => ['E-Mail', 'ops@example.org', `127.0.0.1:${port}`, 'kim', password, ''].join('\r\n')
  const directory = join(newDirectory(), 'my files')
  const { code, output } = await init(
    directory,
    [`--ports=${ports.join()}`],
    `pigeon\n${answers('wrong')}\n${answers('a "b" #c')}\n`,
  )
  expect(output).toMatch(
    /: postgres\n[^]*No node exporter was found[^]*email\[0\]: FAILED[^]*email\[0\]: sent[^]*cd '.*my files'\n/,
  )
  expect([code, mails]).toEqual([0, [expect.stringContaining('TestNotification')]])

  const at = (name) => join(directory, name)
  const settings = {
    configFile: at('prometheus.yml'),
    features: new Set(),
    promql: stableFeatures,
    retentionDefault: {},
  }
  const { config, groups } = loadConfiguration(settings)
  expect(config.yaml.match(/(?<=job_name: ).*|127\.0\.0\.1:\d+/g)).toEqual([
    'node',
    '127.0.0.1:9100',
    'postgres',
    postgres,
    `port-${ports[1]}`,
    own,
    'promhive',
    '127.0.0.1:19090',
    'alertmanager',
    '127.0.0.1:19093',
    'machines',
    'checks',
  ])
  const weekendMs = 64 * 3_600_000
  expect(config.storage.outOfOrderTimeWindowMs).toBeGreaterThan(weekendMs)
  expect(groups.flatMap(({ rules }) => rules.map(({ name }) => name))).toEqual(
    expect.arrayContaining(['DiskAlmostFull', 'PostgresDown']),
  )
  expect(
    loadAlertmanagerConfig(at('alertmanager.yml'), { readFile: readFileSync, mode: 'fallback' }).config.warnings,
  ).toEqual([])
  expect(statSync(at('alertmanager.yml')).mode & 0o077).toBe(0)

  // With the built-in rules in a file, and without their section, Prometheus accepts the configuration
  writeFileSync(at('rules/built-in.yml'), execFileSync(node, [program, 'rules', `--directory=${directory}`]))
  writeFileSync(
    at('prometheus.yml'),
    readFileSync(at('prometheus.yml'), 'utf8').replace(/^built_in_rules:\n( .*\n)+/m, ''),
  )
  if (installed('promtool')) execFileSync('promtool', ['check', 'config', '--lint-fatal', at('prometheus.yml')])
})

it('writes nothing if a file exists, if the test notification fails, or if nobody answers', async () => {
  const directory = newDirectory()
  const refusing = `--webhook=http://${await serving('no', 404)}`
  expect(await init(directory, ['--ports=', refusing])).toEqual({
    code: 1,
    output: expect.stringMatching(/FAILED.*404[^]*--no-test/),
  })
  expect(await init(directory, ['--ports='])).toEqual({
    code: 1,
    output: expect.stringContaining('In a script, give a flag'),
  })
  const shown = await init(directory, ['--ports=', '--dry-run', `${refusing}/token`])
  expect([shown.code, shown.output.includes('built_in_rules:'), shown.output.includes('/token')]).toEqual([
    0,
    true,
    false,
  ])
  expect(readdirSync(directory)).toEqual([])
  symlinkSync(join(directory, 'elsewhere'), join(directory, 'rules.yml'))
  expect(await init(directory, ['--ports=', '--no-notifications'])).toEqual({
    code: 1,
    output: expect.stringContaining('overwrites no'),
  })
  expect([readdirSync(directory), existsSync(join(directory, 'elsewhere'))]).toEqual([['rules.yml'], false])
})

it('opens an Alertmanager without a password to other machines only with a flag', async () => {
  const directory = join(newDirectory(), 'new')
  const initialize = (...flags) =>
    init(directory, ['--ports=', '--no-notifications', '--alertmanager.web.listen-address=:9093', ...flags])
  expect(await initialize()).toEqual({ code: 1, output: expect.stringContaining('could silence all alerts') })
  expect(await initialize('--no-password')).toEqual({
    code: 0,
    output: expect.stringContaining('  promhive start --web.enable-silences\n'),
  })
})

it('writes a valid receiver for each kind of destination, and for none', () => {
  const flags = {
    email: 'a@example.org',
    ...Object.fromEntries(notificationServices.map(({ flag }) => [flag, 'http://127.0.0.1:9/a#b'])),
  }
  const { config } = parseAlertmanagerConfig(alertmanagerFile(destinationsOf(flags)), 'a.yml')
  expect(config.yaml.match(/\w+(?=_configs)/g).sort()).toEqual([
    'discord',
    'email',
    'msteamsv2',
    'pagerduty',
    'slack',
    'webhook',
  ])
  expect(parseAlertmanagerConfig(alertmanagerFile([]), 'a.yml').problems).toEqual([])
})

const missing = missingPrograms('bash')

it.skipIf(missing)(`completes commands, flags and values in Bash ${missing}`, () => {
  const cases = [
    ['in', 'init'],
    ['init --web', '--web.external-url --webhook --web.listen-address'],
    ['add --na', '--name'],
    ['tool back', 'backtest'],
    ['tool backtest rules.yml --la', '--last'],
    ['tool backtest --format j', 'json'],
    ['tool check config prom', ''], // a file name
    ['--config.fi', '--config.file'],
    ['serve --log.level = w', 'warn'],
    ['serve --log.format =', 'logfmt json'],
    ['serve --config.file = s', ''],
    ['serve --config.file=package.j', '--config.file=package.json'], // as Zsh passes it
    ['alertmanager --cluster.lab', '--cluster.label'],
    ['pushgateway --persistence.f', '--persistence.file'],
    ['amtool silence ex', 'expire'],
    ['cluster st', 'status'],
    ['sim --se', '--seed --sending'],
    ['chaos --li', '--list'],
    ['completion z', 'zsh'],
  ]
  const calls = cases.map(
    ([line]) =>
      `COMP_WORDS=(promhive ${line}); COMP_CWORD=${line.split(' ').length}; _promhive; echo "\${COMPREPLY[*]}"`,
  )
  const input = [execFileSync(node, [program, 'completion', 'bash']), ...calls].join('\n')
  expect(execFileSync('bash', { input, cwd: root, encoding: 'utf8' }).split('\n').slice(0, -1)).toEqual(
    cases.map(([, completed]) => completed),
  )
})
