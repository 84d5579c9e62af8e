// Retention rules act only after the last node of release 0.8 is upgraded, and that release may return.
import { expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { program, ServerHome } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const release08 = 'b63434a0'
const dayMs = 86_400_000
const nowMs = Date.now()
const samplesOf = (day) => Array.from({ length: 200 }, (_, i) => [nowMs - day * dayMs + i * 15_000, i / 10])

it.skipIf(natsMissing)('retention rules wait for a node of 0.8', { timeout: 600_000 }, async ({ skip }) => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const released = launcherOf(release08, path)
  skip(released === '', 'this checkout lacks the release')
  const nats = await startNats()
  onTestFinished(() => nats.close())

  const homeOf = async (name, launcher) => {
    const flags = [
      `--cluster.nats=${nats.url}`,
      `--cluster.name=${name}`,
      '--cluster.shards=1',
      '--storage.tsdb.block-reload-interval=1s',
    ]
    const home = new ServerHome({ config: '{}', flags, launcher, listen: `127.0.0.1:${await freePort()}` })
    onTestFinished(() => home.remove())
    home.write('retention.yml', '{ rules: [{ match: other, time: 3d }], delay: 0s }')
    return home
  }
  const start = async (home) => {
    const server = await home.start(
      ...(home.launcher === program ? [`--storage.retention.file=${home.path}/retention.yml`] : []),
    )
    onTestFinished(() => server.stop('SIGKILL'))
    return server
  }
  const untilOne = (server, metric) => until(metric, async () => (await server.metric(metric)) === 1, 180_000, 500)
  const valuesOf = async (server, name) => (await server.samples(`${name}[10d]`))[0].values
  const held = 'promhive_retention_rules_held{reason="members"}'

  const a = await homeOf('a', released)
  for (const day of [8, 1]) {
    const rows = ['kept', 'other'].map((name) => ({ labels: { __name__: name }, samples: samplesOf(day) }))
    writeBlock(nodeDisk(), a.dataDirectory, rows, { minTime: nowMs - day * dayMs })
  }
  const older = await start(a)
  const newer = await start(await homeOf('b', program))
  await untilOne(newer, held)
  await until('b has a replica', async () => (await newer.metric('prometheus_tsdb_blocks_loaded')) >= 2, 180_000, 500)
  expect(await valuesOf(newer, 'other')).toHaveLength(400)
  await older.stop()

  a.launcher = program
  const upgraded = await start(a)
  for (const server of [newer, upgraded]) await untilOne(server, 'promhive_retention_rules_removed_series_total')
  await upgraded.stop()

  a.launcher = released
  const returned = await start(a)
  await untilOne(newer, held)
  for (const server of [newer, returned]) {
    expect([await valuesOf(server, 'kept'), await valuesOf(server, 'other')]).toEqual([
      [8, 1].flatMap(samplesOf),
      samplesOf(1),
    ])
    expect(await server.metric('promhive_storage_losses')).toBe(0)
  }
})
