// `promhive cluster backup` on a hive whose nodes have different shards. A single server and a real Prometheus start on
// the result.
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, Server, ServerHome } from '../support/server.ts'

const missing = natsMissing || missingPrograms('prometheus')
const seriesCount = process.env['LONG'] === '1' ? 200_000 : 5_000
const endMs = Math.floor(Date.now() / 1000) * 1000
const hours = [5, 4, 3, 2, 1, 0]

async function start(home: ServerHome, ...flags: string[]) {
  const server = await home.start(...flags)
  onTestFinished(async () => {
    await server.stop('SIGKILL')
    home.remove()
  })
  return server
}

async function backUp(server: Server, directory: string) {
  const tool = new Process(node, [program, 'cluster', 'backup', directory, `--url=${server.url}`])
  return [await tool.exited, tool.log.trim().split('\n').at(-1)]
}

it.skipIf(missing)(`a backup of a hive has every sample once ${missing}`, { timeout: 600_000 }, async () => {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const flags = [
    '--web.enable-admin-api',
    '--web.enable-remote-write-receiver',
    '--storage.workers=1',
    `--cluster.nats=${nats.url}`,
  ]
  const homes = [
    new ServerHome({ config: '', flags, listen: `127.0.0.1:${await freePort()}` }),
    new ServerHome({ config: '', flags, listen: `127.0.0.1:${await freePort()}` }),
  ]
  // More shards than the server has that starts on the backup
  const hive = ['--cluster.shards=16', '--cluster.replicas=1']
  const a = await start(homes[0], '--cluster.name=a', ...hive)
  const b = await start(homes[1], '--cluster.name=b', ...hive)
  await until(
    'both nodes have shards',
    async () => (await a.api('cluster')).nodes.filter(({ shards }) => shards === 8).length === 2,
    60_000,
  )
  await until('the hive has settled', async () => (await a.api('cluster')).settled, 60_000)
  for (const hour of hours)
    for (let first = 0; first < seriesCount; first += 5_000) {
      const series = Array.from({ length: 5_000 }, (_, i) => ({
        labels: [['__name__', 'm'], ['i', String(first + i)]],
        samples: [[first + i, endMs - hour * 3_600_000]],
      })) // prettier-ignore
      const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
      expect(
        (await fetch(`${a.url}/api/v1/write`, { method: 'POST', headers, body: compressed(encodeV1(series)) })).status,
      ).toBe(204)
    }

  const alone = new ServerHome({ config: '' })
  const directory = alone.dataDirectory
  expect(await backUp(b, directory)).toEqual([0, expect.stringMatching(/^Wrote \d+ blocks/)])
  for (const { dataDirectory } of homes) expect(readdirSync(join(dataDirectory, 'promhive/backups'))).toEqual([])
  expect(await backUp(b, directory)).toEqual([1, expect.stringContaining('it is not empty')])

  const files = readdirSync(directory)
  expect(files.filter((name) => (statSync(join(directory, name)).mode & 0o077) !== 0)).toEqual([])
  await expect(alone.start()).rejects.toThrow('it is a backup')
  expect(readdirSync(directory)).toEqual(files)
  await restoreInPlace(directory)

  await a.stop('SIGKILL')
  const incomplete = join(alone.path, 'incomplete')
  mkdirSync(incomplete)
  expect(await backUp(b, incomplete)).toEqual([
    1,
    expect.stringMatching(/^The backup is incomplete.* of \d+ shards are missing/),
  ])
  expect(readdirSync(incomplete)).toContainEqual(expect.stringMatching(/^\w{26}$/))

  const totals = (server: Server) =>
    Promise.all(['count', 'sum'].map((what) => server.value(`sum(${what}_over_time(m[6h]))`, endMs)))
  const wanted = [hours.length * seriesCount, (hours.length * seriesCount * (seriesCount - 1)) / 2]
  const address = `127.0.0.1:${await freePort()}`
  const config = join(alone.path, 'empty.yml')
  writeFileSync(config, '')
  const child = new Process('prometheus', [
    `--config.file=${config}`,
    `--storage.tsdb.path=${directory}`,
    `--web.listen-address=${address}`,
  ])
  onTestFinished(() => child.stop('SIGKILL'))
  await until('Prometheus is ready', async () => (await fetch(`http://${address}/-/ready`)).ok, 60_000)
  expect(await totals(new Server(child, `http://${address}`))).toEqual(wanted)
  await child.stop()
  expect(await totals(await start(alone))).toEqual(wanted)
})
