// The main job of a hive: three nodes with the same flags scrape real node exporters, and page through their embedded
// Alertmanagers.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { isLong, variants } from '../support/long-tests.ts'
import { launcher } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { Installation, serverOf, waitMs } from '../twin/notifications/installation.ts'
import { Pager } from '../twin/notifications/pager.ts'

const missing = natsMissing || missingPrograms('prometheus-node-exporter')
/** With the default peer timeout of 15 s, the third node has had its turn by then. */
const lastTurnMs = 40_000

const freeAddresses = (): Promise<string[]> => Promise.all([0, 1, 2].map(async () => `127.0.0.1:${await freePort()}`))

/**
 * With all collectors, a scrape can time out on a busy machine, which would be an outage that the test did not plan.
 */
const collectors = ['--collector.disable-defaults', '--collector.time']

function startExporter(address: string): Process {
  const exporter = new Process('prometheus-node-exporter', [`--web.listen-address=${address}`, ...collectors])
  onTestFinished(() => exporter.stop('SIGKILL'))
  return exporter
}

const filesOf = (exporters: readonly string[], pager: Pager, alertmanagers: readonly string[]) => ({
  'prometheus.yml': JSON.stringify({
    global: { scrape_interval: '5s', evaluation_interval: '5s' },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'node', static_configs: [{ targets: exporters }] }],
    ...(alertmanagers.length > 0 && {
      alerting: { alertmanagers: [{ static_configs: [{ targets: alertmanagers }] }] },
    }),
  }),
  'rules.yml': 'groups: [{name: machines, rules: [{alert: MachineDown, expr: up == 0, for: 10s}]}]',
  'alertmanager.yml': JSON.stringify({
    route: { receiver: 'pager', group_by: ['alertname'], group_wait: '1s', group_interval: '5s' },
    receivers: [{ name: 'pager', webhook_configs: [{ url: pager.url }] }],
  }),
})

