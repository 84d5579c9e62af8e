import { expect, it } from 'vitest'
import { defaultUrl, localUrl } from '../../../src/cli/init/local-service.ts'
import { serviceArguments } from '../../../src/cli/init/service-arguments.ts'
import { migrationDropInFile } from '../../../src/cli/init/setup.ts'
import { withServerDefaults } from '../../../src/cli/tool/api-client.ts'

const socket = (uid, state = '0A') =>
  `   0: 0100007F:038D 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000   ${uid}        0 4711 1\n`
const running = { '/etc/passwd': 'root:x:0:0::/:\npromhive:x:990:991::/:\n', '/proc/net/tcp': socket(990) }
const login = {
  ...running,
  'web.yml': 'basic_auth_users: {}',
  'client.yml': 'basic_auth: {}',
  'promhive.password': 'secret',
}
const machine = (files) => ({ readFile: (path) => Buffer.from(files[path.replace('/etc/promhive/', '')]) })
const service = (flags, files = login) =>
  machine({
    ...files,
    'promhive.env': `ARGS="--config.file=a \\\n  --web.config.file=/etc/promhive/web.yml ${flags}"\n`,
  })

it.each([
  ['ARGS="--a \\\n  --b=\\"c d\\""', ['--a', '--b=c d']],
  ["ARGS=--old\r\nARGS='--a\r\n--b'\r\n#ARGS=--comment\r\n", ['--a', '--b']],
  ['GOMEMLIMIT=1GiB\nARGS=--a --b\n', ['--a', '--b']],
  [undefined, null],
])('reads the flags in %j', (text, expected) =>
  expect(serviceArguments(machine({ 'promhive.env': text }))).toEqual(expected),
)

it.each([
  ['http://localhost:9090', machine({})],
  ['http://127.0.0.1:9092/a', service('--web.listen-address :9092 --web.external-url=https://proxy.example/a/')],
  ['http://127.0.0.1:9090', service('--web.route-prefix=/ --web.external-url=https://proxy.example/a')],
  ['https://127.0.0.1:9090', service('', { 'web.yml': 'tls_server_config: {}' })],
  ['https://127.0.0.1:9090', service('', { 'web.yml': '{"tls_server_config": {"cert_file": "a.pem"}}' })],
  ['https://127.0.0.1:9090', service('', { 'web.yml': 'tls_server_config:\n  cert_file: [' })],
  ['http://127.0.0.1:9090', service('', { 'web.yml': '# tls_server_config: {}\nbasic_auth_users: {}' })],
  ['http://127.0.0.1:9090/a=b', service('--no-such-flag --web.route-prefix /a=b')],
  ['http://127.0.0.1:9091', service('--web.listen-address=:9091 --web.listen-address=:9092')],
])('finds the server at %s', (url, files) => expect(defaultUrl(files)).toBe(url))

it.each([
  ['https://10.0.0.1:9093', ''],
  ['http://127.0.0.1:9095', '--alertmanager.web.config.file= --alertmanager.web.listen-address=:9095'],
])('finds the Alertmanager at %s', (url, flags) => {
  const args = `--web.listen-address=10.0.0.1:9090 --alertmanager.config.file=a ${flags}`
  expect(localUrl('alertmanager', service(args, { 'web.yml': 'tls_server_config: {}' }))).toBe(url)
})

it('gives the password only to the service, and only if no other login is given', () => {
  const fileFor = (url, more = {}, files = login) =>
    withServerDefaults({ url, httpConfigFile: '', ...more }, service('--web.listen-address=127.0.0.1:909', files))
      .httpConfigFile
  for (const url of ['http://127.0.0.1:909/', 'localhost:909']) expect(fileFor(url)).toBe('/etc/promhive/client.yml')
  for (const url of ['localhost:9090', 'other.example:909', '127.0.0.1:909@other.example', 'a:b@localhost:909'])
    expect(fileFor(url)).toBe('')
  expect(fileFor('localhost:909', { httpConfigFile: 'own.yml' })).toBe('own.yml')
  expect(fileFor('localhost:909', { headers: { Authorization: 'Bearer a' } })).toBe('')
  expect(fileFor('localhost:909', {}, { 'client.yml': login['client.yml'] })).toBe('')
  // The service is stopped, and another user has its port
  expect(fileFor('localhost:909', {}, { ...login, '/proc/net/tcp': socket(1000) + socket(990, '05') })).toBe('')

  const migrated = { ...login, [migrationDropInFile]: '[Service]\nUser=104\nGroup=105\n' }
  expect(fileFor('localhost:909', {}, { ...migrated, '/proc/net/tcp': socket(104) })).toBe('/etc/promhive/client.yml')
  expect(fileFor('localhost:909', {}, migrated)).toBe('')
})

it.each([
  ['http://localhost:909', service('--web.listen-address=localhost:909')],
  ['https://localhost:909', service('--web.listen-address=:909', { ...login, 'web.yml': 'tls_server_config: {}' })],
])('signs in at %s under that name', (url, files) =>
  expect(withServerDefaults({ url, httpConfigFile: '' }, files)).toEqual({
    url,
    httpConfigFile: '/etc/promhive/client.yml',
  }),
)
