// When the server warns about an embedded Alertmanager or Pushgateway without a password.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import bcrypt from 'bcryptjs'
import { afterAll, expect, it } from 'vitest'
import { Notifications } from '../../../../src/web/api/prometheus/notifications.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { parseServeFlags } from '../../../../src/config/serve-flags.ts'
import { unprotectedPartsCheck } from '../../../../src/server/prometheus/unprotected-parts.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

const directory = temporaryDirectory()
afterAll(() => directory.remove())
const file = (name: string, text: string): string => (
  writeFileSync(join(directory.path, name), text),
  join(directory.path, name)
)
const withUsers = `basic_auth_users: { alice: ${bcrypt.hashSync('secret', 4)} }`
const users = file('users.yml', withUsers)
const otherUsers = file('other.yml', withUsers)
const open = file('open.yml', '{}')
const both = ['--alertmanager.config.file=am.yml', '--pushgateway.web.listen-address=:9091']

/** Returns a function that checks, and returns the programs with a warning. */
function warnedAbout(...args: string[]): () => string[] {
  const parsed = parseServeFlags(args, { program: 'serve', version: '' })
  if (parsed.kind !== 'flags') throw new Error(JSON.stringify(parsed))
  const notifications = new Notifications(() => 0, 1, new MetricsRegistry())
  const check = unprotectedPartsCheck(parsed.flags, notifications, silentLogger)
  return () => (check?.(), notifications.list().map(({ text }) => text.split(' ')[2]!))
}

it.each<[string, string[], string[]]>([
  ['no web configuration', both, []],
  ['no users', [...both, `--web.config.file=${open}`], []],
  ['nothing embedded', [`--web.config.file=${users}`], []],
  ["the server's users", [...both, `--web.config.file=${users}`], []],
  [
    'users only at the server',
    [...both, `--web.config.file=${users}`, '--alertmanager.web.config.file=', '--pushgateway.web.config.file='],
    ['Alertmanager', 'Pushgateway'],
  ],
  ['a server on loopback', [...both, '--web.listen-address=127.0.0.1:9090'], []],
  [
    'only the server on loopback',
    [...both, '--web.listen-address=127.0.0.1:9090', '--alertmanager.web.listen-address=:9093'],
    ['Alertmanager'],
  ],
  [
    'the same file',
    [...both, `--web.config.file=${users}`, `--alertmanager.web.config.file=${users}`],
    ['Pushgateway'],
  ],
  [
    'own files, one without users',
    [
      ...both,
      `--web.config.file=${users}`,
      `--alertmanager.web.config.file=${open}`,
      `--pushgateway.web.config.file=${otherUsers}`,
    ],
    ['Alertmanager'],
  ],
])('%s', (_, args, expected) => {
  expect(warnedAbout(...args)()).toEqual(expected)
})

it('follows changes of the file', () => {
  const warned = warnedAbout(
    both[0]!,
    '--alertmanager.web.config.file=',
    `--web.config.file=${file('changing.yml', '{}')}`,
  )
  expect(warned()).toEqual([])
  file('changing.yml', withUsers)
  expect([warned(), warned()]).toEqual([['Alertmanager'], ['Alertmanager']])
  file('changing.yml', '{}')
  expect(warned()).toEqual([])
})
