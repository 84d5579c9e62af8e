// The machine with NATS and one node dies. Samples cannot be read meanwhile, which wakes the rule groups of absent
// services. Their failures must not outlast the outage, or they would be a blind spot that never ends.
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

type Alert = Readonly<{ labels: Readonly<Record<string, string>>; endsAt: string }>

it.skipIf(natsMissing)('absent services leave no blind spot', { timeout: 15 * minuteMs }, async () => {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const lastSent = new Map<string, Alert>()
  const exporter = await Exporter.text(() => 'load 1\n')
  const alertmanager = await Exporter.start((request, response) => {
    void json(request).then((alerts) => {
      for (const alert of alerts as Alert[]) lastSent.set(JSON.stringify(alert.labels), alert)
      response.end()
    })
  })
  onTestFinished(async () => void (await Promise.all([exporter.stop(), alertmanager.stop()])))

  const config = `
global: {scrape_interval: 15s, evaluation_interval: 15s}
built_in_rules: {all: true}
alerting: {alertmanagers: [{static_configs: [{targets: ['${alertmanager.address}']}]}]}
scrape_configs: [{job_name: app, static_configs: [{targets: ['${exporter.address}']}]}]
`
  const homes: ServerHome[] = []
  const nodes: Server[] = []
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
    for (const home of homes) home.remove()
  })
  for (const name of ['a', 'b', 'c']) {
    // With one replica, the dead node takes its shards with it
    const flags = [`--cluster.nats=${nats.url}`, `--cluster.name=${name}`, '--cluster.shards=4', '--cluster.replicas=1']
    // Failures become a blind spot after one lookback
    flags.push('--query.lookback-delta=1m')
    const home = new ServerHome({ config, flags, listen: `127.0.0.1:${await freePort()}` })
    homes.push(home)
    nodes.push(await home.start())
  }
  const isSettled = async () => (await nodes[0].api<{ settled: boolean }>('cluster')).settled
  /** The groups of these services that any node lists, which it does only while they are awake. */
  async function awakeGroups(): Promise<string[]> {
    const lists = await Promise.all(nodes.map((node) => node.api<{ groups: { name: string }[] }>('rules')))
    const names = lists.flatMap(({ groups }) => groups.map(({ name }) => name))
    return names.filter((name) => ['postgres', 'mysql', 'redis', 'nginx', 'haproxy', 'cadvisor'].includes(name))
  }
  await until('the hive has settled', isSettled, 3 * minuteMs, 1_000)
  await expect.poll(awakeGroups, { timeout: minuteMs, interval: 2_000 }).toEqual([])

  await Promise.all([nats.kill(0), nodes.pop().stop('SIGKILL')])
  await expect.poll(awakeGroups, { timeout: 2 * minuteMs, interval: 2_000 }).not.toEqual([])
  await sleep(30_000)
  await nats.restart(0)
  nodes.push(await homes.at(-1).start())
  await until('the hive has settled', isSettled, 3 * minuteMs, 1_000)
  await sleep(3 * minuteMs)

  expect(await awakeGroups()).toEqual([])
  const firing = [...lastSent.values()].filter(({ endsAt }) => Date.parse(endsAt) > Date.now())
  expect(firing.filter(({ labels }) => labels.kind === 'failing-rule')).toEqual([])
})
