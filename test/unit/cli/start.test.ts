// Which flags `promhive start` passes to the server, and when it refuses to.
import { spawnSync } from 'node:child_process'
import { chownSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { defaultUrl } from '../../../src/cli/init/local-service.ts'
import { serveFlags } from '../../../src/cli/init/setup.ts'
import { startFile, startFileText, withOverrides } from '../../../src/cli/init/start-file.ts'
import { planStart } from '../../../src/cli/serve/start.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const addresses = { address: '127.0.0.1:9090', alertmanagerAddress: '127.0.0.1:9093' }

function initialized(password: string | null = null) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const setup = { ...addresses, isService: false, externalUrl: 'http://127.0.0.1:9090', password }
  const flags = serveFlags(setup as never, path).flat()
  writeFileSync(join(path, startFile), startFileText(flags))
  return { path, flags }
}

it('uses the flags of init, with editable dashboards and without the admin API', () => {
  const { path, flags } = initialized()
  expect(planStart([], path)).toEqual({ kind: 'serve', argv: flags })
  expect(flags).toContain('--web.enable-dashboard-editing')
  expect(flags).not.toContain('--web.enable-admin-api')
})

it.each([
  [['--web.listen-address', '127.0.0.1:1', '--no-config.auto-reload'], 'serve'],
  [['--web.listen-address=:9090'], 'problem'],
  [['--web.external-url=https://monitor.example.org'], 'problem'],
  [['--web.listen-address=:9090', '--web.enable-silences'], 'problem'],
  [['--web.listen-address=:9090', '--web.enable-silences', '--no-web.enable-dashboard-editing'], 'problem'],
  [
    [
      '--web.listen-address=:9090',
      '--web.enable-silences',
      '--no-web.enable-dashboard-editing',
      '--no-web.enable-target-editing',
    ],
    'serve',
  ],
])('with %j: %s', (given, kind) => {
  const start = planStart(given, initialized().path)
  expect(start.kind).toBe(kind)
  if (start.kind === 'serve') expect(start.argv.join(' ').match(/--web\.listen-address/g)).toHaveLength(1)
})

