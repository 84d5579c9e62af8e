// A marker in each secret, and as the password of each URL, appears in no printed configuration, problem, status,
// metric or log. All ports are simulated, because many services have default addresses. test/e2e/secrets.test.ts has
// flags and the real HTTP client.
import { expect, it } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { WebhookOutput } from '../../src/alerting/alertmanager/events/webhook-output.ts'
import { openReceivers } from '../../src/alerting/alertmanager/receivers/open.ts'
import { openTemplates } from '../../src/alerting/alertmanager/templates/templates.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { parseAlertmanagerConfig, schemaOf } from '../../src/config/alertmanager/alertmanager-config.ts'
import { azureConfig, gcsConfig } from '../../src/config/objstore/clouds.ts'
import { parseObjstoreConfig } from '../../src/config/objstore/config.ts'
import { ociConfig, swiftConfig } from '../../src/config/objstore/oci-swift.ts'
import { bosConfig, cosConfig, obsConfig, ossConfig, s3Config } from '../../src/config/objstore/s3.ts'
import { parseConfig } from '../../src/config/prometheus-config.ts'
import { prometheusConfig } from '../../src/config/prometheus-schema.ts'
import { parseServeFlags } from '../../src/config/serve-flags.ts'
import { openBucket } from '../../src/storage/bucket/clients/open.ts'
import { nodeClouds } from '../../src/core/ports/node/clouds/clouds.ts'
import { nodeKeys } from '../../src/core/ports/node/keys.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../src/core/ports/simulated/http.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { simulatedWire } from '../../src/core/ports/simulated/sockets.ts'
import { loadConfiguration } from '../../src/server/prometheus/configuration.ts'
import { Roles } from '../../src/server/prometheus/roles.ts'
import { settingsOf } from '../../src/server/prometheus/settings.ts'
import { notification } from '../support/alertmanager/notification.ts'
import { memoryFiles } from '../support/config-files.ts'
import { firingRules, joinedConfig, leaksIn, secretSettings } from '../support/access/secret-settings.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const options = { timeout: 300_000 }
const host = 'service.invalid:8080'
const respond = (status, text) => () => ({
  status,
  headers: { 'Content-Type': 'application/json' },
  body: utf8Bytes(text),
})
const refuse = async () => Promise.reject(new Error('refused'))
const behaviours = [refuse, respond(401, 'no'), respond(500, 'broken'), respond(200, '<html>'), respond(200, '{}')]

/** Ports on which every host behaves alike, and everything that was shown and sent through them. */
function simulation(behaviour) {
  const rng = seededRng(1)
  const world = new StorageWorld(simulatedDisk(rng), 1.7e12, { ...smallWorld, shards: 1 })
  const { clock, disk } = world
  const network = simulatedNetwork(clock, rng)
  network.faults.latencyMs = [500, 500]
  const shown = []
  const sent = []
  const show = (...values) => void shown.push(JSON.stringify(values))
  const logger = { debug: show, info: show, warn: show, error: show, child: (fields) => (show(fields), logger) }
  const checkUrl = (url) =>
    network.serve(url.host, (request) => (sent.push(request.url.href + JSON.stringify(request.headers)), behaviour()))
  const ports = {
    clock,
    disk,
    files: disk,
    logger,
    random: simulatedRandom(1),
    http: { client: (own) => network.http('node').client({ ...own, checkUrl }) },
    sockets: simulatedWire(clock, rng).sockets('node'),
    resolver: { resolve: refuse },
    mail: { send: refuse },
    programs: { run: refuse },
    watcher: { watch: () => ({ close: () => {} }) },
    keys: nodeKeys(),
    clouds: nodeClouds(),
    environment: {},
    hostname: 'node',
    userAgent: 'test',
  }
  /** @param sentMin shows that the settings were used. */
  const expectNoLeaks = (sentMin) => {
    expect.soft(leaksIn(shown.join('\n'))).toEqual([])
    expect.soft(leaksIn(sent.join('\n')).length).toBeGreaterThanOrEqual(sentMin)
  }
  return { world, ports, show, expectNoLeaks }
}

/**
 * Checks printed configurations and problems. Returns the valid files, except for settings that the simulated HTTP
 * client ignores.
 * @param invalid matches the settings that no file may have. All others need their requirements in secret-settings.ts.
 */
