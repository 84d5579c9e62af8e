// A single server with eight shards founds a hive with one. test/sim/founder-shards.quick.test.ts has the crashes.
import { mkdirSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startWebhooks } from '../support/access/webhooks.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import type { Server } from '../support/server.ts'

const hourMs = 3_600_000
const rules = 'groups: [{name: g, interval: 1s, rules: [{alert: Down, expr: count(m) > 0, for: 2s}]}]'
const founding = ['--cluster.init', '--cluster.shards=1']

async function writeAt(server: Server, timeMs: number): Promise<void> {
  const series = Array.from({ length: 40 }, (_, id) => ({
    labels: Object.entries({ __name__: 'm', id: String(id) }),
    samples: [[id, timeMs]],
  }))
  expect(await write(server, series)).toBe(204)
}

it.skipIf(natsMissing !== '')(
  `samples, alerts and remote write continue, also after a failed attempt ${natsMissing}`,
  { timeout: 240_000 },
  async () => {
    const webhooks = await startWebhooks()
    onTestFinished(() => webhooks.stop())
    const hive = new ManagedHive({ files: { 'rules.yml': rules, 'routes.yml': webhooks.config('/page') } })
    const receiver = (hive.servers.receiver = await hive.home('receiver').start())
    const home = hive.home('a')
    const endpoint = `{url: '${receiver.url}/api/v1/write', queue_config: {batch_send_deadline: 100ms}}`
    home.write('prometheus.yml', `rule_files: [rules.yml]\nremote_write: [${endpoint}]`)
    const alerting = [
      `--alertmanager.config.file=${join(home.path, 'routes.yml')}`,
      '--alertmanager.web.listen-address=127.0.0.1:0',
    ]

    let server = (hive.servers.a = await home.start(...alerting))
    const startMs = Date.now()
    for (const hours of [8, 6, 4, 2, 0]) await writeAt(server, startMs - hours * hourMs)
    await until('blocks are cut', async () => (await server.metric('prometheus_tsdb_blocks_loaded')) >= 8, waitMs)
    await until('the alert is sent', () => webhooks.at('/page').length > 0, waitMs)
    const { alerts } = await server.api('alerts')
    await server.stop()

    // The attempt fails at its last step
    const obstacle = join(home.dataDirectory, 'promhive/member.json.tmp')
    mkdirSync(obstacle)
    await expect(hive.start('a', ...alerting, ...founding)).rejects.toThrow('member.json')
    rmdirSync(obstacle)
    server = hive.servers.a = await home.start(...alerting)
    await writeAt(server, Date.now())
    const stored = await server.samples('m[1d]')
    expect(stored.flatMap(({ values }) => values)).toHaveLength(6 * 40)
    await server.stop()

    server = await hive.start('a', ...alerting, ...founding)
    expect((await hive.status('a')).shards).toHaveLength(1)
    expect(await server.samples('m[1d]')).toEqual(stored)
    await until('blocks are imported', () => server.log.includes('Foreign blocks are divided into shards'), waitMs)
    expect(await server.samples('m[1d]')).toEqual(stored)

    await writeAt(server, Date.now())
    const recent = await server.samples('m[1h]')
    await expect.poll(() => receiver.samples('m[1h]'), { timeout: waitMs }).toEqual(recent)
    await until('the rule is evaluated', () => server.value(`timestamp(ALERTS) > time() - 1`), waitMs)
    expect(await server.api('alerts')).toEqual({ alerts })
    expect(webhooks.at('/page')).toHaveLength(1)
  },
)
