// The advice on unused metrics, over a real storage. The recorder has a monotonic clock of its own, which the tests
// advance.
import { describe, expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { writeState } from '../../src/core/ports/state-file.ts'
import { defaultRelabelRule } from '../../src/ingest/relabel/rule.ts'
import { plan } from '../../src/promql/engine.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { parsed, queryLanguage } from '../../src/server/prometheus/language.ts'
import { MetricUseReports } from '../../src/server/prometheus/metric-use-backend.ts'
import { UseRecorder } from '../../src/storage/metric-use/use-recorder.ts'
import { UseTable } from '../../src/storage/metric-use/use-table.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { usageOperations } from '../../src/storage/shards/shared/usage-operations.ts'
import { rulesOf } from '../support/storage/retention-rules.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 1_699_999_920_000
const minuteMs = 60_000
const dayMs = 86_400_000
const language = queryLanguage(stableFeatures)
const file = '/use/promhive/metric-use.json'

/** A server that has one series of each metric, in the job that precedes a slash. */
async function server(metrics, options = {}) {
  const { workers = 1, rules = [], shown = [], endpoints = [], hive = null, retention = {} } = options
  const disk = simulatedDisk(seededRng(1))
  const world = new StorageWorld(disk, startMs, { ...smallWorld, chunkRangeMs: 7_200_000, workers })
  const warnings = []
  let passedMs = 0
  let storage
  let recorder
  const open = async () => {
    storage = await world.open()
    recorder = new UseRecorder({
      disk,
      clock: { nowMs: () => world.clock.nowMs(), monotonicMs: () => passedMs },
      logger: { warn: (_, message) => warnings.push(message) },
      dataDirectory: '/use',
      recentUse: (fromMs) => storage.workers.requestAll(usageOperations.recentUse, { fromMs }),
      hive,
    })
  }
  const reports = () =>
    new MetricUseReports({
      recorder,
      workerReads: (names) => storage.holders.requestAll(operations.queriedMetrics, names),
      queryable: shardsQueryable(storage),
      clock: world.clock,
      lookbackMs: 5 * minuteMs,
      language,
      ruleGroups: () => [{ rules }],
      endpoints: () => endpoints,
      retentionMs: () => 15 * dayMs,
      retentionRules: () => rulesOf(retention).rules,
      dashboards: async (names) => names.map((name) => (shown.includes(name) ? ['Board'] : [])),
      sizes: async () => new Map(metrics.map((text) => [text.split('/').at(-1), { series: 1, bytes: 100 }])),
    })
  const selection = (text) => ({ matchers: [language.selector(text)], startMs, endMs: startMs + dayMs, limit: 0 })
  const read = async (operation, request) => {
    await world.run(storage.holders.requestAll(operation, request))
    await self.pass(minuteMs)
  }

  const self = {
    disk,
    warnings,
    rows: () => world.run(recorder.rows()),
    async add(names) {
      const labelsOf = (text) =>
        labelsFromObject({ __name__: text.split('/').at(-1), job: text.split('/').at(-2) ?? 'a' })
      const handles = Uint32Array.from(names, (text) => storage.appender.open(labelsOf(text)))
      const batch = { length: names.length, handles, values: new Float64Array(names.length), times: null }
      await world.run(storage.appender.append({ ...batch, timeMs: world.clock.nowMs() }))
      await world.run(recorder.maintain())
    },
    /** One collection after this time, in which the wall clock advances by a second. */
    async pass(ms) {
      await world.clock.advance(1_000)
      passedMs += ms
      await world.run(recorder.maintain())
    },
    /** Adds observed time to the stored record, which is quicker than collecting every minute. */
    async observe(days) {
      await self.restart(() => {
        const { metrics: rows } = JSON.parse(Buffer.from(disk.read(file)).toString())
        const table = new UseTable()
        table.merge(rows)
        table.advance(days * dayMs)
        writeState(disk, file, {}, { metrics: table.rows() })
      })
    },
    async restart(meanwhile: () => unknown = () => {}) {
      await world.run(recorder.close())
      await self.kill(meanwhile)
    },
    async kill(meanwhile: () => unknown = () => {}) {
      await world.run(storage.close())
      await meanwhile()
      await open()
    },
    query(text) {
      const options = { startMs, endMs: startMs, stepMs: 0, lookbackMs: 1, features: stableFeatures }
      const leaves = plan(parsed(text, stableFeatures), options).leaves.map(({ leaf }) => leaf)
      return read(operations.runLeaves, { leaves, request: { samplesMax: 1e6, timeoutMs: 1000 } })
    },
    federate: (text) => read(operations.latest, selection(text)),
    federateAll: (texts) =>
      read(operations.latest, { ...selection('a'), matchers: texts.map((text) => language.selector(text)) }),
    readRemotely: (text, options = {}) =>
      read(operations.samples, { ...selection(text), matchers: language.selector(text), samplesMax: 9, ...options }),
    readExemplars: (text) => read(operations.exemplars, selection(text)),
    listValues: (text) => read(operations.labelValues, { ...selection(text), name: 'job' }),
    wait: (ms) => world.clock.advance(ms),
    report: () => world.run(reports().unused(new Cancel())),
    unused: async () => (await self.report()).data.metrics.map(({ name }) => name).sort(),
    use: async (name) => (await world.run(reports().use([name], new Cancel()))).data.metrics[0],
  }
  disk.makeDirectory('/use/promhive')
  await open()
  await self.add(metrics)
  return self
}

describe('unused metrics', () => {
  it.each([1, 2])('every kind of read counts, also after a restart, with %i workers', async (workers) => {
    const used = ['queried', 'by_pattern', 'b/federated', 'read_remotely', 'listed', 'in_rule', 'on_board']
    const rules = [
      { kind: 'alert', name: 'Slow', expr: 'rate({__name__=~"in_r.*"}[5m]) > 1', labels: [], annotations: [] },
      { kind: 'record', name: 'all:count', expr: 'count({__name__=~".+"})' },
    ]
    const one = await server([...used, 'idle', 'all:count'], { workers, rules, shown: ['on_board'] })
    await one.query('count({job="a"}) + count({__name__=~".+"})')
    await one.query('sum(queried) + sum({__name__=~"by_.*", job="a"})')
    await one.federate('{job="b"}')
    await one.readRemotely('read_remotely')
    await one.listValues('listed')

    await one.observe(7)
    expect((await one.report()).data.metrics).toMatchObject([
      { name: 'all:count', isRecorded: true, bytes: 100 },
      { name: 'idle', isRecorded: false, bytes: 100 },
    ])
    expect(await one.use('in_rule')).toMatchObject({ rules: ['Slow'], queriedMs: null, isUnused: false })
    expect(await one.use('all:count')).toMatchObject({ isGenerated: true, isUnused: true })
    expect((await one.use('queried')).queriedMs).toBeGreaterThanOrEqual(startMs)
  })

  it('counts exemplars, templates of alerts and classic names of histograms, but no internal read', async () => {
    const annotations = ['host', '{{ printf "host_info{a=%q}" $labels.a | query }}', 'text', '{{ $value }} are idle']
    const rules = [{ kind: 'alert', name: 'Down', expr: 'up == 0', labels: [], annotations }]
    const one = await server(['traced', 'host_info', 'native', 'idle'], { rules })
    await one.readExemplars('traced')
    await one.query('histogram_quantile(0.5, native_bucket)')
    await one.readRemotely('{__name__=~".+"}', { isInternal: true })
    await one.observe(7)
    expect(await one.unused()).toEqual(['idle'])
    expect((await one.use('host_info')).rules).toEqual(['Down'])
  })

  it('needs a week for each metric, in which neither a freeze nor a downtime counts', async () => {
    const one = await server(['old'])
    await one.observe(6.99)
    await one.pass(dayMs)
    await one.restart(() => one.wait(30 * minuteMs))
    expect((await one.report()).data).toMatchObject({ metrics: [], observedMs: 6.99 * dayMs + 5 * minuteMs })

    await one.add(['new'])
    await one.pass(5 * minuteMs)
    await one.pass(5 * minuteMs)
    expect(await one.unused()).toEqual(['old'])
  })

  it('keeps a first read over a crash, and counts it for 100 days', async () => {
    const one = await server(['report'])
    await one.query('report')
    await one.kill()
    await one.observe(99)
    expect(await one.unused()).toEqual([])
    await one.observe(1)
    expect(await one.unused()).toEqual(['report'])
  })

  it('treats a histogram or summary as one metric, and never lists health', async () => {
    const parts = (name) => ['bucket', 'sum', 'count'].map((suffix) => `${name}_${suffix}`)
    const health = ['up', 'scrape_samples_scraped', 'alertmanager_notifications_failed_total', 'mysql_up']
    const exporters = ['node_scrape_collector_success', 'node_textfile_scrape_error', 'probe_success']
    const summary = ['pause', 'pause_sum', 'pause_count']
    const one = await server([...parts('used'), ...parts('idle'), ...summary, 'cpu_count', ...health, ...exporters])
    await one.query('used_bucket')
    await one.observe(7)
    expect((await one.report()).data.metrics).toMatchObject([
      { name: 'idle', names: ['idle_bucket', 'idle_count', 'idle_sum'], bytes: 300 },
      { name: 'pause', names: ['pause', 'pause_count', 'pause_sum'], bytes: 300 },
      { name: 'cpu_count', names: ['cpu_count'], bytes: 100 },
    ])
  })

  it('does not list what a retention rule keeps longer, by its name or by its labels', async () => {
    const retention = { short: '3d', '{__name__=~"slo:.*"}': '2y', '{job="billing"}': '1y', '': '30d' }
    const one = await server(['short', 'slo:yearly', 'billing/invoices', 'idle'], { retention })
    await one.observe(7)
    expect(await one.unused()).toEqual(['idle', 'short'])
  })

  it('does not list what a loaded rule selects by labels', async () => {
    const rules = [{ kind: 'alert', name: 'Failed', expr: '{job="nightly"} == 1', labels: [], annotations: [] }]
    const one = await server(['nightly/backup_failed', 'idle'], { rules })
    await one.observe(7)
    expect([await one.unused(), (await one.use('backup_failed')).rules]).toEqual([['idle'], ['Failed']])
  })

  it('names the endpoints of remote write that may get a metric', async () => {
    const rule = (action, label, regex) => ({ ...defaultRelabelRule, action, sourceLabels: [label], regex })
    const renaming = { ...rule('replace', '__name__', 'b'), targetLabel: '__name__', replacement: 'a' }
    const endpoints = [
      { name: '', url: 'http://user:secret@127.0.0.1:1/all', writeRelabelRules: [] },
      { name: 'by-name', writeRelabelRules: [rule('keep', '__name__', 'a')] },
      { name: 'by-job', writeRelabelRules: [rule('keep', 'job', 'a')] },
      { name: 'renamed', writeRelabelRules: [renaming, rule('keep', '__name__', 'a')] },
    ]
    const one = await server(['a', 'b'], { endpoints })
    const [url, ...names] = (await one.use('b')).sentTo
    expect(url).toMatch(/^(?!.*secret).*127.0.0.1:1\/all$/)
    expect(names).toEqual(['by-job', 'renamed'])
    expect((await one.use('a')).sentTo).toContain('by-name')
  })

  it('says when no samples arrive any more, and does not count that check as a use', async () => {
    const one = await server(['dropped'])
    expect((await one.use('dropped')).isArriving).toBe(true)
    await one.wait(6 * minuteMs)
    expect(await one.use('dropped')).toMatchObject({ isArriving: false, queriedMs: null })
  })

  it('knows the last query of a metric that has never been in the head', async () => {
    const one = await server(['other'])
    expect((await one.use('backfilled')).queriedMs).toBeNull()
    await one.query('backfilled')
    expect((await one.use('backfilled')).queriedMs).toBeGreaterThanOrEqual(startMs)
  })

  it('starts over after a damaged file, and after more reads than a worker remembers', async () => {
    const one = await server(['idle'])
    await one.observe(7)
    const selectors = (count) => Array.from({ length: count }, (_, i) => `{__name__=~"x${i}.*"}`)
    await one.federateAll(selectors(1_000))
    expect(await one.unused()).toEqual(['idle'])
    await one.federateAll(selectors(2_001))
    expect(await one.unused()).toEqual([])

    await one.observe(7)
    expect(await one.unused()).toEqual(['idle'])
    await one.restart(() => one.disk.write(file, Buffer.from('{')))
    expect([await one.unused(), one.warnings]).toEqual([[], [expect.stringContaining('damaged')]])
  })

  it('in a hive, knows the reads on other nodes, also on one that has gone', async () => {
    const first = await server(['here', 'there', 'idle'])
    await first.query('there')
    await first.observe(7)
    const state = { isAlive: true }
    const hive = {
      rows: async (onMissing) => (state.isAlive ? state.rows : (onMissing('a'), [])),
    }
    state.rows = await first.rows()
    const joined = await server(['here', 'there', 'idle'], { hive })
    await joined.query('here')
    await joined.pass(minuteMs)
    state.isAlive = false
    await joined.restart()
    expect(await joined.report()).toMatchObject({
      data: { metrics: [{ name: 'idle' }] },
      warnings: [expect.stringMatching('the node a has not responded')],
    })
  })
})