function parseAll(settings, parse, invalid = /^$/) {
  const all = settings.flatMap(({ name, values }) => values.map((file) => ({ name, file, ...parse(file, name) })))
  expect
    .soft(leaksIn(JSON.stringify(all.map(({ config, problems }) => [config?.yaml, config?.warnings, problems]))))
    .toEqual([])
  const valid = all.filter(({ config }) => config !== null)
  const covered = new Set(valid.map(({ name }) => name))
  const uncovered = all.filter(({ name }) => !covered.has(name) && !invalid.test(name))
  expect.soft(uncovered.map(({ name, problems }) => `${name}: ${problems[0].message}`)).toEqual([])
  return valid.filter(({ name }) => !/\.(oauth2|tls_config|proxy_)/.test(name))
}

// Virtual time does not wait for an import
await nodeClouds().azure()

it('prometheus.yml', options, async () => {
  // Alertmanagers are discovered by the same sections as targets
  const all = secretSettings(prometheusConfig, 'prometheus', host).filter(({ name }) => !/alerting.*_sd_/.test(name))
  const valid = parseAll(all, (file) =>
    parseConfig(JSON.stringify(file), '/p.yml', { ...memoryFiles({}), env: () => undefined }),
  )
  const settings = settingsOf(
    parseServeFlags(['--config.file=/p.yml', '--storage.tsdb.path=/data'], { program: 'p', version: 'v' }),
  )
  const config = joinedConfig(
    valid.map(({ file }) => file),
    '10s',
  )
  const loaded = loadConfiguration(
    settings,
    memoryFiles({ '/p.yml': JSON.stringify(config), '/rules.yml': firingRules }),
  )
  for (const behaviour of behaviours) {
    const { world, ports, show, expectNoLeaks } = simulation(behaviour)
    const storage = await world.open()
    const metrics = new MetricsRegistry()
    const roles = new Roles(settings, storage, loaded, { ...ports, metrics, hive: null, ownAlertmanager: null })
    await world.run(roles.apply(loaded))
    roles.start()
    await world.clock.advance(20_000)
    for (const channel of ['activeTargets', 'discoveryTroubles', 'alertmanagers', 'ruleGroups'])
      show(await world.run(roles.control.request(channels[channel], null)))
    show(await metrics.gather())
    expectNoLeaks(60)
    world.crash()
  }
})

it('alertmanager.yml', options, async () => {
  const all = secretSettings(schemaOf({ mode: 'fallback', warn: () => {} }), 'alertmanager', host)
  const parse = (file) =>
    parseAlertmanagerConfig(JSON.stringify({ route: { receiver: 'r' }, receivers: [{ name: 'r' }], ...file }), '/a.yml')
  const valid = parseAll(all, parse, /webex_configs.http_config.(basic_auth|oauth2)/)
  for (const behaviour of behaviours) {
    const { world, ports, show, expectNoLeaks } = simulation(behaviour)
    const { templates } = openTemplates([], world.clock)
    const receivers = valid.flatMap(({ config }) => openReceivers(config.receivers[0], { ...ports, templates }))
    show(await world.run(Promise.all(receivers.map((receiver) => receiver.send(notification(), new Cancel())))))
    const outputs = valid.flatMap(({ config }) =>
      config.eventOutputs.webhooks.map((one) => new WebhookOutput(one, ports, show)),
    )
    for (const output of outputs) show(output.name, output.write('{}'))
    await world.run(Promise.all(outputs.map((output) => output.close())))
    expectNoLeaks(50)
  }
})

it('the file of a bucket', options, async () => {
  const types = { S3: s3Config, GCS: gcsConfig, AZURE: azureConfig, SWIFT: swiftConfig, OCI: ociConfig }
  const likeS3 = { COS: cosConfig, ALIYUNOSS: ossConfig, BOS: bosConfig, OBS: obsConfig }
  const all = Object.entries({ ...types, ...likeS3 }).flatMap(([type, schema]) => secretSettings(schema, type, host))
  const valid = parseAll(
    all,
    (config, name) => parseObjstoreConfig(JSON.stringify({ type: name.split('.')[0], config }), '/b.yml'),
    /^(COS|ALIYUNOSS|BOS|OBS).endpoint/,
  )
  for (const behaviour of behaviours) {
    const { world, ports, show, expectNoLeaks } = simulation(behaviour)
    const use = async ({ config }) => {
      const bucket = openBucket(config, ports)
      show(bucket.name, await Array.fromAsync(bucket.list('')).catch(String))
      await bucket.get('key')
    }
    show(await world.run(Promise.all(valid.map((one) => use(one).catch(String)))))
    expectNoLeaks(3)
  }
})
