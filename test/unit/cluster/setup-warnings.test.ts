import { expect, it } from 'vitest'
import { targetItem } from '../../../cluster/placement/work-item.ts'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'
import { currentProtocol } from '../../../protocols/bus/protocol.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { parseConfig } from '../../../src/config/prometheus-config.ts'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { usersChecksum } from '../../../src/replication/setup/file-differences.ts'
import { SetupWarnings } from '../../../src/replication/setup/setup-warnings.ts'
import { settingsOf } from '../../../src/server/prometheus/settings.ts'
import { memoryFiles } from '../../support/config-files.ts'

/** A check that finds `pager:443` closed as soon as it tests all routes. */
function receiversWith(missing) {
  const testAll = async () => void (receivers.status = { unreachableReceivers: [...missing, 'pager:443'] })
  const receivers = { missing, status: {}, poll: async () => {}, testAll }
  return receivers
}

function newHive() {
  const clock = simulatedClock(0)
  const nats = simulatedNats(clock, seededRng(1))
  const nodes = []
  function start({
    flags = [],
    yaml = '',
    urls = [],
    alertmanagers = [],
    isBucketDirectory = false,
    configuration = 'same',
    host = 'n',
    missing = [],
    unscrapedTargets = [],
    labels = [],
    files = {},
    reads = currentProtocol,
  }) {
    const number = nodes.length
    nodes.push({
      number,
      name: `n${number}`,
      state: 'member',
      reads,
      configuration,
      address: `http://${host}:${9090 + number}`,
    })
    const { config } = parseConfig(`scrape_configs: [{job_name: j}]\n${yaml}`, '/p.yml', {
      ...memoryFiles({}),
      env: () => undefined,
    })
    const logged = []
    const warnings = new SetupWarnings({
      settings: settingsOf(parseServeFlags(['--config.file=/p.yml', ...flags], { program: 'p', version: 'v' })),
      isBucketDirectory,
      config: () => config,
      files: () => files,
      receivers: receiversWith(missing),
      discovered: () => ({
        targets: urls.map((url) => targetItem('j', { url, labels: [], allLabels: labels, key: url })),
        alertmanagers,
      }),
      membership: {
        number,
        table: { nodes },
        unscrapedTargets,
        isAlive: () => true,
        configurationOf: (node) => nodes[node].configuration,
      },
      bus: nats.connect(`n${number}`).bus,
      clock,
      logger: { ...silentLogger, warn: (_, text) => logged.push(text) },
    })
    return { warnings, logged }
  }
  return { clock, start, nodes }
}

const deltaFlags = ['--web.enable-otlp-receiver', '--enable-feature=otlp-deltatocumulative']

it.each([
  [{ flags: deltaFlags }, null],
  [{ flags: deltaFlags, reads: 9 }, /OTLP deltas/],
  [{ flags: [...deltaFlags, '--no-cluster.forward-writes'] }, /OTLP deltas/],
  [{ flags: ['--web.enable-otlp-receiver', '--enable-feature=otlp-native-delta-ingestion'] }, null],
  [{ urls: ['http://127.0.0.1:9100/metrics'] }, /in job "j"$/],
  [{ urls: ['http://127.0.0.1:9100/metrics'], labels: ['__promhive_node__', 'n0'] }, null],
  [{ urls: ['http://[::1]:9100/metrics', 'http://LOCALHOST/metrics'] }, /in job "j"$/],
  [{ urls: ['http://localhost.example:9100/metrics', 'http://127.0.0.1.example/metrics'] }, null],
  [{ urls: ['http://127.0.0.1:9115/probe?module=a&target=b'] }, null],
  [{ urls: ['http://127.0.0.1:9115/probe?module=a&target=localhost'] }, /in job "j"$/],
  [
    { unscrapedTargets: [{ job: 'j', instance: 'localhost:1', reason: 'why', advice: 'Do this' }] },
    /^Nobody scrapes localhost:1 of job "j": why. Do this$/,
  ],
  [
    { yaml: 'remote_write: [{url: "http://u:p@localhost/w"}]\nremote_read: [{url: "http://store/r"}]' },
    /in remote_write$/,
  ],
  [{ alertmanagers: [{ url: 'http://localhost:9093/api/v2/alerts' }] }, /in alerting$/],
  [{ isBucketDirectory: true }, /FILESYSTEM/],
])('%j gives the warning %s, and logs it once', async (setup, expected) => {
  const { clock, start } = newHive()
  const { warnings, logged } = start(setup)
  expect(warnings.list).toEqual(expected === null ? [] : [expect.stringMatching(expected)])
  await clock.advance(30_000)
  expect(logged).toEqual(warnings.list)
  expect(warnings.metrics()[2].samples).toHaveLength(logged.length)
})

it('does not warn of loopback addresses while all nodes are on one machine', async () => {
  const { clock, start } = newHive()
  const setup = { urls: ['http://localhost:9090/metrics'] }
  const { warnings } = start({ ...setup, host: '127.0.0.1' })
  start({ ...setup, host: '[::1]' })
  await clock.advance(30_000)
  expect(warnings.list).toEqual([])
  start({ ...setup, host: 'other' })
  await clock.advance(30_000)
  expect(warnings.list).toEqual([expect.stringMatching(/loopback address/)])
})

