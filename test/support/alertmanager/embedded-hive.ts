// Embedded Alertmanagers without the rest of their servers, in virtual time. test/sim/embedded-alertmanager.test.ts has
// whole nodes.
import type { GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import type { NodeState } from '../../../protocols/http/node-states.ts'
import { decodePeerMessage, encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { utc } from '../../../src/core/base/time-zone.ts'
import {
  parseAlertmanagerConfig,
  type AlertmanagerConfig,
} from '../../../src/config/alertmanager/alertmanager-config.ts'
import { parseAlertmanagerFlags } from '../../../src/config/alertmanager/alertmanager-flags.ts'
import { momentOf } from '../../../src/core/model/moment.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { openAlertmanager, type OpenAlertmanager } from '../../../src/server/alertmanager/assemble.ts'
import { alertmanagerSettings } from '../../../src/server/alertmanager/settings.ts'
import { Machine } from '../../../src/simulation/machine.ts'

export type TestNode = OpenAlertmanager & {
  number: number
  state: NodeState
  address: string
  disk: SimulatedDisk
  machine: Machine
  respond?: Parameters<GossipHive['serve']>[0]
  /** The table that this node believes instead of the current one. */
  staleTable?: ClusterTable
}

export const configOf = (routes = '', timing = 'group_interval: 1m'): AlertmanagerConfig =>
  parseAlertmanagerConfig(
    `route: {receiver: r, group_wait: 1s, ${timing}, routes: [${routes}]}
receivers: [{name: r, webhook_configs: [{url: 'http://pager/', max_alerts: 1}]}]`,
    '',
  ).config!
const copy = <T>(message: T): T => decodePeerMessage(encodePeerMessage(message)) as T

const statusAndKey = ({ status, groupKey }, _url): string => `${status} ${groupKey}`
export const firing = ['firing {}:{}']
export const resolved = ['resolved {}:{}']

/**
 * @param options `isEmbedded: false` starts `promhive alertmanager` without a cluster instead. `print` describes a
 * webhook's body.
 */
export async function hiveOf(
  count: number,
  { config = configOf(), isEmbedded = true, flags: moreFlags = [], print = statusAndKey } = {},
) {
  const clock = simulatedClock(1_800_000_000_000, promisesOnly())
  const random = simulatedRandom(1)
  const network = simulatedNetwork(clock, random)
  /** A page counts when its request arrives, and the response follows after `takesMs`. */
  const pager = {
    pages: [] as string[],
    accepts: (_from: string): unknown => true,
    refusal: 400,
    /** Whether it redirects each notification to a page, and how often that page was requested. */
    redirects: false,
    visits: 0,
    takesMs: (_from: string) => 0,
  }
  network.serve('pager', async ({ method, url, body, from }) => {
    if (method === 'GET') return (pager.visits++, { status: 200 })
    const isAccepted = pager.accepts(from)
    if (isAccepted) pager.pages.push(print(JSON.parse(Buffer.from(body!).toString()), url))
    if (pager.takesMs(from) > 0) await clock.sleep(pager.takesMs(from))
    if (pager.redirects) return { status: 302, headers: { location: '/login' } }
    return { status: isAccepted ? 200 : pager.refusal }
  })
  const { flags, features } = parseAlertmanagerFlags(
    ['--cluster.listen-address=', '--storage.path=/data', ...moreFlags],
    {
      name: '',
      version: '',
    },
  )
  const nodes = Array.from(
    { length: count },
    (_, number) =>
      ({ number, state: 'member', address: `http://n${number}:1`, disk: simulatedDisk(random) }) as TestNode,
  )
  const table = { nodes, revision: 1 }
  const notices = new Map<string, readonly string[]>()
  const start = async (node: TestNode, wasDrained = false, nodeConfig = config): Promise<void> => {
    const machine = (node.machine = new Machine(clock, node.disk))
    const hive = {
      membership: {
        number: node.number,
        get table() {
          return node.staleTable ?? table
        },
        isIsolated: false,
        fence: null,
        wasDrained,
        isTakenOver: (other: number) => nodes[other]!.respond === undefined,
        leavingNodes: { has: () => false, attachAlertmanager: () => {} },
        sinceHeartbeatMs: () => 0,
      },
      request: async (to, request) => copy(await Promise.resolve(nodes[to]!.respond!(copy(request)))),
      serve: (handler) => (node.respond = handler),
    } as GossipHive
    const receivers = { http: machine.http(network.http(`n${node.number}`)), environment: {}, localZone: utc }
    const ports = {
      clock: machine.clock,
      disk: machine.disk,
      random,
      logger,
      metrics: new MetricsRegistry(),
      receivers,
    }
    const host = {
      embedded: isEmbedded ? { hive } : undefined,
      notices: {
        add: (text: string, details: string[]) => notices.set(text, details),
        remove: (text: string) => notices.delete(text),
      },
    }
    Object.assign(
      node,
      await openAlertmanager(alertmanagerSettings(flags, features), nodeConfig, { ...ports, ...host }),
    )
    node.own?.rulesStarted(0)
    await clock.advance(10)
  }
  for (const node of nodes) await start(node)
  await clock.advance(2_000)
  const pagesWithin = async (seconds: number): Promise<string[]> => (
    await clock.advance(seconds * 1000),
    pager.pages.splice(0)
  )
  return {
    clock,
    table,
    nodes,
    pager,
    notices,
    start,
    /** Ends a node's process in good order, and keeps its disk. */
    async stop(node: TestNode) {
      await Promise.all([node.close(), clock.advance(15_000)])
      node.machine.die()
      delete node.respond
    },
    crash: (node: TestNode) => (node.machine.die(), node.disk.crash(), delete node.respond),
    /** Posts an alert that ends in so many seconds. */
    post: ({ alertmanager, machine }: TestNode, seconds: number, name = 'Down', annotations: string[] = []) => {
      const endsAt = momentOf(machine.clock.nowMs() + seconds * 1000)
      return alertmanager.post([{ labels: ['alertname', name], annotations, startsAt: null, endsAt, generatorUrl: '' }])
    },
    /** Sends an alert as a rule does. By default, the rule has just seen it. */
    send: ({ own, machine }: TestNode, seconds = 240, seenAtMs = machine.clock.nowMs()) => {
      const labels = ['alertname', 'Down']
      const endsAtMs = machine.clock.nowMs() + seconds * 1000
      const origin = { rule: 'r', labels, activeAtMs: 1, seenAtMs }
      own!.take([{ labels, annotations: [], startsAtMs: 1, endsAtMs, generatorUrl: '', origin }])
    },
    pagesWithin,
    /** The pages of some minutes, at the start of each of which a sender repeats its alerts. */
    async pagesWhile(minutes: number, repeat: () => void): Promise<string[]> {
      for (let i = 0; i < minutes; i++) {
        repeat()
        await clock.advance(60_000)
      }
      return pagesWithin(0)
    },
  }
}
