// A hive writes dense blocks only after its last node of release 0.7 is upgraded, and then refuses that release.
import { expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { program, ServerHome } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const release07 = '6b3aa632'
const samples = Array.from({ length: 400 }, (_, i) => [Date.now() - 3 * 86_400_000 + i * 15_000, i / 10])

it.skipIf(natsMissing)(
  'dense blocks wait for a node of 0.7, and then keep it out',
  { timeout: 600_000 },
  async ({ skip }) => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const released = launcherOf(release07, path)
    skip(released === '', 'this checkout lacks the release')
    const nats = await startNats()
    onTestFinished(() => nats.close())

    const homeOf = async (name, launcher) => {
      const flags = [
        `--cluster.nats=${nats.url}`,
        `--cluster.name=${name}`,
        '--cluster.shards=2',
        '--storage.tsdb.block-reload-interval=1s',
      ]
      const home = new ServerHome({ config: '{}', flags, launcher, listen: `127.0.0.1:${await freePort()}` })
      onTestFinished(() => home.remove())
      return home
    }
    const start = async (home, ...flags) => {
      const server = await home.start(...flags)
      onTestFinished(() => server.stop('SIGKILL'))
      return server
    }
    const untilOne = (server, metric) => until(metric, async () => (await server.metric(metric)) === 1, 180_000, 500)

    const a = await homeOf('a', released)
    writeBlock(nodeDisk(), a.dataDirectory, [{ labels: { __name__: 'm' }, samples }])
    const older = await start(a)
    const newer = await start(await homeOf('b', program), '--storage.dense-after=1d')
    await untilOne(newer, 'promhive_dense_held_blocks{reason="members"}')
    await older.stop()
    expect(await newer.metric('promhive_dense_blocks')).toBe(0)

    a.launcher = program
    const upgraded = await start(a)
    await untilOne(newer, 'promhive_dense_blocks')
    await upgraded.stop()

    a.launcher = released
    for (const home of [a, await homeOf('c', released)]) {
      const refused = home.spawn()
      onTestFinished(() => refused.signal('SIGKILL'))
      expect([await refused.exited, refused.log]).toEqual([1, expect.stringContaining('to Promhive 0.8.0 or newer')])
    }
    expect((await newer.samples('m[4d]'))[0].values).toEqual(samples)
  },
)