it('names a receiver that another machine lacks', async () => {
  const { clock, start } = newHive()
  const { warnings } = start({})
  start({ host: 'other', missing: ['localhost:25'] })
  await clock.advance(20_000)
  expect(warnings.list).toEqual([expect.stringContaining('n1 cannot connect to the receiver at localhost:25')])
  expect(warnings.metrics()[1].samples).toMatchObject([{ labels: ['member', 'n1', 'address', 'localhost:25'] }])
})

it('makes all nodes test all receivers, and warns of the closed routes without a metric', async () => {
  const { clock, start, nodes } = newHive()
  const { warnings } = start({})
  start({ host: 'other' })
  // A node of an older release does not respond
  nodes.push({ number: 2, name: 'old', state: 'member', address: 'http://old:9090' })
  await Promise.all([warnings.testReceivers(), clock.advance(6_000)])
  const tested = { unreachableReceivers: ['pager:443'] }
  expect([0, 1, 2].map((node) => warnings.receiverStatusOf(node))).toEqual([tested, tested, {}])

  await clock.advance(10_000)
  expect(warnings.list).toContainEqual(expect.stringContaining('n1 cannot connect to the receiver at pager:443'))
  expect(warnings.metrics()[1].samples).toEqual([])
})

it('names a receiver that has left with the drained machine', async () => {
  const { clock, start, nodes } = newHive()
  start({})
  const { warnings } = start({ host: 'other', missing: ['localhost:25'] })
  nodes[0].state = 'left'
  await clock.advance(20_000)
  expect(warnings.missingReceiversOf(1)).toEqual(['localhost:25'])
})

it('warns while nodes have had different flags or targets for a minute', async () => {
  const { clock, start } = newHive()
  const urls = ['http://b/']
  const flags = ['--enable-feature=exemplar-storage,query-cost']
  const { warnings } = start({ urls: ['http://a/', 'http://b/'], flags })
  start({ urls, flags: ['--enable-feature=query-cost', '--enable-feature=exemplar-storage'] })
  start({ flags: [...flags, '--query.lookback-delta=1m'], configuration: 'other' })
  await clock.advance(60_000)
  expect(warnings.list).toEqual([])
  await clock.advance(20_000)
  const ofFlag = expect.stringMatching(/--query.lookback-delta \(this node differs from n2\)$/)
  expect(warnings.list).toEqual([expect.stringMatching(/targets for job "j".* from n1\)$/), ofFlag])
  expect(warnings.metrics()[0].samples.map(({ value }) => value)).toEqual([1, 1, 0])
  urls.push('http://a/')
  await clock.advance(20_000)
  expect(warnings.list).toEqual([ofFlag])
})

it.each([
  { second: 'n1', expected: [expect.stringMatching(/^This node and n1 write the same series .* its own instance$/)] },
  { second: 'n0', expected: [] },
])('warns if equal labels are given to two machines: n0 and $second', async ({ second, expected }) => {
  const { clock, start } = newHive()
  const setupFor = (node) => ({ urls: ['http://localhost:9100/metrics'], labels: ['__promhive_node__', node] })
  const { warnings } = start(setupFor('n0'))
  start(setupFor(second))
  await clock.advance(30_000)
  expect(warnings.list).toEqual(expected)
})

it('names the nodes that have loaded different files, until a second after the last has reloaded', async () => {
  const { clock, start } = newHive()
  const files = [
    { access: 1, templates: 1, limits: 1 },
    { access: 1, templates: 1 },
    { access: 1, templates: 1 },
  ]
  const nodes = files.map((files) => start({ files }))
  await clock.advance(12_000)
  expect(nodes[2].warnings.list).toEqual([])

  files[0].access = files[2].access = 2
  await clock.advance(1_500)
  for (const { warnings } of nodes)
    expect(warnings.list).toEqual(['These nodes have different access files: n0, n2 | n1'])

  files[1].access = 2
  await clock.advance(1_500)
  for (const { warnings, logged } of nodes) expect([...warnings.list, ...logged]).toEqual([])
})

it.each(['--cluster.minority=wait', '--storage.limits.file=/l.yml'])('warns if only one node has %s', async (flag) => {
  const { clock, start } = newHive()
  const inHive = '--cluster.nats=nats://n'
  const { warnings } = start({ flags: [inHive, flag] })
  start({ flags: [inHive] })
  await clock.advance(80_000)
  expect(warnings.list).toEqual([expect.stringContaining(`with the same ${flag.split('=')[0]} `)])
})

it.each([
  ['alertmanager', 1],
  ['templates', 1],
  ['access', 1],
  ['limits', 1],
  ['bucket', 0],
  ['users', 0],
])('a difference in the file for %s counts as %d in the metric', async (kind, value) => {
  const { clock, start } = newHive()
  const { warnings } = start({ files: { [kind]: 1 } })
  start({ files: { [kind]: 2 } })
  await clock.advance(2_000)
  expect(warnings.list).toHaveLength(1)
  expect(warnings.metrics()[0].samples.at(-1)).toMatchObject({ labels: ['kind', 'files'], value })
})

it('compares the names and hashes of users, but not their order', () => {
  const checksum = usersChecksum({ ann: 'a', bob: 'b' })
  expect(usersChecksum({ bob: 'b', ann: 'a' })).toBe(checksum)
  for (const users of [{ ann: 'a', bob: 'c' }, { ann: 'b', bob: 'a' }, { ann: 'a', eve: 'b' }, { ann: 'a' }, {}])
    expect(usersChecksum(users)).not.toBe(checksum)
})
