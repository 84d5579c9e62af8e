// Ordinary operations on a hive must not fail, or look like failures, because of a node that is down or a slow NATS.
import { expect, it, onTestFinished } from 'vitest'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { testQuery } from '../../src/replication/maintenance/test-query.ts'
import { Admin } from '../../src/server/prometheus/admin.ts'
import { honest } from '../../src/simulation/mistakes.ts'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

async function hiveOf(names, options = {}) {
  const hive = await new StoredHive(1, { shards: 1, ...options }).start(...names)
  onTestFinished(() => hive.world.end())
  await hive.write(3)
  await hive.wait(11)
  return hive
}

function adminOf({ world }, name) {
  const { member, storage } = world.node(name)
  const ports = { disk: world.disk(name), clock: world.clock, random: simulatedRandom(1), dataDirectory: '/data' }
  const admin = new Admin({ ...storage, ...ports, history: null, orderOthers: member.order.bind(member) })
  member.serve({ obey: (order) => admin.obey(order) })
  return admin
}

it('clean_tombstones cleans the nodes that respond, and names the dead one', async () => {
  const hive = await hiveOf(['a', 'b', 'c'])
  const { world } = hive
  const [admin, other] = ['a', 'b', 'c'].map((name) => adminOf(hive, name))
  const seriesCounts = () => ['a', 'b'].map((name) => readMeta(world.disk(name), hive.blocks(name)[0]).stats.numSeries)
  await hive.delete('1')
  expect(seriesCounts()).toEqual([8, 8])

  // At first the node still counts as alive
  world.crash('c')
  for (const seconds of [0, 30]) {
    await hive.wait(seconds)
    expect(await world.run(admin.cleanTombstones())).toEqual([expect.stringContaining('on the disk of c,')])
    expect(seriesCounts()).toEqual([7, 7])
  }

  other.obey = () => Promise.reject(new PromhiveError('STORAGE_FULL', 'no space'))
  await expect(world.run(admin.cleanTombstones())).rejects.toThrow('no space')
})

it('a split does not warn of a lost log while NATS is slow to create the new one', async () => {
  let delay = async () => {}
  const connection = (inner) => {
    const restart = (...request) => delay().then(() => inner.log.restart(...request))
    return { ...inner, log: { ...inner.log, restart } }
  }
  const hive = await hiveOf(['a', 'b'], { mistake: { ...honest, connection } })
  const { world } = hive
  // Longer than a query waits for a split
  delay = () => world.clock.sleep(12_000)
  await world.run(world.node('a').membership.reshard(2))

  // Records for the new shard wait in the spool, which makes queries poll the nodes
  const { appender, holders } = world.node('b').storage
  const handles = Uint32Array.from({ length: 8 }, (_, id) => appender.open(['__name__', 'n', 'id', `${id}`]))
  const queries = []
  for (let step = 0; step < 30; step++) {
    void appender.append({ length: 8, handles, values: new Float64Array(8), times: null, timeMs: hive.nextMs + step })
    const gaps = new Gaps({ startMs: 0 })
    queries.push(holders.requestAll(operations.labelNames, testQuery, undefined, gaps).then(() => gaps.warnings()))
    await hive.wait(0.5)
  }

  expect([...new Set((await world.run(Promise.all(queries))).flat())]).toEqual([])
  expect(world.node('b').membership.table.rows).toHaveLength(2)
})
