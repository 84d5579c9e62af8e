// Scenarios of `promhive chaos` with faults of the nodes of a hive, which are named n1, n2 and so on.
//
// A scenario only causes and ends its faults; `runScenario` checks the effects. `wait` waits for the scenario's
// `seconds`, and the timeline records the faults for the report.
//
// `needs` describes the installation, `limits` overrides how much harm is accepted, and `missing` says why this machine
// cannot run the scenario.
import { setTimeout as sleep } from 'node:timers/promises'
import { hasLeft } from '../../../protocols/http/node-states.ts'
import { flipBits } from './damage.ts'
import { clusterStatus, rangeQuery, sendCommand } from './node-api.ts'
import { until } from './catch-up.ts'
import type { Scenario } from './scenario.ts'
import { fillDisk, onSmallDisk, whyNoSmallDisk } from './small-disk.ts'
import { clientMetric } from './client.ts'

/** The pause after a node has returned, before the next fault or the checks. */
const recoveryMs = 5_000
const clockOffsetMs = 300_000
const drainMsMax = 120_000
const hardQueriesAtOnce = 8
/** A query with 10,000 steps. */
const hardQuery = { query: `quantile_over_time(0.9, ${clientMetric}[10m])`, rangeSeconds: 600, stepSeconds: 0.06 }
const queryRetryMs = 100
const slowDiscoveryMs = 15_000

/** The installation that most scenarios use. */
export const fullInstallation = { natsServers: 3, nodes: 3, alertmanagers: 2 } as const
/**
 * Limits for scenarios in which some shards cannot be read for 40 seconds. Recording rules write nothing meanwhile, and
 * so miss up to 13 evaluations.
 */
export const unreadableShardLimits = { ruleSlotsMissed: 13 } as const
/** Limits for scenarios in which nodes die, but each shard keeps a replica. */
export const replicatedLimits = { refused: 0 } as const

export const nodeScenarios: readonly Scenario[] = [
  {
    name: 'node-killed',
    about: 'each node is killed in turn, and started again',
    needs: fullInstallation,
    seconds: 15,
    limits: replicatedLimits,
    async run({ installation: { nodes }, wait }) {
      for (const node of nodes) {
        await node.kill()
        await wait()
        await node.start()
        await sleep(recoveryMs)
      }
    },
  },
  {
    name: 'most-nodes-killed',
    about: 'two of three nodes are killed at once, as many as there are copies, and started again',
    needs: fullInstallation,
    seconds: 40,
    limits: unreadableShardLimits,
    async run({ installation: { nodes }, wait }) {
      const killed = nodes.slice(1)
      await Promise.all(killed.map((node) => node.kill()))
      await wait()
      await Promise.all(killed.map((node) => node.start()))
    },
  },
  {
    name: 'discovery-slow',
    about: `a node starts again, and service discovery answers it ${slowDiscoveryMs / 1000} s late`,
    needs: { ...fullInstallation, hasDiscovery: true },
    seconds: 30,
    async run({ installation: { nodes, network }, timeline, wait }) {
      const [node] = nodes
      const endEvent = timeline.begin(node!.name, 'hears of its targets late')
      network.link(node!.name, 'discovery').delayMs = slowDiscoveryMs
      await node!.stop()
      await node!.start()
      await wait()
      network.link(node!.name, 'discovery').delayMs = 0
      endEvent()
    },
  },
  {
    name: 'node-paused',
    about: 'a node stands still, others take over its work, and it goes on where it was',
    needs: fullInstallation,
    seconds: 30,
    async run({ installation: { nodes }, wait }) {
      nodes[0]!.pause()
      await wait()
      nodes[0]!.resume()
      await sleep(recoveryMs)
    },
  },
  {
    name: 'join-and-drain',
    about: 'two nodes join, and another one is drained while they are still getting their copies',
    needs: fullInstallation,
    seconds: 1,
    async run({ installation, timeline, wait }) {
      const endEvent = timeline.begin('hive', 'two nodes join, n2 is drained')
      const [first, leaving] = installation.nodes
      await Promise.all([installation.addNode(), installation.addNode()])
      await wait()
      await sendCommand(first!.url, 'drain', leaving!.name)
      await until(`${leaving!.name} has left`, drainMsMax, async () =>
        (await clusterStatus(first!.url)).nodes.some((node) => node.name === leaving!.name && hasLeft(node)),
      )
      await leaving!.stop()
      endEvent()
    },
  },
  {
    name: 'clock-set',
    about: 'the clock of a node is set five minutes forward, then five minutes back, then right',
    needs: { ...fullInstallation, hasAdjustableClock: true },
    seconds: 15,
    async run({ installation: { clock }, timeline, wait }) {
      for (const offsetMs of [clockOffsetMs, -clockOffsetMs]) {
        const endEvent = timeline.begin('n1', `is ${offsetMs / 1000} s off`)
        clock.set(offsetMs)
        await wait()
        endEvent()
      }
      clock.set(0)
    },
  },
  {
    name: 'disk-full',
    about: 'the disk of a node is full',
    needs: { ...fullInstallation, firstNodeWrapper: onSmallDisk },
    seconds: 20,
    missing: whyNoSmallDisk,
    async run({ installation, timeline, wait }) {
      const [node] = installation.nodes
      const endEvent = timeline.begin(node!.name, 'has a full disk')
      const freeDisk = fillDisk(node!.pid, installation.dataDirectory(node!))
      await wait()
      freeDisk()
      endEvent()
    },
  },
  {
    name: 'bits-flipped',
    about: 'a node is stopped, a bit is turned in every file of its samples, and it is started again',
    needs: fullInstallation,
    seconds: 5,
    async run({ installation, timeline, report, wait }) {
      const [node] = installation.nodes
      await node!.stop()
      // Spares JSON files, the lock, and the file that counts the node's starts (`epoch`), which have no samples
      const damaged = flipBits(installation.dataDirectory(node!), (path) => !/\.json$|epoch$|lock$/.test(path))
      if (damaged.length === 0) report('there was no file to damage')
      timeline.note(node!.name, `damaged: ${damaged.join(', ')}`)
      await wait()
      await node!.start()
    },
  },
  {
    name: 'hard-queries',
    about: 'a node answers queries that take all it has',
    needs: fullInstallation,
    seconds: 20,
    async run({ installation: { nodes }, timeline, wait }) {
      const endEvent = timeline.begin('n1', `answers ${hardQueriesAtOnce} hard queries at once`)
      let isOver = false
      const queryLoops = Array.from({ length: hardQueriesAtOnce }, async () => {
        // Only the load matters, so errors are ignored
        while (!isOver) await rangeQuery(nodes[0]!.url, hardQuery).catch(() => sleep(queryRetryMs))
      })
      await wait()
      isOver = true
      await Promise.all(queryLoops)
      endEvent()
    },
  },
]
