// What `promhive init` sets up without a password stays closed to web sites, and to a start without its flags.
import { writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { droppedSetupProblem, planStart } from '../../src/cli/serve/start.ts'
import { parseServeFlags } from '../../src/config/serve-flags.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

function directoryWith(flags: string | Buffer): string {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(join(path, 'promhive.flags'), flags)
  return path
}

const flags = ['--config.file=prometheus.yml', '--web.page-title=Team #1']
const text = `# A comment\n${flags.join('\n')}\n`

it.each([
  ['CR', text.replaceAll('\n', '\r')],
  ['CRLF', text.replaceAll('\n', '\r\n')],
  ['UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
])('start reads its flags with %s', (_, saved) => {
  expect(planStart([], directoryWith(saved))).toEqual({ kind: 'serve', argv: flags })
})

it.each([
  ['# only a comment\n', 'has no flags'],
  [`${text}--storage.tsdb.path=data # on the large disk\n`, 'the comment after --storage.tsdb.path'],
  [Buffer.from('--web.page-title=Caf\xe9', 'latin1'), 'save the file as UTF-8'],
])('start refuses %j', (saved, problem) => {
  expect(planStart([], directoryWith(saved))).toEqual({ kind: 'problem', text: expect.stringContaining(problem) })
})

it.each([
  { file: 'prometheus.yml', more: ['--storage.tsdb.path=restored'], isRefused: true },
  { file: 'prometheus.yml', more: ['--web.listen-address=127.0.0.1:1'], isRefused: false },
  { file: 'other.yml', more: [], isRefused: false },
])('serve with $file and $more is refused: $isRefused', ({ file, more, isRefused }) => {
  const argv = [`--config.file=${directoryWith(text)}/${file}`, ...more]
  const parsed = parseServeFlags(argv, { program: 'serve', version: '' })
  expect(droppedSetupProblem(parsed.flags, parsed.given)?.includes('promhive start') ?? false).toBe(isRefused)
})

it.each([
  { flags: ['--web.enable-silences'], isClosed: true },
  { flags: [], isClosed: false },
])('with $flags, other origins and names are refused: $isClosed', { timeout: 60_000 }, async ({ flags, isClosed }) => {
  const files = { 'am.yml': 'route: { receiver: r }\nreceivers: [{ name: r }]' }
  const home = new ServerHome({ config: '', files })
  const server = await home.start(
    `--alertmanager.config.file=${home.path}/am.yml`,
    '--alertmanager.web.listen-address=127.0.0.1:0',
    ...flags,
  )
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const send = (path: string, headers: object, method = 'GET') =>
    new Promise((resolve, reject) => {
      request(server.url + path, { method, headers }, (response) => resolve(response.resume()))
        .on('error', reject)
        .end()
    })
  const query = '/api/v1/query?query=1'
  const allowedOrigin = async (path: string) =>
    (await send(path, { origin: 'http://192.0.2.1' })).headers['access-control-allow-origin']

  expect(await allowedOrigin(query)).toBe(isClosed ? undefined : '*')
  expect(await allowedOrigin('/alertmanager/api/v2/status')).toBeUndefined()

  const host = 'other.example'
  expect((await send(query, { host })).statusCode).toBe(isClosed ? 403 : 200)
  expect((await send(query, { host, origin: `http://${host}` }, 'POST')).statusCode).toBe(isClosed ? 403 : 200)
  expect((await send(query, { host }, 'POST')).statusCode).toBe(200)
  for (const name of ['localhost:8080', 'host.docker.internal'])
    expect((await send(query, { host: name })).statusCode).toBe(200)
})