describe.skipIf(missing)(
  `an outage gives one page and one resolution, although the node that paged is killed ${missing}`,
  () => {
    it.each(
      variants([
        ['with no further settings', false, false],
        ['with Alertmanagers that were made peers by hand', true, false],
        ['with peers by hand, to all of which each node sends its alerts', true, true],
      ]),
    )('%s', { timeout: 900_000 }, async (_, arePeers, sendsToAll) => {
      const addresses = await freeAddresses()
      const gossipAddresses = await freeAddresses()
      const exporters = addresses.map(startExporter)
      const pager = await Pager.start()
      const hive = new Installation(launcher, {}, [])
      onTestFinished(async ({ task }) => {
        if (task.result?.state === 'fail') console.log(pager.log + hive.log)
        await Promise.all([hive.close(), pager.stop()])
      })
      await hive.prepare(3)
      hive.files = filesOf(
        addresses,
        pager,
        sendsToAll ? hive.nodes.map(({ alertmanager }) => new URL(alertmanager.url).host) : [],
      )
      if (arePeers) {
        const peers = gossipAddresses.map((address) => `--alertmanager.cluster.peer=${address}`)
        hive.nodes.forEach(({ flags }, i) =>
          flags.push(`--alertmanager.cluster.listen-address=${gossipAddresses[i]}`, ...peers),
        )
      }
      await hive.start(hive.nodes)
      await hive.untilClustered()
      await until(
        'all machines are scraped',
        async () => (await serverOf(hive.next()).value('count(node_time_seconds)')) === 3,
        waitMs,
        500,
      )

      await exporters[0].stop()
      const page = await until('the page', () => pager.notifications[0], waitMs)
      for (const { name, alertmanager } of hive.nodes) {
        const explains = async () =>
          JSON.stringify(await alertmanager.request('promhive/decisions?filter=job="node"')).includes('"sent"')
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
      expect(pager.incidents).toMatchObject([
        { alert: `alertname=MachineDown,instance=${addresses[0]},job=node`, isOpen: false },
      ])
    })
  },
)

/** A heartbeat must stop within four resend delays of the last evaluation. A short delay keeps the test short. */
const resendDelayMs = 10_000
const heartbeatStopsMs = 4 * resendDelayMs + lastTurnMs

function withHeartbeat(files: ReturnType<typeof filesOf>, watchdog: Pager) {
  const { route, receivers } = JSON.parse(files['alertmanager.yml'])
  return {
    'prometheus.yml': JSON.stringify({
      ...JSON.parse(files['prometheus.yml']),
      rule_files: ['rules.yml', 'heartbeat.yml'],
    }),
    'rules.yml': files['rules.yml'],
    'heartbeat.yml': 'groups: [{name: heartbeat, rules: [{alert: Heartbeat, expr: vector(1)}]}]',
    'alertmanager.yml': JSON.stringify({
      route: { ...route, routes: [{ matchers: ['alertname=Heartbeat'], receiver: 'watchdog', repeat_interval: '5s' }] },
      receivers: [...receivers, { name: 'watchdog', webhook_configs: [{ url: watchdog.url, send_resolved: false }] }],
    }),
  }
}

describe.skipIf(missing || !isLong)(`a hive that sends a heartbeat (LONG=1) ${missing}`, () => {
  it(
    'pages once through a restart of all nodes, and does not hide the death of most of them',
    { timeout: 900_000 },
    async () => {
      const addresses = await freeAddresses()
      const exporters = addresses.map(startExporter)
      const pager = await Pager.start()
      const watchdog = await Pager.start()
      const hive = new Installation(launcher, {}, [`--rules.alert.resend-delay=${resendDelayMs}ms`])
      onTestFinished(async ({ task }) => {
        if (task.result?.state === 'fail') console.log(pager.log + watchdog.log + hive.log)
        await Promise.all([hive.close(), pager.stop(), watchdog.stop()])
      })
      await hive.prepare(3)
      hive.files = withHeartbeat(filesOf(addresses, pager, []), watchdog)
      await hive.start(hive.nodes)
      await hive.untilClustered()
      await until(
        'all machines are scraped',
        async () => (await serverOf(hive.next()).value('count(node_time_seconds)')) === 3,
        waitMs,
        500,
      )
      const beatsWithin = async (ms: number): Promise<number> => {
        const before = watchdog.notifications.length
        await sleep(ms)
        return watchdog.notifications.length - before
      }

      await exporters[0].stop()
      await until('the page', () => pager.notifications[0], waitMs)
      await hive.stop(hive.nodes, 'SIGTERM')
      await hive.start(hive.nodes)
      // An alert that the rule had forgotten would expire in this time
      expect(await beatsWithin(heartbeatStopsMs)).toBeGreaterThan(0)
      expect(pager.notifications.map(({ status }) => status)).toEqual(['firing'])
      exporters[0] = startExporter(addresses[0])
      await until('the resolution', () => pager.open.length === 0, waitMs)
      expect(await beatsWithin(lastTurnMs)).toBeGreaterThan(0)
      expect(pager.notifications.map(({ status }) => status)).toEqual(['firing', 'resolved'])

      // The outcome depends on which work the survivor has. SURVIVOR=0, 1 or 2 selects it
      const survivor = hive.nodes[Number(process.env['SURVIVOR'] ?? Math.floor(Math.random() * 3))]
      await Promise.all([
        hive.nats.kill(0),
        hive.stop(
          hive.nodes.filter((node) => node !== survivor),
          'SIGKILL',
        ),
      ])
      await Promise.all(exporters.map((exporter) => exporter.stop()))
      await sleep(heartbeatStopsMs)
      if ((await beatsWithin(lastTurnMs)) > 0)
        expect(pager.open, `${survivor.name} still sends the heartbeat`).toHaveLength(exporters.length)
    },
  )
})
