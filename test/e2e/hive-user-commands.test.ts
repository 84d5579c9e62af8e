// `promhive user` on one node of a hive changes the logins of all.
import { expect, it } from 'vitest'
import { InitHive, password } from '../support/hive/init-hive.ts'
import { natsMissing } from '../support/nats/server.ts'

const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 60_000, interval: 1_000 })

it.skipIf(natsMissing !== '')(`all nodes get the users ${natsMissing}`, { timeout: 300_000 }, async () => {
  const hive = new InitHive()
  await hive.found(['a', 'b'], [`user add ann --role=viewer ${hive.passwordFlag}`])
  const read = async (name: string, user: string) =>
    (await hive.request(name, '/api/v1/status/buildinfo', `${user}:${password}`)).status
  const silence = async (name: string, user: string) =>
    (await hive.request(name, '/api/v2/silences', `${user}:${password}`, 'POST')).status
  const confirmation = /^0: [^]*In force on these nodes: a, b\.\n$/

  expect(await hive.run('a', `user add bob --role=admin ${hive.passwordFlag}`)).toMatch(confirmation)
  expect(await read('b', 'bob')).toBe(200)
  expect(await silence('b', 'bob')).not.toBe(403)
  expect(await hive.run('b', 'user role bob viewer')).toMatch(confirmation)
  expect(await silence('a', 'bob')).toBe(403)
  expect(await hive.run('b', 'user remove ann')).toMatch(confirmation)
  expect(await read('a', 'ann')).toBe(401)

  // A token works on the other node, and so does what it has posted
  const added = await hive.run('a', 'user add ci --role=deployer --token')
  const token = `ci:${/promhive_\S+/.exec(added)![0]}`
  expect((await hive.request('b', '/api/annotations', token, 'POST', '{"text":"Deployed"}')).status).toBe(200)
  await eventually(async () => (await hive.request('a', '/api/annotations', `bob:${password}`)).json()).toMatchObject([
    { text: 'Deployed', login: 'ci' },
  ])
  expect(await hive.run('b', 'user remove ci')).toMatch(confirmation)
  expect((await hive.request('a', '/api/annotations', token, 'POST', '{"text":"Again"}')).status).toBe(401)

  // Each node is changed while the other is down. The removal comes first, and still wins
  await hive.kill('a')
  expect(await hive.run('b', 'user remove bob')).toMatch(/^0: [^]*Warning: a has not confirmed/)
  expect(await hive.run('a', `user password bob ${hive.passwordFlag}`)).toMatch(/^0: [^]*no other node has confirmed/)
  await hive.run('a', `user add eve --role=viewer ${hive.passwordFlag}`)
  await hive.start('a')
  // Before it is ready
  expect(await read('a', 'bob')).toBe(401)
  await eventually(async () => hive.read('a', 'shared-changes.json') === hive.read('b', 'shared-changes.json')).toBe(
    true,
  )
  for (const name of ['a', 'b']) {
    await eventually(() => read(name, 'eve')).toBe(200)
    expect(await read(name, 'bob')).toBe(401)
  }
})
