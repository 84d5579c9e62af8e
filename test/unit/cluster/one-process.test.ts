import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { flagsForApi, parseServeFlags } from '../../../src/config/serve-flags.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { checkIsOnly, announcePresence } from '../../../actors/membership/one-process.ts'
import { checkHiveMode, checkPartsRun, settingsOf } from '../../../src/server/prometheus/settings.ts'

it('a second process does not become the node that another one is', async () => {
  const bus = embeddedBus(nodeClock(), () => {})
  const identity = { hive: 'abc', called: 'promhive', number: 2 }
  await checkIsOnly(bus, identity, 'copy')
  const leave = announcePresence(bus, identity, () => 'http://a:9090')
  await checkIsOnly(bus, { ...identity, number: 3 }, 'copy')
  await expect(checkIsOnly(bus, identity, 'copy')).rejects.toThrow(
    'the node that copy belongs to runs already, at http://a:9090',
  )
  leave()
  await checkIsOnly(bus, identity, 'copy')
})

it('a directory of a hive is not opened without the hive, and its flags are not ignored', () => {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-'))
  const check = (...flags) =>
    checkHiveMode(
      settingsOf(parseServeFlags([`--storage.tsdb.path=${directory}`, ...flags], { program: 'serve', version: '' })),
    )
  try {
    check()
    expect(() => check('--cluster.replicas=2')).toThrow('cannot use --cluster.replicas without --cluster.nats')
    mkdirSync(join(directory, 'promhive'))
    writeFileSync(join(directory, 'promhive/member.json'), '{}')
    expect(() => check()).toThrow(`cannot start alone on ${directory}`)
    check('--cluster.nats=nats://localhost:4222', '--cluster.copies=2')
  } finally {
    rmSync(directory, { recursive: true })
  }
})

it.each([
  ['--kubernetes.monitors.selector=a=b', '--kubernetes.monitors'],
  ['--pushgateway.persistence.file=f', '--pushgateway.web.listen-address=:9091'],
  ['--alertmanager.web.listen-address=:9093', '--alertmanager.config.file=a.yml'],
])('%s is not ignored without %s', (flag, needed) => {
  const check = (...flags) => checkPartsRun(settingsOf(parseServeFlags(flags, { program: 'serve', version: '' })))
  expect(() => check(flag)).toThrow(`cannot use ${flag.split('=')[0]} without ${needed.split('=')[0]}`)
  check(flag, needed)
  check('--alertmanager.notification-batch-size=3')
})

it('the address that users are told begins with https where the web configuration has a certificate', () => {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-web-'))
  try {
    const path = join(directory, 'web.yml')
    const schemeOf = (...flags) =>
      settingsOf(
        parseServeFlags([`--web.config.file=${path}`, ...flags], { program: 'serve', version: '' }),
      ).externalUrl.split(':')[0]
    writeFileSync(path, 'basic_auth_users: {}\n')
    expect(schemeOf()).toBe('http')
    writeFileSync(path, 'tls_server_config:\n  cert_file: a.pem\n  key_file: a.key\n')
    expect(schemeOf()).toBe('https')
    expect(schemeOf('--web.external-url=http://example.org/')).toBe('http')
  } finally {
    rmSync(directory, { recursive: true })
  }
})

it.each(['cluster.replicas', 'cluster.copies'])(
  '--%s sets the number of replicas, and the API shows it under both names',
  (name) => {
    const parse = (...flags) => parseServeFlags(flags, { program: 'serve', version: '' })
    expect(flagsForApi(parse(`--${name}=3`).flags)).toMatchObject({ 'cluster.replicas': '3', 'cluster.copies': '3' })
    expect(parse(`--${name}=3`, '--cluster.replicas=2').kind).toBe('problem')
    expect(parse('--help').text).not.toContain('cluster.copies')
  },
)
