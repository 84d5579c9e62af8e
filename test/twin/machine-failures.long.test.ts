// Whole machines fail under a hive and a real pair of Prometheus and Alertmanager. ROWS='16 shards: m1 (dies|fills)'
// selects rows.
import { afterAll, describe, it } from 'vitest'
import { whyNoSlowDisk } from '../../src/simulation/chaos/slow-disk.ts'
import { isLong } from '../support/long-tests.ts'
import { withSeparateNats } from '../support/machines/deployment.ts'
import * as events from '../support/machines/events.ts'
import { selected, sitesMissing, Table, type Shape } from '../support/machines/table.ts'

const missing = isLong
  ? sitesMissing() || (whyNoSlowDisk() ?? '')
  : 'skipped unless LONG=1: eight hives beside real pairs'

// One shard has the replicas that the manual recommends, and 16 shards have the default
const hives = [
  { name: '3 machines, 16 shards', machines: 3, shards: 16, replicas: 2 },
  { name: '3 machines, 1 shard', machines: 3, shards: 1, replicas: 3 },
  { name: '2 machines, 16 shards', machines: 2, shards: 16, replicas: 2 },
  { name: '2 machines, 1 shard', machines: 2, shards: 1, replicas: 2 },
]

describe.skipIf(missing !== '')(`a hive pages whenever a pair does ${missing}`, () => {
  const table = new Table()
  afterAll(() => table.print())

  for (const { name, machines, shards, replicas } of hives) {
    const deployment = withSeparateNats([`--cluster.shards=${shards}`, `--cluster.replicas=${replicas}`])
    const shape: Shape = { name, machines, deployment }

    const needAllShards = [events.senderReachesOneSide(2), events.bothSidesRecord, events.returnsAlone(2)]
    const inTurn = selected(shape, events.eachMachineInTurn(machines))
    const withSender = selected(shape, [
      events.natsReturnsEmpty,
      events.isUnplugged(1),
      events.senderReachesOneSide(1),
      ...(replicas === machines ? needAllShards : []),
      events.losesTargets(2),
      ...(machines === 3 ? [events.metadataLeaderSlows] : []),
    ])

    it.skipIf(inTurn.length + withSender.length === 0).concurrent(name, { timeout: 3_600_000 }, async ({ expect }) => {
      const problems = await Promise.all([
        table.run(shape, inTurn),
        table.run({ ...shape, hasSender: true }, withSender),
      ])
      expect(problems.flat()).toEqual([])
    })
  }
})
