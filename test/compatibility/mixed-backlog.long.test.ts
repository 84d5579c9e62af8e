// Replicas of release 0.11 and of this one store the same samples of a backlog, also when a log is replayed after an
// upgrade.
import { expect, it, onTestFinished } from 'vitest'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { program, ServerHome } from '../support/server.ts'

const release011 = 'c28dd5c1'
const hourMs = 3_600_000

it.skipIf(natsMissing)('a backlog is the same on a node of 0.11', { timeout: 600_000 }, async ({ skip }) => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const released = launcherOf(release011, path)
  skip(released === '', 'this checkout lacks the release')
  const nats = await startNats()
  onTestFinished(() => nats.close())

  const homeOf = async (name, launcher) => {
    const hiveFlags = [`--cluster.nats=${nats.url}`, `--cluster.name=${name}`, '--cluster.shards=1']
    const flags = [...hiveFlags, '--web.enable-remote-write-receiver']
    const home = new ServerHome({ config: 'global: {}', flags, launcher, listen: `127.0.0.1:${await freePort()}` })
    onTestFinished(() => home.remove())
    return home
  }
  const start = async (home) => {
    const server = await home.start()
    onTestFinished(() => server.stop('SIGKILL'))
    return server
  }
  const send = async ({ url }, name, hoursAgo) => {
    const series = { labels: [['__name__', name]], samples: [[1, Date.now() - hoursAgo * hourMs]] }
    return (await fetch(`${url}/api/v1/write`, { method: 'POST', body: compressed(encodeV1([series])) })).status
  }
  // A node reads its own replica
  const expectStored = async (servers, names) => {
    const storedBy = async (server) =>
      (await server.samples('{__name__=~".+"}[5d]')).map(({ metric }) => metric.__name__).sort()
    for (const server of servers) await expect.poll(() => storedBy(server), { timeout: 60_000 }).toEqual(names)
  }

  const a = await homeOf('a', released)
  const older = await start(a)
  const newer = await start(await homeOf('b', program))
  await until('the first write', async () => (await send(older, 'online', 0)) === 204, 120_000, 500)
  const isReplicated = async () => newer.log.includes('A new replica on this node is in sync')
  await until('the second replica', isReplicated, 120_000, 500)

  expect(await send(older, 'hours_by_older', 3)).toBe(400)
  expect(await send(newer, 'hours_by_newer', 3)).toBe(204)
  expect(await send(newer, 'days_by_newer', 72)).toBe(400)
  await expectStored([older, newer], ['hours_by_newer', 'online'])

  await older.stop('SIGKILL')
  a.launcher = program
  const upgraded = await start(a)
  await expectStored([upgraded, newer], ['hours_by_newer', 'online'])

  await until('a long backlog', async () => (await send(newer, 'days_after_upgrade', 72)) === 204, 60_000, 500)
  await expectStored([upgraded, newer], ['days_after_upgrade', 'hours_by_newer', 'online'])
})
