// Two real Prometheus servers scrape one target and send to Promhive, and each of them is killed for a while.
// Promhive must have each series once, without a false counter reset, and without a gap of more than a few scrapes.
// With TWIN=1 this also runs on a hive, at a longer interval with Prometheus' default queues, and Promhive is killed
// too.
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'
import { isVersion3, referenceMissing } from './reference.ts'

const isLong = process.env['TWIN'] === '1'
const [stepMs, series] = isLong ? [5_000, 2_000] : [1_000, 20]
/** The bound of docs/topologies.md, and a scrape that a busy machine may skip. */
const gapMsMax = 3 * stepMs + 7_500 + (isLong ? 7_000 : 0)

/** A Prometheus that keeps its data when it is killed. */
async function sender(replica: string, target: string, write: string) {
  const { path, remove } = temporaryDirectory()
  const address = `127.0.0.1:${await freePort()}`
  writeFileSync(
    `${path}/prometheus.yml`,
    `global: {scrape_interval: ${stepMs}ms, external_labels: {cluster: eu, __replica__: ${replica}}}
scrape_configs: [{job_name: app, static_configs: [{targets: ['${target}']}]}]
remote_write: [{${write}${isLong ? '' : ', queue_config: {batch_send_deadline: 100ms}'}}]\n`,
  )
  const flags = [
    `--config.file=${path}/prometheus.yml`,
    `--storage.tsdb.path=${path}/data`,
    `--web.listen-address=${address}`,
  ]
  let child: Process
  const start = () =>
    (child = new Process(process.env['PROMETHEUS'] ?? 'prometheus', [
      ...flags,
      '--scrape.discovery-reload-interval=200ms',
    ]))
  start()
  onTestFinished(() => child.stop('SIGKILL').then(remove))
  const total = async (name: string) =>
    Number(new RegExp(`^${name}{.*} (\\S+)$`, 'm').exec(await (await fetch(`http://${address}/metrics`)).text())[1])
  return {
    start,
    kill: () => child.stop('SIGKILL'),
    failed: () => total('prometheus_remote_storage_samples_failed_total'),
    async sends() {
      const enough = async () => (await total('prometheus_remote_storage_samples_total')) >= 3 * series
      await until(`${replica} sends`, enough, 120_000, 250)
    },
  }
}

async function check(nodes: number): Promise<void> {
  const nats = nodes > 1 ? await startNats() : null
  const exporter = await Exporter.start((_, response) => {
    const lines = Array.from(
      { length: series },
      (_, i) => `uptime_ms_total{i="${i}"} ${Math.round(performance.now())}\n`,
    )
    response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(lines.join(''))
  })
  const homes: ServerHome[] = []
  const servers: Server[] = []
  onTestFinished(async () => {
    await Promise.all([...servers.map(({ process }) => process.stop('SIGKILL')), exporter.stop(), nats?.close()])
    for (const home of homes) home.remove()
  })
  for (let i = 0; i < nodes; i++) {
    const listen = `127.0.0.1:${await freePort()}`
    const hive =
      nats === null
        ? []
        : [`--cluster.nats=${nats.addresses[0]}`, `--cluster.name=n${i}`, `--cluster.address=http://${listen}`]
    const flags = [
      '--web.enable-remote-write-receiver',
      '--web.remote-write-receiver.replica-label=__replica__',
      ...hive,
    ]
    homes.push(new ServerHome({ config: 'global: {}', listen, flags }))
    servers.push(await homes[i].start())
  }
  const second = isVersion3 ? ', protobuf_message: io.prometheus.write.v2.Request' : ''
  const pair = [
    await sender('a', exporter.address, `url: '${servers[0].url}/api/v1/push'`),
    await sender('b', exporter.address, `url: '${servers.at(-1).url}/api/v1/receive'${second}`),
  ]
  /** Waits until Promhive has a sample from after this call. */
  const continues = async () => {
    const nowMs = Date.now()
    const isNewer = async () => (await servers[0].value('min(timestamp(uptime_ms_total))')) * 1000 > nowMs + stepMs
    await until('a new sample is stored', isNewer, 120_000, 250)
  }
  const startMs = Date.now()
  await Promise.all(pair.map((one) => one.sends()))
  for (const one of pair) {
    await one.kill()
    await continues()
    if (isLong) await sleep(30_000)
    one.start()
    await one.sends()
    if (!isLong) continue
    await servers[0].process.stop(one === pair[0] ? 'SIGKILL' : 'SIGTERM', 60_000)
    servers[0] = await homes[0].start()
    await continues()
  }
  await continues()

  const range = `[${Date.now() - startMs + 60_000}ms]`
  for (const server of servers) {
    expect((await server.query('up')).map(({ metric }) => metric)).toEqual([
      { __name__: 'up', cluster: 'eu', instance: exporter.address, job: 'app' },
    ])
    expect(await server.value(`sum(resets(uptime_ms_total${range}))`)).toBe(0)
    const stored = await server.samples(`uptime_ms_total${range}`)
    const distances = stored
      .flatMap(({ values }) => values.slice(1).map(([timeMs], i) => timeMs - values[i][0]))
      .sort((a, b) => a - b)
    if (isLong) console.log(`${nodes} nodes: samples are ${distances[0]} to ${distances.at(-1)} ms apart`)
    expect(stored).toHaveLength(series)
    expect(distances.at(-1)).toBeLessThanOrEqual(gapMsMax)
    expect(distances[distances.length >> 1], 'only one server is stored at a time').toBeGreaterThan(0.9 * stepMs)
  }
  expect(await Promise.all(pair.map((one) => one.failed()))).toEqual([0, 0])
  const changes = await Promise.all(
    servers.map((server) => server.metric('promhive_remote_write_replica_changes_total')),
  )
  if (!isLong) expect(changes[0]).toBeGreaterThanOrEqual(series)
}

describe.skipIf(referenceMissing)(
  'a pair of Prometheus servers, of which either is killed',
  { timeout: 900_000 },
  () => {
    it('sends to one server', () => check(1))
    it.skipIf(!isLong || natsMissing)('sends to different nodes of a hive', () => check(3))
  },
)
