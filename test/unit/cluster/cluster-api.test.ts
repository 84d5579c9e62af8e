import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { clusterBackend } from '../../../src/server/hive/cluster-backend.ts'
import { printStatus } from '../../../src/cli/tool/cluster.ts'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'
import { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { verifyOnRequest } from '../../support/hive/verified.ts'
import { clusterMetrics } from '../../../src/replication/status/hive-metrics.ts'

it('shows the hive, and takes orders by name', async () => {
  const clock = simulatedClock(1.7e12)
  const nats = simulatedNats(clock, seededRng(1))
  const join = async (name) => {
    const { table, bus } = nats.connect(name)
    const options = {
      directory: 'data/promhive',
      hive: 'h',
      name,
      zone: '',
      address: `http://${name}:9090`,
      shards: 4,
      copies: 2,
      setDataAside: null,
    }
    const disk = simulatedDisk(seededRng(2))
    const parts = { table, bus, clock, random: simulatedRandom(3), disk, logger: silentLogger }
    const opening = NodeMembership.open(options, parts)
    await clock.advance(3000)
    return opening
  }
  const a = await join('a')
  const b = await join('b')
  // There is no storage that could report foreign blocks
  a.attachStorage({ holdsDrain: () => false })
  const backend = clusterBackend('h', a, async () => [])
  await clock.advance(10_000)
  expect(backend.status()).toMatchObject({ hive: 'h', node: 'a', settled: false, cutOff: false, copies: 2 })
  expect(printStatus(backend.status()).at(-2)).toBe(
    'hive h, 4 shards with 2 copies each: 2 copies are being made, 4 shards have fewer copies than they should',
  )
  expect(printStatus(backend.status()).slice(0, 3)).toEqual([
    'NODE  STATE   ZONE  ADDRESS        SHARDS  COPYING  WORK',
    'a     member        http://a:9090  4       0        50 %',
    'b     member        http://b:9090  0       2        50 %',
  ])
  for (const shard of [0, 1, 2, 3]) {
    void b.promote(shard)
    await clock.advance(3000)
  }
  expect(printStatus(backend.status()).slice(-2)).toEqual([
    'hive h, 4 shards with 2 copies each: all is where it should be',
    expect.stringContaining('cannot tell whether it has "sync_interval: always"'),
  ])
  const managedNats = { generation: 1, nodes: ['a'] }
  expect(printStatus({ ...backend.status(), managedNats }).at(-1)).toBe('NATS runs on a')
  const gone = { records: 0, shards: 1, from: '2026-01-02T03:04:05.000Z', until: '2026-01-02T03:05:00.000Z' }
  expect(
    [
      { ...backend.status(), gone },
      { ...backend.status(), gone: { ...gone, records: 7, shards: 2 } },
    ].map((status) => printStatus(status).at(-1)),
  ).toEqual([
    'An unknown number of records of 1 shard are gone for good, from 2026-01-02T03:04:05.000Z until 2026-01-02T03:05:00.000Z: the NATS servers had lost them, and no node has them',
    'At least 7 records of 2 shards are gone for good, from 2026-01-02T03:04:05.000Z until 2026-01-02T03:05:00.000Z: the NATS servers had lost them, and no node has them',
  ])
  // a replica on a node that is unresponsive does not count
  nats.setCutOff('b', true)
  await clock.advance(10_000)
  expect(clusterMetrics(a).find(({ name }) => name.endsWith('short_of_copies')).samples[0].value).toBe(4)
  expect(printStatus(backend.status())[2]).toMatch(/^b +silent for \d+ s /)
  nats.setCutOff('b', false)
  await clock.advance(10_000)
  await expect(backend.drain(['b', 'c'])).rejects.toThrow('the hive has no node "c"; it has a, b')
  verifyOnRequest(a, clock)
  void backend.drain(['b'])
  await clock.advance(10_000)
  expect(backend.status().nodes[1]).toMatchObject({ name: 'b', state: 'left', shards: 0, workPercent: 0 })
  const last = backend.drain(['1'])
  const refusal = expect(last).rejects.toThrow('cannot drain a: it is the last node of the hive')
  await clock.advance(1000)
  await refusal
  b.stop()
  await clock.advance(20_000)
  expect(clusterMetrics(a).map(({ name, samples }) => [name, ...samples.map(({ value }) => value)])).toMatchObject([
    ['promhive_cluster_nodes', 1, 0],
    ['promhive_cluster_shards', 4, 0],
    ['promhive_cluster_shards_short_of_copies', 0],
    ['promhive_cluster_shards_away', 0],
    ['promhive_cluster_logs_replaced', 0],
    ['promhive_cluster_records_gone', 0],
    ['promhive_cluster_shards_with_gone_records', 0],
    ['promhive_cluster_failed_invariants_total', 0],
    ['promhive_cluster_table_revision', expect.any(Number)],
    ['promhive_cluster_cut_off', 0],
    ['promhive_cluster_node_scrapes_failing'],
    // No configuration was applied
    ['promhive_cluster_idle_node', 1],
    ['promhive_cluster_slow_node'],
  ])
})
