// An agent passes on what it scrapes, exemplars included, without a feature for them.
import { expect, it } from 'vitest'
import { openReceiver } from '../support/write-receiver.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { parseServeFlags } from '../../src/config/serve-flags.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../src/core/ports/simulated/http.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { loadConfiguration } from '../../src/server/prometheus/configuration.ts'
import { Roles } from '../../src/server/prometheus/roles.ts'
import { settingsOf } from '../../src/server/prometheus/settings.ts'
import { memoryFiles } from '../support/config-files.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

it('an agent sends exemplars where remote write asks for them', async () => {
  const flags = ['--agent', '--config.file=/prometheus.yml', '--storage.agent.path=/data']
  const parsed = parseServeFlags(flags, { program: 'p', version: 'v' })
  if (parsed.kind !== 'flags') throw new Error(JSON.stringify(parsed))
  const settings = { ...settingsOf(parsed), configFile: '/prometheus.yml', example: undefined }
  const yaml = `
global: {scrape_interval: 5s, scrape_timeout: 2s}
remote_write: [{url: 'http://central/api/v1/write', send_exemplars: true}]
scrape_configs: [{job_name: app, static_configs: [{targets: ['app:80']}]}]
`
  const loaded = loadConfiguration(settings, memoryFiles({ '/prometheus.yml': yaml }))
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_700_000_000_000, { ...smallWorld, shards: 1 })
  const storage = (await world.open())!
  const { clock, disk } = world
  const network = simulatedNetwork(clock, seededRng(2))
  const body = new TextEncoder().encode('# TYPE c counter\nc_total 5 # {trace_id="abc"} 1\n# EOF\n')
  network.serve('app', () => ({
    status: 200,
    headers: { 'content-type': 'application/openmetrics-text; version=1.0.0' },
    body,
  }))
  const { receiver, appender } = openReceiver()
  const received: Promise<unknown>[] = []
  network.serve('central', (request) => {
    received.push(receiver.receive('prometheus.WriteRequest', request.body))
    return { status: 204 }
  })
  const roles = new Roles(settings, storage, loaded, {
    clock,
    disk,
    random: simulatedRandom(1),
    http: network.http('agent'),
    hostname: 'agent',
    hive: null,
    ownAlertmanager: null,
    metrics: new MetricsRegistry(),
    logger: silentLogger,
    resolver: { resolve: async () => [] },
    watcher: { watch: () => ({ close: () => {} }) },
    environment: {},
    programs: { run: async () => Promise.reject(new Error('no programs here')) },
    openLineFile: () => ({ write: () => {}, close: async () => {} }),
  })
  await world.run(roles.apply(loaded))
  roles.start()
  await clock.advance(30_000)
  await Promise.all(received)
  const exemplars = appender.batches.flatMap((batch) => batch.exemplars ?? [])
  expect(exemplars).toMatchObject([{ labels: ['trace_id', 'abc'], value: 1 }])
  await world.run(roles.stop())
  await world.run(storage.close())
  await roles.close()
})
