// Scenarios with faults of the nodes of a hive.
import { setTimeout as sleep } from 'node:timers/promises'
import { hasLeft } from '../../../protocols/http/node-states.ts'
import { flipBits } from './damage.ts'
import { clusterStatus, order, rangeQuery } from './node-api.ts'
import { until } from './catch-up.ts'
import type { Scenario } from './scenario.ts'
import { fillDisk, onSmallDisk, smallDiskMissing } from './small-disk.ts'
import { clientMetric } from './client.ts'

const restMs = 5_000
const clockOffMs = 300_000
const moveMsMax = 120_000
const hardQueriesAtOnce = 8
const slowDiscoveryMs = 15_000

export const whole = { natsServers: 3, nodes: 3, alertmanagers: 2 } as const
/** While samples cannot be read, recording rules write nothing. Forty seconds have thirteen evaluations. */
export const partLimits = { ruleSlotsMissed: 13 } as const

export const nodeScenarios: readonly Scenario[] = [
  {
    name: 'node-killed',
    about: 'each node is killed in turn, and started again',
    needs: whole,
    seconds: 15,
    async run({ installation: { nodes }, wait }) {
      for (const node of nodes) {
        await node.kill()
        await wait()
        await node.start()
        await sleep(restMs)
      }
    },
  },
  {
    name: 'most-nodes-killed',
    about: 'two of three nodes are killed at once, as many as there are copies, and started again',
    needs: whole,
    seconds: 40,
    limits: partLimits,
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
    needs: { ...whole, hasDiscovery: true },
    seconds: 30,
    async run({ installation: { nodes, network }, timeline, wait }) {
      const [node] = nodes
      const over = timeline.begin(node!.name, 'hears of its targets late')
      network.link(node!.name, 'discovery').delayMs = slowDiscoveryMs
      await node!.stop()
      await node!.start()
      await wait()
      network.link(node!.name, 'discovery').delayMs = 0
      over()
    },
  },
  {
    name: 'node-paused',
    about: 'a node stands still, others take over its work, and it goes on where it was',
    needs: whole,
    seconds: 30,
    async run({ installation: { nodes }, wait }) {
      nodes[0]!.pause()
      await wait()
      nodes[0]!.resume()
      await sleep(restMs)
    },
  },
  {
    name: 'join-and-drain',
    about: 'two nodes join, and another one is drained while they are still getting their copies',
    needs: whole,
    seconds: 1,
    async run({ installation, timeline, wait }) {
      const over = timeline.begin('hive', 'two nodes join, n2 is drained')
      const [first, leaving] = installation.nodes
      await Promise.all([installation.addNode(), installation.addNode()])
      await wait()
      await order(first!.url, 'drain', leaving!.name)
      await until(`${leaving!.name} has left`, moveMsMax, async () =>
        (await clusterStatus(first!.url)).nodes.some((node) => node.name === leaving!.name && hasLeft(node)),
      )
      await leaving!.stop()
      over()
    },
  },
  {
    name: 'clock-set',
    about: 'the clock of a node is set five minutes forward, then five minutes back, then right',
    needs: { ...whole, hasClock: true },
    seconds: 15,
    async run({ installation: { clock }, timeline, wait }) {
      for (const byMs of [clockOffMs, -clockOffMs]) {
        const over = timeline.begin('n1', `is ${byMs / 1000} s off`)
        clock.set(byMs)
        await wait()
        over()
      }
      clock.set(0)
    },
  },
  {
    name: 'disk-full',
    about: 'the disk of a node is full',
    needs: { ...whole, firstNodeBy: onSmallDisk },
    seconds: 20,
    missing: smallDiskMissing,
    async run({ installation, timeline, wait }) {
      const [node] = installation.nodes
      const over = timeline.begin(node!.name, 'has a full disk')
      const giveBack = fillDisk(node!.pid, installation.dataDirectory(node!))
      await wait()
      giveBack()
      over()
    },
  },
  {
    name: 'bits-flipped',
    about: 'a node is stopped, a bit is turned in every file of its samples, and it is started again',
    needs: whole,
    seconds: 5,
    async run({ installation, timeline, report, wait }) {
      const [node] = installation.nodes
      await node!.stop()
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
    needs: whole,
    seconds: 20,
    async run({ installation: { nodes }, timeline, wait }) {
      const over = timeline.begin('n1', `answers ${hardQueriesAtOnce} hard queries at once`)
      let isOver = false
      const asking = Array.from({ length: hardQueriesAtOnce }, async () => {
        // An error counts as an answer
        while (!isOver)
          await rangeQuery(nodes[0]!.url, `quantile_over_time(0.9, ${clientMetric}[10m])`, 600, 0.06).catch(() =>
            sleep(100),
          )
      })
      await wait()
      isOver = true
      await Promise.all(asking)
      over()
    },
  },
]