it('with --save, has the same flags at the next start, and keeps the comments', () => {
  const { path } = initialized('secret')
  const start = planStart(['--save', '--web.listen-address=:9090', '--no-config.auto-reload'], path)
  expect(planStart([], path).argv).toContain('--web.listen-address=127.0.0.1:9090')
  start.save()
  expect(planStart([], path)).toEqual({ kind: 'serve', argv: start.argv })

  const saved = readFileSync(join(path, startFile), 'utf8')
  expect(saved).toMatch(/^# The flags[^]*\n# --web.enable-admin-api\n$/)
  start.save()
  expect(readFileSync(join(path, startFile), 'utf8')).toBe(saved)
})

it.each([
  [['--web.listen-address=:9090'], 'without a password'],
  [['--web.listen-address', '127.0.0.1:1'], 'as one word'],
  [['--web.page-title=a\n--web.enable-admin-api'], 'as one word'],
  [['--alertmanager.web.listen-address=:9093', '--web.enable-silences'], 'the next start would fail'],
  [['--objstore.config={type: S3, config: {secret_key: hunter2}}'], '--objstore.config: it may contain a secret'],
  [['--cluster.nats=nats://a:4222,nats://me:hunter2@b:4222'], '--cluster.nats: it may contain a secret'],
  [['--web.external-url=http://me:hunter2@localhost:9090'], '--web.external-url: it may contain a secret'],
])('refuses to save %j', (given, problem) => {
  const start = planStart(['--save', ...given], initialized().path)
  expect(start).toEqual({ kind: 'problem', text: expect.stringContaining(problem) })
  expect(start.text).not.toContain('hunter2')
})

it('saves flags in a file with CRLF and a byte order mark', () => {
  const { path } = initialized()
  const asOnWindows = (lines: readonly string[]): string => `\ufeff${lines.join('\r\n')}\r\n`
  writeFileSync(join(path, startFile), asOnWindows(['--log.level=info', '--config.file=p.yml']))
  planStart(['--save', '--log.level=warn'], path).save()
  expect(readFileSync(join(path, startFile), 'utf8')).toBe(asOnWindows(['--config.file=p.yml', '--log.level=warn']))
})

it('listens on all addresses only if the web configuration has users', () => {
  const { path, flags } = initialized('secret')
  // An access file would demand a login by itself
  writeFileSync(join(path, startFile), startFileText(flags.filter((flag) => !flag.startsWith('--web.access.file'))))
  for (const text of ['tls_server_config: {}', 'basic_auth_users: {}', 'basic_auth_users:\n  # admin: hash']) {
    writeFileSync(join(path, 'web.yml'), text)
    expect(planStart(['--web.listen-address=:9090'], path).kind, text).toBe('problem')
  }
  writeFileSync(join(path, 'web.yml'), 'basic_auth_users:\n  admin: hash')
  expect(planStart(['--web.listen-address=:9090'], path).kind).toBe('serve')
})

it('lets other machines reach an Alertmanager without a password only with a flag, or if the server has data', () => {
  const { path, flags } = initialized()
  const onAllAddresses = '--alertmanager.web.listen-address=:9093'
  const problem = { kind: 'problem', text: expect.stringContaining('Alertmanager at :9093 without a password') }
  expect(planStart([onAllAddresses], path)).toEqual(problem)
  expect(planStart([onAllAddresses], initialized('secret').path).kind).toBe('serve')

  writeFileSync(join(path, startFile), startFileText(withOverrides(flags, [onAllAddresses])))
  expect(planStart([], path)).toEqual(problem)
  expect(planStart(['--web.enable-silences'], path).kind).toBe('serve')

  mkdirSync(join(path, 'data'))
  expect(planStart([], path).kind).toBe('serve')
  expect(planStart([onAllAddresses], path)).toEqual(problem)
})

it.skipIf(process.getuid?.() !== 0)("refuses another user's file", () => {
  const { path } = initialized()
  chownSync(join(path, startFile), 12_345, 12_345)
  expect(planStart([], path)).toEqual({ kind: 'problem', text: expect.stringContaining('belongs to another user') })
})

it.each([
  [':9091', 'http://127.0.0.1:9091'],
  ['[::1]:9091', 'http://[::1]:9091'],
  ['other.example.org:9091', 'http://localhost:9090'],
  ['127.0.0.1:1@other.example.org:9091', 'http://localhost:9090'],
])('leads tools only to this machine, with the address %s', (address, url) => {
  const readFile = (path: string) => {
    if (path !== startFile) throw Object.assign(new Error('no such file'), { code: 'ENOENT' })
    return Buffer.from(startFileText(['--config.file=prometheus.yml', `--web.listen-address=${address}`]))
  }
  expect(defaultUrl({ readFile })).toBe(url)
})

it('says what to do in another directory', () => {
  const path = join(initialized().path, 'other')
  expect(planStart([], path)).toEqual({ kind: 'problem', text: expect.stringContaining('run `promhive init`') })
})

it('says where the flags are in a directory that release 0.8 has set up, and so does check', () => {
  const { path } = initialized()
  rmSync(join(path, startFile))
  const comment = 'What to scrape, and which rules to evaluate, in the format of Prometheus.'
  writeFileSync(join(path, 'prometheus.yml'), `# ${comment} Start the server in this directory:\n`)
  const advice = expect.stringContaining('at the top of prometheus.yml')
  expect(planStart([], path)).toEqual({ kind: 'problem', text: advice })

  const program = join(import.meta.dirname, '../../../src/cli/promhive.js')
  const check = spawnSync(process.execPath, [program, 'check'], { cwd: path, encoding: 'utf8' })
  expect(check).toMatchObject({ status: 1, stderr: advice })
})

it('gives the usual advice if prometheus.yml cannot be read', () => {
  const path = join(initialized().path, 'other')
  mkdirSync(join(path, 'prometheus.yml'), { recursive: true })
  expect(planStart([], path)).toEqual({ kind: 'problem', text: expect.stringContaining('run `promhive init`') })
})
