// `promhive notify` on one node of a hive changes the channels of all.
import { appendFileSync, copyFileSync, readdirSync, statSync } from 'node:fs'
import { expect, it } from 'vitest'
import { InitHive } from '../support/hive/init-hive.ts'
import { natsMissing } from '../support/nats/server.ts'

const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 60_000, interval: 500 })

it.skipIf(natsMissing !== '')(`all nodes get a channel ${natsMissing}`, { timeout: 300_000 }, async () => {
  const hive = new InitHive()
  await hive.found(['a', 'b'])
  const add = (name: string, path: string) =>
    hive.run(name, `notify add --no-test --webhook=http://127.0.0.1:1/${path}`)
  const loadedChannels = async (name: string): Promise<number> => {
    const { config } = await (await hive.request(name, '/api/v2/status')).json()
    return config.original.split('max_alerts').length - 1
  }
  const warnings = async (name: string): Promise<string> => JSON.stringify(await hive.status(name))

  expect(await add('b', 'first')).toMatch(/^0: [^]*In force on these nodes: a, b\.\n$/)
  expect([await loadedChannels('a'), await loadedChannels('b')]).toEqual([1, 1])
  for (const file of ['alertmanager.yml', 'shared-changes.json'])
    expect(statSync(hive.path('a', file)).mode & 0o777).toBe(0o600)

  // The survivor has no NATS
  await hive.kill('a')
  expect(await add('b', 'second')).toMatch(/^0: [^]*nodes: b\.\nWarning: a has not confirmed .* when it is back/)
  await add('b', 'third')
  await hive.start('a')
  await eventually(() => loadedChannels('a')).toBe(3)

  appendFileSync(hive.path('a', 'alertmanager.yml'), '# by hand\n')
  const edited = hive.read('a', 'alertmanager.yml')
  expect(await add('b', 'fourth')).toMatch(/Warning: a has not confirmed the change: .* is not overwritten/)
  await eventually(() => warnings('a')).toContain('is not overwritten')
  expect(hive.read('a', 'alertmanager.yml')).toBe(edited)

  copyFileSync(hive.path('b', 'alertmanager.yml'), hive.path('a', 'alertmanager.yml'))
  await eventually(() => warnings('a')).not.toContain('is not overwritten')
  expect(await loadedChannels('a')).toBe(4)

  expect(await hive.run('a', 'notify add --no-test --heartbeat=http://127.0.0.1:1/beat')).toContain('nodes: a, b.')
  for (const file of ['alertmanager.yml', 'rules/heartbeat.yml'])
    expect(hive.read('b', file)).toBe(hive.read('a', file))
  expect(await loadedChannels('b')).toBe(5)

  // The secrets come and go with their channels
  expect(await hive.run('a', 'notify add --no-test --slack=http://127.0.0.1:1/shop --team=shop')).toContain(
    'nodes: a, b.',
  )
  const secretsOf = (name: string) =>
    readdirSync(hive.path(name, 'secrets')).map((file) => [
      file,
      statSync(hive.path(name, `secrets/${file}`)).mode & 0o777,
    ])
  expect([secretsOf('b').length, secretsOf('b')]).toEqual([6, secretsOf('a')])
  expect(await hive.run('b', 'notify remove slack --team=shop')).toContain('nodes: a, b.')
  expect([secretsOf('a').length, secretsOf('a')]).toEqual([5, secretsOf('b')])
  expect(hive.read('a', 'shared-changes.json')).not.toContain('/shop')
})
