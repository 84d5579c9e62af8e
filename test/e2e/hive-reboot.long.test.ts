// With the default of --cluster.replace-after, real nodes copy nothing for a node that is down for over a minute.
import { expect, it } from 'vitest'
import { realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

it.skipIf(natsMissing)(
  'a node that reboots keeps its replicas, and a drain does not wait',
  { timeout: 600_000 },
  async () => {
    const hive = await realHive(['--cluster.shards=4'])
    for (const name of 'abc') await hive.start(name)
    await hive.settled()
    const nodeC = async () => (await hive.status()).nodes.find(({ name }) => name === 'c')
    await until('c has replicas', async () => (await nodeC()).shards > 0 && (await hive.status()).settled, waitMs)
    const holders = async () =>
      (await hive.status()).shards.map(({ ready, copying }) => new Set([...ready, ...copying]))
    const before = await holders()

    await hive.servers.c.stop('SIGKILL')
    await until('c has been down for long', async () => (await nodeC()).silentSeconds > 75, waitMs, 1_000)
    const series = Array.from({ length: 100 }, (_, i) => ({
      labels: Object.entries({ __name__: 'meanwhile', i: String(i) }),
      samples: [[1, Date.now()]],
    }))
    expect(await write(hive.servers.a, series)).toBe(204)
    expect(await holders()).toEqual(before)
    expect((await hive.tool('status')).log).toContain('the replicas of c are replaced in 9 min unless it returns')

    await hive.start('c')
    await hive.settled()
    expect(await holders()).toEqual(before)
    expect(await hive.servers.c.value('count(meanwhile)')).toBe(series.length)

    await hive.servers.c.stop('SIGKILL')
    await until('c is down', async () => !(await nodeC()).alive, waitMs)
    expect(await hive.tool('drain', 'c')).toMatchObject({ code: 0 })
    expect(await holders()).toEqual(before.map(() => new Set('ab')))
  },
)
