// Scenarios of `promhive chaos` in which the nodes also receive many series by remote write (bulk-load.ts).
import { isSettled, until } from './catch-up.ts'
import { clusterStatus, reshard } from './node-api.ts'
import { fullInstallation } from './node-scenarios.ts'
import type { Scenario } from './scenario.ts'

const shardsWanted = 8
const reshardMsMax = 300_000
/** Part of the line that a node logs when it replaces a log (src/replication/replicas/log-changes.ts). */
const lostLogText = 'NATS has lost the log'

export const loadScenarios: readonly Scenario[] = [
  {
    name: 'reshard',
    about: `one shard is split into ${shardsWanted}, while all nodes receive many series by remote write`,
    // The work of a split grows with the series of the shard, so a single shard makes the most of the load
    needs: { ...fullInstallation, shards: 1 },
    series: 400_000,
    seconds: 10,
    limits: { slowestWriteSeconds: 10 },
    async run({ installation: { nodes }, timeline, wait, report }) {
      const { url } = nodes[0]!
      const endEvent = timeline.begin('hive', `is split into ${shardsWanted} shards`)
      await reshard(url, shardsWanted)
      await until('the shards have split', reshardMsMax, async () => {
        const { shards } = await clusterStatus(url)
        return shards.length === shardsWanted && (await isSettled(nodes))
      })
      endEvent()
      await wait()

      for (const node of nodes)
        if (node.output().includes(lostLogText)) report(`${node.name} reports a lost log, although NATS has not failed`)
    },
  },
]
