// The main job of a hive: three nodes with the same flags scrape real node exporters, and page through their embedded Alertmanagers.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { launcher } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { Installation, serverOf, waitMs } from '../twin/notifications/installation.ts'
import { Pager } from '../twin/notifications/pager.ts'

const missing = natsMissing || missingPrograms('prometheus-node-exporter')
/** With the default peer timeout of 15 s, the third node has had its turn by then. */
const lastTurnMs = 40_000

const freeAddresses = (): Promise<string[]> => Promise.all([0, 1, 2].map(async () => `127.0.0.1:${await freePort()}`))

function startExporter(address: string): Process {
  const exporter = new Process('prometheus-node-exporter', [`--web.listen-address=${address}`])
  onTestFinished(() => exporter.stop('SIGKILL'))
  return exporter
}

const filesOf = (exporters: readonly string[], pager: Pager, alertmanagers: readonly string[]) => ({
  'prometheus.yml': JSON.stringify({
    global: { scrape_interval: '5s', evaluation_interval: '5s' },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'node', static_configs: [{ targets: exporters }] }],
    ...(alertmanagers.length > 0 && { alerting: { alertmanagers: [{ static_configs: [{ targets: alertmanagers }] }] } }),
  }),
  'rules.yml': 'groups: [{name: machines, rules: [{alert: MachineDown, expr: up == 0, for: 10s}]}]',
  'alertmanager.yml': JSON.stringify({
    route: { receiver: 'pager', group_by: ['alertname'], group_wait: '1s', group_interval: '5s' },
    receivers: [{ name: 'pager', webhook_configs: [{ url: pager.url }] }],
  }),
})

describe.skipIf(missing)(`an outage gives one page and one resolution, although the node that paged is killed ${missing}`, () => {
  it.each([
    ['with no further settings', false, false],
    ['with Alertmanagers that were made peers by hand', true, false],
    ['with peers by hand, to all of which each node sends its alerts', true, true],
  ])('%s', { timeout: 900_000 }, async (_, arePeers, sendsToAll) => {
    const [addresses, gossipAddresses] = [await freeAddresses(), await freeAddresses()]
    const exporters = addresses.map(startExporter)
    const pager = await Pager.start()
    const hive = new Installation(launcher, {}, [])
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.log(pager.log + hive.log)
      await Promise.all([hive.close(), pager.stop()])
    })
    await hive.prepare(3)
    hive.files = filesOf(addresses, pager, sendsToAll ? hive.nodes.map(({ alertmanager }) => new URL(alertmanager.url).host) : [])
    if (arePeers) {
      const peers = gossipAddresses.map((address) => `--alertmanager.cluster.peer=${address}`)
      hive.nodes.forEach(({ flags }, i) => flags.push(`--alertmanager.cluster.listen-address=${gossipAddresses[i]}`, ...peers))
    }
    await hive.start(hive.nodes)
    await hive.untilClustered()
    await until('all machines are scraped', async () => (await serverOf(hive.next()).value('count(node_time_seconds)')) === 3, waitMs, 500)

    await exporters[0].stop()
    const page = await until('the page', () => pager.notifications[0], waitMs)
    for (const { name, alertmanager } of hive.nodes) {
      const explains = async () => JSON.stringify(await alertmanager.request('promhive/decisions?filter=job="node"')).includes('"sent"')
      await until(`${name} explains the page`, explains, waitMs, 500)
    }
    const killed = hive.senderOf(page)
    await hive.stop([killed], 'SIGKILL')
    await sleep(lastTurnMs)
    expect(pager.notifications).toEqual([page])

    startExporter(addresses[0])
    await until('the resolution', () => pager.open.length === 0, waitMs)
    // On the disk of this node, the alert still fires
    await hive.start([killed])
    await sleep(lastTurnMs)
    expect(pager.notifications.map(({ status }) => status)).toEqual(['firing', 'resolved'])
    expect(pager.incidents).toMatchObject([{ alert: `alertname=MachineDown,instance=${addresses[0]},job=node`, isOpen: false }])
  })
})
