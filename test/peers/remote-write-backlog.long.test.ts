// A real Prometheus ends up with exactly the stored samples, from a backlog and live, although one target has old
// timestamps and another exceeds a series limit. The backlog is left by a kill -9, or by release 0.3.0, which stored
// its position under the unredacted URL.
import { describe, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { program, Server, ServerHome } from '../support/server.ts'

const linesOf = (name: string, count: number, end = ''): string =>
  Array.from({ length: count }, (_, i) => `${name}{i="${i}"} 1${end}\n`).join('')
const wait = (what: string, check: () => Promise<boolean>) => until(what, check, 120_000, 500)

async function check(nodes: number, release: string | null, skip: () => never): Promise<void> {
  const directory = temporaryDirectory()
  onTestFinished(directory.remove)
  const launcher = release === null ? program : launcherOf(release, directory.path) || skip()
  const nats = nodes > 1 ? await startNats() : null
  let hasOld = false
  let hasFlood = false
  const exporters = {
    healthy: await Exporter.text(() => linesOf('healthy', 100)),
    old: await Exporter.text(() => linesOf('old', hasOld ? 3 : 0, ` ${Date.now() - 7_200_000}`)),
    flood: await Exporter.text(() => linesOf('flood', hasFlood ? 2_000 : 0)),
  }
  const address = `127.0.0.1:${await freePort()}`
  const config = JSON.stringify({
    global: { scrape_interval: '1s' },
    scrape_configs: Object.entries(exporters).map(([job, one]) => ({
      job_name: job,
      static_configs: [{ targets: [one.address] }],
    })),
    remote_write: [{ url: `http://me@corp:pw@${address}/api/v1/write`, queue_config: { batch_send_deadline: '1s' } }],
  })
  const files = { 'limits.yml': 'limits: [{ by: job, max_series: 400 }]', 'receiver.yml': 'global: {}' }
  const homes = []
  const servers = []
  let receiver = null
  onTestFinished(async () => {
    await Promise.all([...servers, receiver].map((one) => one?.process.stop('SIGKILL')))
    await Promise.all([...Object.values(exporters).map((one) => one.stop()), nats?.close()])
    for (const home of homes) home.remove()
  })
  const start = async (i: number) =>
    (servers[i] = await homes[i].start(`--storage.limits.file=${homes[i].path}/limits.yml`))
  for (let i = 0; i < nodes; i++) {
    const listen = `127.0.0.1:${await freePort()}`
    const hive = [`--cluster.nats=${nats?.addresses[0]}`, `--cluster.name=n${i}`, `--cluster.address=http://${listen}`]
    homes.push(
      new ServerHome({
        config,
        files,
        listen,
        launcher,
        flags: nats === null ? ['--storage.shards=4', '--storage.workers=2'] : hive,
      }),
    )
    await start(i)
  }
  const scrapes = async (): Promise<void> => {
    const since = Date.now()
    await wait(
      'all targets are scraped',
      async () => (await servers[0].value(`count(timestamp(up) > ${since / 1000 + 3} and up == 1)`)) === 3,
    )
  }
  await scrapes()
  // The backlog of 0.3.0 does not say which series were refused.
  hasOld = true
  hasFlood = release === null
  await scrapes()
  for (let i = 0; i < nodes; i++) {
    await servers[i].stop(release === null ? 'SIGKILL' : 'SIGTERM', 60_000)
    homes[i].launcher = program
    await start(i)
  }
  hasFlood = true
  const flags = [
    `--config.file=${homes[0].path}/receiver.yml`,
    `--storage.tsdb.path=${directory.path}/data`,
    `--web.listen-address=${address}`,
  ]
  receiver = new Server(
    new Process(process.env['PROMETHEUS'] ?? 'prometheus', [...flags, '--web.enable-remote-write-receiver']),
    `http://${address}`,
  )
  await wait('samples arrive', async () => (await receiver.value('count(healthy)')) === 100)
  await scrapes()
  const timeMs = Date.now()
  await scrapes()

  const held = async (server: Server) =>
    (await server.samples('{job=~".+"}[3h]', timeMs)).map((one) => JSON.stringify(one)).sort()
  await wait(
    'the backlog is sent',
    async () => (await receiver.value('min(timestamp(healthy))')) * 1000 > timeMs + 2_000,
  )
  await expect.poll(() => held(receiver), { timeout: 30_000, interval: 2_000 }).toEqual(await held(servers[0]))
  expect(await receiver.value('count(last_over_time(flood[1h]))')).toSatisfy((count) => count > 0 && count < 2_000)
  expect(await receiver.samples('old[3h]')).toEqual([])
  if (release === null) expect(servers.map(({ log }) => log).join()).not.toContain('non-recoverable')
}

describe.skipIf(missingPrograms('prometheus') || natsMissing)(
  'a backlog with rejected samples',
  { timeout: 400_000 },
  () => {
    it('of one server that is killed', ({ skip }) => check(1, null, skip))
    it('of one server that is upgraded', ({ skip }) => check(1, '69c792d5', skip))
    it('of a hive whose nodes are killed', ({ skip }) => check(3, null, skip))
    it('of a hive whose nodes are upgraded', ({ skip }) => check(3, '69c792d5', skip))
  },
)
