// A whole pool under a virtual clock: slots, staleness, reloads, limits, leaving and returning targets.
import { describe, expect, it, vi } from 'vitest'
import { targetItem } from '../../../../cluster/placement/work-item.ts'
import { ScrapeManager } from '../../../../actors/scrape-pool/manager.ts'
import { targetsPerStep } from '../../../../actors/scrape-pool/pool.ts'
import { Pauses } from '../../../../actors/runtime/pauses.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { silentLogger, type Logger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import type { TargetGroup } from '../../../../src/core/model/target-group.ts'
import type { HttpResponse, HttpRequest } from '../../../../src/core/ports/http.ts'
import { type ScrapeOptions } from '../../../../src/ingest/scrape/options.ts'
import { TargetScrape } from '../../../../src/ingest/scrape/target-scrape.ts'
import { defaultScrapeFeatures, defaultScrapeOptions, relabelRule } from '../../../support/default-options.ts'
import { appended, MemoryAppender } from '../../../support/memory-appender.ts'
import { testRuntime } from '../../../support/runtime.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const intervalMs = 10_000

class Rig {
  readonly clock = new VirtualClock(1_000_000_000)
  readonly appender = new MemoryAppender()
  readonly registry = new MetricsRegistry()
  readonly requests: HttpRequest[] = []
  readonly failures: Readonly<Record<string, unknown>>[] = []
  page: (url: string) => Partial<HttpResponse> & { text?: string; fails?: PromhiveError; takesMs?: number } = () => ({
    text: 'a 1\n',
  })
  readonly actorFailures: string[] = []
  readonly warnings: unknown[][] = []
  /** The only target of this node, if it shares them with others. */
  own: string | null = null
  shared: () => void = () => {}
  missedFromMs = Infinity
  /** How often the owner of a target was looked up. */
  decisions = 0
  readonly manager = new ScrapeManager({
    share: {
      isOwn: ({ nameHash }) => (
        this.decisions++,
        this.own === null || nameHash === targetItem('j', { url: this.own, labels: [], key: '' }).nameHash
      ),
      missedFromMs: () => this.missedFromMs,
      onChange: (handler) => ((this.shared = handler), () => {}),
    },
    pauses: new Pauses({ disk: new MemoryDisk(), clock: this.clock, dataDirectory: '/data', logger: silentLogger }),
    runtime: testRuntime(this.clock, this.registry, this.actorFailures),
    appender: this.appender,
    clock: this.clock,
    logger: this.#logger(),
    metrics: this.registry,
    features: defaultScrapeFeatures,
    offsetSeed: 0n,
    hashSeed: 1,
    userAgent: 'Prometheus/3.14.0',
    discoveryReloadIntervalMs: 5_000,
    openFailureLog: () => ({ write: (record) => void this.failures.push(record), close: () => {} }),
    http: {
      client: () => ({
        request: async (request) => {
          this.requests.push(request)
          const { text = '', fails, takesMs = 0, ...answer } = this.page(request.url)
          if (takesMs > 0) await this.clock.sleep(takesMs)
          if (fails !== undefined) throw fails
          const body = new TextEncoder().encode(text)
          return {
            status: 200,
            headers: { 'content-type': 'text/plain; version=0.0.4' },
            body,
            wireBytes: body.length,
            ...answer,
          }
        },
        close: async () => {},
      }),
    },
  })
  job(parts: Partial<ScrapeOptions> = {}): ScrapeOptions {
    return { ...defaultScrapeOptions, jobName: 'j', intervalMs, timeoutMs: 5_000, ...parts }
  }
  /** Appended since the last call: `name value` by time, report series only where asked. */
  since = 0
  appends(reports = false): string[] {
    const out: string[] = []
    for (const batch of this.appender.batches.slice(this.since)) {
      for (const { series, value } of batch) {
        if (!reports && /^(up|scrape_\w+)\{/.test(series)) continue
        out.push(`${series.replace(/instance="[^"]*", job="j"(, )?/, '').replace('{}', '')} ${value}`)
      }
    }
    this.since = this.appender.batches.length
    return out
  }
  #logger(bound: Readonly<Record<string, unknown>> = {}): Logger {
    const warn: Logger['warn'] = (fields, message) => void this.warnings.push([message, { ...bound, ...fields }])
    return { ...silentLogger, warn, child: (fields) => this.#logger({ ...bound, ...fields }) }
  }
  async metric(name: string): Promise<number> {
    const family = (await this.registry.gather()).find((each) => each.name === name)
    return family?.samples.reduce((sum, sample) => sum + sample.value, 0) ?? NaN
  }
}

function group(...addresses: string[]): TargetGroup {
  return { source: 's', targets: addresses.map((address) => ['__address__', address]), labels: [] }
}

it('scrapes at its slot, with the headers of a scrape', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(3 * intervalMs)
  expect(rig.requests).toHaveLength(3)
  const { headers, url, timeoutMs, method } = rig.requests[0]!
  expect({ url, timeoutMs, method }).toEqual({ url: 'http://h:1/metrics', timeoutMs: 5000, method: 'GET' })
  expect(headers).toEqual({
    accept:
      'application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.7,application/openmetrics-text;version=0.0.1;q=0.6,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.5,text/plain;version=0.0.4;q=0.4,*/*;q=0.3',
    'accept-encoding': 'gzip',
    'user-agent': 'Prometheus/3.14.0',
    'x-prometheus-scrape-timeout-seconds': '5',
  })
  const times = rig.appender.batches.map((batch) => batch[0]!.timeMs)
  expect(new Set(times.map((time) => time % intervalMs)).size).toBe(1)
  expect(times[1]! - times[0]!).toBe(intervalMs)
  expect(rig.appends(true).slice(0, 6)).toEqual([
    'a 1',
    'up 1',
    'scrape_duration_seconds 0',
    'scrape_samples_scraped 1',
    'scrape_samples_post_metric_relabeling 1',
    'scrape_series_added 1',
  ])
  expect(rig.manager.activeTargets()).toMatchObject([
    {
      scrapePool: 'j',
      scrapeUrl: 'http://h:1/metrics',
      health: 'up',
      lastError: '',
      scrapeInterval: '10s',
      scrapeTimeout: '5s',
      labels: ['instance', 'h:1', 'job', 'j'],
    },
  ])
})

it('ends the series of a paused target, and goes on by itself', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1', 'h:2')])
  await rig.clock.advance(2 * intervalMs)
  rig.appends()
  rig.requests.length = 0
  const orderedMs = rig.clock.nowMs()
  const order = { kind: 'target', of: 'j', one: 'http://h:1/metrics', untilMs: orderedMs + 3.5 * intervalMs, orderedMs }
  expect(rig.manager.pause(order)).toMatchObject([{ scrapeUrl: 'http://h:1/metrics', pausedUntilMs: order.untilMs }])
  await rig.clock.advance(3 * intervalMs)
  expect(rig.requests.map(({ url }) => url)).toEqual(Array(3).fill('http://h:2/metrics'))
  expect(rig.appends().toSorted()).toEqual(['a 1', 'a 1', 'a 1', 'a stale'])
  expect(rig.manager.activeTargets().map(({ health }) => health)).toEqual(['unknown', 'up'])
  await rig.clock.advance(2 * intervalMs)
  expect(rig.requests.filter(({ url }) => url === 'http://h:1/metrics').length).toBeGreaterThan(0)
  expect(rig.manager.activeTargets().map(({ health, pausedUntilMs }) => [health, pausedUntilMs])).toEqual(
    Array(2).fill(['up', undefined]),
  )
})

it('aligned samples keep the slot though the timer is late or the scrape slow', async () => {
  const rig = new Rig()
  rig.page = () => ({ text: 'a 1\n', takesMs: 4_000 })
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(4 * intervalMs)
  const times = rig.appender.batches.map((batch) => batch[0]!.timeMs)
  expect(times.slice(1).map((time, i) => time - times[i]!)).toEqual(times.slice(1).map(() => intervalMs))
  expect(rig.appender.batches[0]!.find(({ series }) => series.startsWith('scrape_duration'))?.value).toBe(4)
})

describe('failures end all series and say why', () => {
  const rows: [string, ReturnType<Rig['page']>, string, number][] = [
    ['status', { status: 404, text: 'x' }, 'server returned HTTP status 404 Not Found', 0],
    [
      'refused',
      { fails: new PromhiveError('UNAVAILABLE', 'connect ECONNREFUSED') },
      'Get "http://h:1/metrics": connect ECONNREFUSED',
      0,
    ],
    [
      'timeout',
      { fails: new PromhiveError('QUERY_TIMEOUT', 'x') },
      'Get "http://h:1/metrics": context deadline exceeded',
      0,
    ],
    ['too large', { fails: new PromhiveError('TOO_LARGE', 'x') }, 'body size limit exceeded', -1],
    ['broken', { text: 'a 1\nb\n' }, 'expected value after metric while parsing: "b\\n" (line 2, offset 5)', 6],
    [
      'no type',
      { text: 'a 1\n', headers: {} },
      'non-compliant scrape target sending blank Content-Type and no fallback_scrape_protocol specified for target',
      4,
    ],
  ]
  it.each(rows)('%s', async (_, answer, error, bodyBytes) => {
    const rig = new Rig()
    await rig.manager.applyConfig([rig.job({ extraScrapeMetrics: true, scrapeFailureLogFile: '/log' })])
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(intervalMs)
    rig.appends()
    rig.page = () => answer
    await rig.clock.advance(intervalMs)
    const appends = rig.appends(true)
    expect(appends[0]).toBe('a stale')
    expect(appends).toContain('up 0')
    expect(appends).toContain(`scrape_body_size_bytes ${bodyBytes}`)
    expect(rig.manager.activeTargets()[0]).toMatchObject({ health: 'down', lastError: error })
    // failed fetches are logged, unreadable bodies are not
    expect(rig.failures).toHaveLength(bodyBytes > 0 ? 0 : 1)
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual([]) // once is enough
    rig.page = () => ({ text: 'a 2\n' })
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual(['a 2'])
  })
})

it('targets leave with markers after two intervals, or return without', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1', 'h:2')])
  await rig.clock.advance(intervalMs)
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(5_000)
  rig.appends()
  expect(rig.manager.activeTargets()).toHaveLength(1)
  await rig.clock.advance(3 * intervalMs)
  const appends = rig.appends(true)
  expect(appends.filter((text) => text === 'a stale')).toHaveLength(1)
  expect(appends.filter((text) => text === 'up stale')).toHaveLength(1)
  expect(rig.appender.open_.size).toBe(6)

  rig.manager.updateTargets('j', [])
  await rig.clock.advance(6_000)
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(intervalMs)
  expect(rig.appender.opened).toBe(12)
  expect(rig.appends().every((text) => text === 'a 1')).toBe(true)
  await rig.clock.advance(3 * intervalMs)
  expect(rig.appends().every((text) => text === 'a 1')).toBe(true)
})

describe('reload', () => {
  it('changes nothing for a job that stays', async () => {
    const rig = new Rig()
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(intervalMs)
    await rig.manager.applyConfig([rig.job()])
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual(['a 1', 'a 1'])
    expect(await rig.metric('prometheus_target_scrape_pool_reloads_total')).toBe(0)
  })
  it('keeps slots and series through a change that leaves labels alone', async () => {
    const rig = new Rig()
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(intervalMs)
    await rig.manager.applyConfig([rig.job({ bodySizeLimit: 1000, enableCompression: false })])
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual(['a 1', 'a 1'])
    expect(rig.appender.opened).toBe(6)
    expect(rig.requests[1]).toMatchObject({ bodyBytesMax: 1000, compression: false })
    expect(await rig.metric('prometheus_target_scrape_pool_reloads_total')).toBe(1)
  })
  it('ends the series that new metric relabelling drops', async () => {
    const rig = new Rig()
    rig.page = () => ({ text: 'a 1\nb 2\n' })
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(intervalMs)
    rig.appends()
    await rig.manager.applyConfig([
      rig.job({ metricRelabelRules: [relabelRule({ sourceLabels: ['__name__'], regex: 'a', action: 'drop' })] }),
    ])
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual(['b 2', 'a stale'])
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual(['b 2'])
    expect(rig.appender.open_.size).toBe(6)
  })
  it('removes the metrics of a removed job, but not those of a later job with its name', async () => {
    const rig = new Rig()
    const targets = () => rig.metric('prometheus_target_scrape_pool_targets')
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(intervalMs)
    await rig.manager.applyConfig([])
    expect.soft(await targets()).not.toBe(1)
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1', 'h:2')])
    await rig.clock.advance(4 * intervalMs)
    await rig.manager.applyConfig([rig.job()])
    expect(await targets()).toBe(2)
  })
  it('a job that is gone ends its series and is forgotten', async () => {
    const rig = new Rig()
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(intervalMs)
    await rig.manager.applyConfig([])
    expect(rig.manager.scrapePools()).toEqual([])
    await rig.clock.advance(3 * intervalMs)
    expect(rig.appends().at(-1)).toBe('a stale')
    expect(rig.appender.open_.size).toBe(0)
  })
})

it('target_limit fails all targets, and lets go when there are fewer', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job({ targetLimit: 1 })])
  rig.manager.updateTargets('j', [group('h:1', 'h:2')])
  await rig.clock.advance(intervalMs)
  expect(rig.requests).toHaveLength(0)
  expect(rig.manager.activeTargets()[0]).toMatchObject({
    lastError: 'target_limit exceeded (number of targets: 2, limit: 1)',
    health: 'down',
  })
  expect(await rig.metric('prometheus_target_scrape_pool_exceeded_target_limit_total')).toBe(1)
  rig.manager.updateTargets('j', [group('h:2')])
  await rig.clock.advance(2 * intervalMs)
  expect(rig.manager.activeTargets()).toMatchObject([{ lastError: '', health: 'up' }])
})

it('target_limit counts a target once that discovery reports twice, also in a hive', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job({ targetLimit: 2 })])
  rig.manager.updateTargets('j', [group('h:1', 'h:1', 'h:2'), group('h:2')])
  await rig.clock.advance(intervalMs)
  expect(rig.manager.activeTargets().map(({ lastError }) => lastError)).toEqual(['', ''])
})

it('drops, keeps and counts dropped targets; reports wrong ones', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([
    rig.job({
      keepDroppedTargets: 1,
      relabelRules: [relabelRule({ sourceLabels: ['__address__'], regex: 'drop.*', action: 'drop' })],
    }),
  ])
  rig.manager.updateTargets('j', [group('drop:1', 'drop:2', 'h:1', 'h:1', 'bad/address')])
  expect(rig.manager.droppedCounts()).toEqual({ j: 2 })
  expect(rig.manager.droppedTargets()).toHaveLength(1)
  expect(rig.manager.activeTargets()).toHaveLength(1)
  expect(await rig.metric('prometheus_target_sync_failed_total')).toBe(1)
  expect(rig.manager.relabelSteps('j', ['__address__', 'drop:1'])).toMatchObject([{ keep: false }])
  expect(() => rig.manager.relabelSteps('x', [])).toThrow('unable to find a scrape config')
})

it('counts what the storage refuses, and survives an append that fails', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  rig.page = () => ({ text: 'a 1\na 2\n' })
  rig.appender.answer = () => ({
    ...appended,
    outOfOrder: 2,
    duplicate: 3,
    outOfBounds: 4,
    tooOld: 1,
    exemplarsOutOfOrder: 5,
  })
  await rig.clock.advance(intervalMs)
  expect(await rig.metric('prometheus_target_scrapes_sample_out_of_order_total')).toBe(3)
  expect(await rig.metric('prometheus_target_scrapes_sample_duplicate_timestamp_total')).toBe(4)
  expect(await rig.metric('prometheus_target_scrapes_sample_out_of_bounds_total')).toBe(4)
  expect(await rig.metric('prometheus_target_scrapes_exemplar_out_of_order_total')).toBe(5)
  rig.appender.answer = () => new PromhiveError('STORAGE_FULL', 'no space')
  await rig.clock.advance(intervalMs)
  rig.appender.answer = () => appended
  await rig.clock.advance(intervalMs)
  expect(rig.appends()).toEqual(['a 1', 'a 1', 'a 1'])
})

it('counts samples too far in the future and says so in the log, as Prometheus', async () => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  rig.page = () => ({
    text: `a 1 ${rig.clock.nowMs() + 600_000}\nb 2 ${rig.clock.nowMs() + 600_001}\nc 3 9223372036854775807\n`,
  })
  await rig.clock.advance(intervalMs)
  expect(rig.appends()).toEqual(['a 1'])
  expect(await rig.metric('prometheus_target_scrapes_sample_out_of_bounds_total')).toBe(2)
  expect(rig.warnings).toEqual([
    [
      'Error on ingesting samples that are too old or are too far into the future',
      { component: 'scrape manager', scrape_pool: 'j', target: 'http://h:1/metrics', num_dropped: 2 },
    ],
  ])
})

it('a stopped manager writes nothing more', async () => {
  const rig = new Rig()
  rig.page = () => ({ text: 'a 1\n', takesMs: 3_000 })
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(intervalMs + 1)
  const before = rig.appender.batches.length
  await rig.manager.stop()
  await rig.clock.advance(5 * intervalMs)
  expect(rig.appender.batches.length).toBe(before)
  expect(rig.appender.open_.size).toBe(0)
  expect(rig.registry.families().filter(({ samples }) => samples.some(({ labels }) => labels.includes('j')))).toEqual(
    [],
  )
})

it('metadata, by target', async () => {
  const rig = new Rig()
  rig.page = () => ({ text: '# HELP a Some\\nhelp\n# TYPE a gauge\na 1\n# TYPE b counter\nb 1\n' })
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(intervalMs)
  expect(await rig.manager.metadata('a')).toEqual([
    {
      target: ['instance', 'h:1', 'job', 'j'],
      entries: [{ metric: 'a', type: 'gauge', help: 'Some\nhelp', unit: '' }],
    },
  ])
  expect((await rig.manager.metadata())[0]!.entries).toHaveLength(2)
  expect(await rig.metric('prometheus_target_metadata_cache_entries')).toBe(2)
})

it('targets with the same metadata share it, until one of them changes', async () => {
  const rig = new Rig()
  let helpOfFirst = 'Same'
  rig.page = (url) => ({ text: `# HELP a ${url.includes('h:1') ? helpOfFirst : 'Same'}\na 1\n` })
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1'), group('h:2')])
  await rig.clock.advance(intervalMs)
  const [first, second] = await rig.manager.metadata()
  expect(first.entries).toBe(second.entries)

  helpOfFirst = 'Else'
  await rig.clock.advance(intervalMs)
  expect((await rig.manager.metadata()).map(({ entries }) => entries[0].help).sort()).toEqual(['Else', 'Same'])
})

it('targets that other nodes scrape are handed over and taken over without an end of their series', async () => {
  const rig = new Rig()
  rig.own = 'http://h:1/metrics'
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1', 'h:2')])
  await rig.clock.advance(2 * intervalMs)
  expect(rig.requests.map(({ url }) => url)).toEqual(['http://h:1/metrics', 'http://h:1/metrics'])
  expect(rig.manager.workItems()).toHaveLength(2)
  rig.own = 'http://h:2/metrics'
  rig.shared()
  await rig.clock.advance(2 * intervalMs)
  expect(rig.requests.slice(2).map(({ url }) => new URL(url).host)).toEqual(['h:2', 'h:1', 'h:2'])
  await rig.clock.advance(5 * intervalMs)
  expect(rig.appends(true).filter((line) => line.endsWith('stale'))).toEqual([])
  expect(rig.manager.activeTargets()).toHaveLength(1)
})

describe('a target that was handed over, before its new owner has scraped it,', () => {
  async function handedOver(status = 200): Promise<Rig> {
    const rig = new Rig()
    rig.page = () => ({ text: 'a 1\n', status })
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', [group('h:1')])
    while (rig.requests.length < 2) await rig.clock.advance(500)
    rig.own = ''
    rig.shared()
    await rig.clock.advance(500)
    rig.appends()
    return rig
  }
  const relabelRules = [relabelRule({ targetLabel: 'team', replacement: 'x' })]

  it.each([
    ['discovery removes it', 200, (rig) => rig.manager.updateTargets('j', [])],
    ['it is down, and discovery removes it', 500, (rig) => rig.manager.updateTargets('j', [])],
    ['it gets other labels', 200, (rig) => rig.manager.applyConfig([rig.job({ relabelRules })])],
    ['its job is removed', 200, (rig) => rig.manager.applyConfig([])],
  ])('ends if %s', async (_, status, change) => {
    const rig = await handedOver(status)
    change(rig)
    await rig.clock.advance(4 * intervalMs)
    expect(rig.appends(true)).toEqual(expect.arrayContaining(status === 200 ? ['up stale', 'a stale'] : ['up stale']))
  })

  it('does not end if only its options change', async () => {
    const rig = await handedOver()
    await rig.manager.applyConfig([rig.job({ intervalMs: 6 * intervalMs })])
    await rig.clock.advance(20 * intervalMs)
    expect(rig.appends(true)).toEqual([])
  })

  it('is scraped again if it is removed and returns to this node during its last scrape', async () => {
    const rig = await handedOver()
    rig.page = () => ({ text: 'a 1\n', takesMs: 3_000 })
    while (rig.requests.length < 3) await rig.clock.advance(500)
    rig.manager.updateTargets('j', [])
    await rig.clock.advance(500)
    rig.own = null
    rig.manager.updateTargets('j', [group('h:1')])
    await rig.clock.advance(3 * intervalMs)
    expect(rig.appends().slice(-2)).toEqual(['a 1', 'a 1'])
  })
})

it.each([
  ['a reload', (rig) => rig.manager.applyConfig([rig.job({ metricsPath: '/new' })])],
  [
    'discovery',
    (rig) => rig.manager.updateTargets('j', [{ ...group('h:1', 'h:2'), labels: ['__metrics_path__', '/new'] }]),
  ],
])('makes up for a missed slot of a target that it takes over, but not of one that %s creates', async (_, change) => {
  const rig = new Rig()
  rig.own = 'http://h:1/new'
  rig.missedFromMs = 0
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1', 'h:2')])
  await rig.clock.advance(intervalMs)
  change(rig)
  // This also applies a waiting update of discovery
  rig.shared()
  await rig.clock.advance(1)
  expect(rig.requests).toEqual([])
  rig.own = null
  rig.shared()
  await rig.clock.advance(1)
  expect(rig.requests.map(({ url }) => url)).toEqual(['http://h:2/new'])
})

it('makes up for a missed slot of a target whose group changes as it is taken over', async () => {
  const rig = new Rig()
  rig.own = ''
  rig.missedFromMs = 0
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(intervalMs)
  rig.manager.updateTargets('j', [group('h:1', 'h:2')])
  rig.own = null
  rig.shared()
  await rig.clock.advance(1)
  expect(rig.requests.map(({ url }) => url)).toEqual(['http://h:1/metrics'])
})

it('scrapes no past slot for a target that follows an empty list', async () => {
  const rig = new Rig()
  rig.missedFromMs = 0
  await rig.manager.applyConfig([rig.job()])
  for (const groups of [[group('h:1')], [], [group('h:2')]]) {
    rig.manager.updateTargets('j', groups)
    rig.shared()
    await rig.clock.advance(1)
  }
  expect(rig.requests.map(({ url }) => url)).toEqual(['http://h:1/metrics'])
})

it('looks up owners only for changed groups, until the work is assigned anew', async () => {
  const rig = new Rig()
  rig.own = 'http://h:1/metrics'
  await rig.manager.applyConfig([rig.job()])
  const unchanged = group('h:1', 'h:2', 'h:3')
  rig.manager.updateTargets('j', [unchanged])
  rig.manager.updateTargets('j', [unchanged, group('h:4')])
  await rig.clock.advance(intervalMs)
  expect(rig.decisions).toBe(4)
  rig.shared()
  await rig.clock.advance(intervalMs)
  expect(rig.decisions).toBe(8)
  expect(rig.manager.activeTargets().map(({ scrapeUrl }) => scrapeUrl)).toEqual([rig.own])
})

describe('many new targets', () => {
  const pods = (count: number): TargetGroup[] => Array.from({ length: count }, (_, i) => group(`pod-${i}:1`))
  const started = (rig: Rig): number => rig.manager.activeTargets().length
  function rigWith(groups: readonly TargetGroup[], parts: Partial<ScrapeOptions> = {}): Rig {
    const rig = new Rig()
    void rig.manager.applyConfig([rig.job({ intervalMs: 86_400_000, ...parts })])
    rig.manager.updateTargets('j', groups)
    return rig
  }

  it('start at once if they fit into a step', () => {
    expect(started(rigWith(pods(targetsPerStep)))).toBe(targetsPerStep)
  })

  it('otherwise start in steps, each once and under the limit for all', async () => {
    const rig = rigWith([...pods(targetsPerStep + 1), group('pod-0:1', `pod-${targetsPerStep}:1`)], {
      targetLimit: targetsPerStep,
    })
    expect(started(rig)).toBe(0)
    await rig.clock.advance(1)
    expect(started(rig)).toBe(targetsPerStep)
    await rig.clock.advance(1)
    expect(await rig.metric('prometheus_target_scrape_pool_targets')).toBe(targetsPerStep + 1)
    const scraping = rig.manager.scrapeNow({ scrapePool: 'j', scrapeUrl: `http://pod-${targetsPerStep}:1/metrics` })
    await rig.clock.advance(100)
    expect((await scraping).map(({ lastError }) => lastError)).toEqual([
      expect.stringContaining('target_limit exceeded'),
    ])
  })

  it.each([0, 1])('do not start if another node has taken them over after %d steps', async (steps) => {
    const rig = rigWith(pods(targetsPerStep + 1))
    if (steps > 0) await rig.clock.advance(steps)
    rig.own = 'http://pod-7:1/metrics'
    rig.shared()
    await rig.clock.advance(10)
    expect(rig.manager.activeTargets().map(({ scrapeUrl }) => scrapeUrl)).toEqual([rig.own])
  })

  it('do not start if their job is removed meanwhile', async () => {
    const rig = rigWith(pods(targetsPerStep + 1), { intervalMs })
    await rig.manager.applyConfig([])
    await rig.clock.advance(2 * intervalMs)
    expect([rig.requests, rig.actorFailures]).toEqual([[], []])
  })

  it('do not interrupt scrapes while a new configuration relabels them', async () => {
    const rig = new Rig()
    rig.own = 'http://pod-7:1/metrics'
    await rig.manager.applyConfig([rig.job()])
    rig.manager.updateTargets('j', pods(targetsPerStep + 1))
    await rig.clock.advance(2 * intervalMs)
    await rig.manager.applyConfig([rig.job({ keepDroppedTargets: 5 })])
    expect(started(rig)).toBe(1)
    await rig.clock.advance(intervalMs)
    expect(rig.appends()).toEqual(['a 1', 'a 1', 'a 1'])
  })
})

it.each([
  { name: 'a longer interval', change: { intervalMs: 60_000 }, scrapes: 2 },
  { name: 'a shorter interval', change: { intervalMs: 5_000 }, scrapes: 24 },
  { name: 'a timeout', change: { timeoutMs: 1_000 }, scrapes: 12 },
  { name: 'classic histograms', change: { alwaysScrapeClassicHistograms: true }, scrapes: 12 },
])('a target keeps its series when a reload sets $name', async ({ change, scrapes }) => {
  const rig = new Rig()
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(2 * intervalMs)
  rig.appends()
  await rig.manager.applyConfig([rig.job(change)])
  await rig.clock.advance(120_000)
  expect(rig.appends()).toEqual(Array(scrapes).fill('a 1'))
  rig.manager.updateTargets('j', [])
  await rig.clock.advance(180_000)
  expect(rig.appends().at(-1)).toBe('a stale')
  expect(rig.appender.open_.size).toBe(0)
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(70_000)
  expect(rig.appends()).toContain('a 1')
})

it.each([
  ['ends the series that have vanished', { text: 'a 2\nc 1\n' }, ['b stale']],
  ['ends nothing if the target is unchanged', { text: 'a 2\nb 2\n' }, []],
  ['ends nothing if its last scrape fails', { status: 500 }, []],
])('the former owner of a target %s', async (_, page, expected) => {
  const rig = new Rig()
  rig.page = () => ({ text: 'a 1\nb 1\n' })
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(2 * intervalMs)
  rig.appends()
  rig.page = () => page
  rig.own = 'http://other/metrics'
  rig.shared()
  await rig.clock.advance(5 * intervalMs)
  expect([rig.appends(true), rig.requests.length, rig.actorFailures]).toEqual([expected, 3, []])
})

it('responds to a request for a scrape if the target is stopped while it waits for a restart', async () => {
  const rig = new Rig()
  const address = { scrapePool: 'j', scrapeUrl: '' }
  await rig.manager.applyConfig([rig.job()])
  rig.manager.updateTargets('j', [group('h:1')])
  await rig.clock.advance(intervalMs)

  const scrape = vi.spyOn(TargetScrape.prototype, 'scrape').mockRejectedValueOnce(new Error('BUG: injected'))
  await rig.manager.scrapeNow(address)
  scrape.mockRestore()
  expect(rig.actorFailures).toHaveLength(1)

  const responded = vi.fn()
  void rig.manager.scrapeNow(address).then(responded)
  await Promise.all([rig.manager.stop(), rig.clock.advance(1)])
  expect(responded).toHaveBeenCalledOnce()
})

describe('many jobs', () => {
  /** Each job takes a millisecond to start, and as long to get its target. */
  function slowRig() {
    const rig = new Rig()
    rig.clock.monotonicMs = () => rig.clock.nowMs() + rig.manager.scrapePools().length + rig.decisions
    return { rig, jobs: Array.from({ length: 40 }, (_, i) => rig.job({ jobName: `j${i}` })) }
  }

  it('start and get their targets in slices', async () => {
    const { rig, jobs } = slowRig()
    const applied = rig.manager.applyConfig(jobs)
    expect(rig.manager.scrapePools()).toHaveLength(6)
    await rig.clock.advance(0)
    await applied
    for (const { jobName } of jobs) rig.manager.updateTargets(jobName, [group('h:1')])
    expect(rig.manager.activeTargets()).toHaveLength(5)
    await rig.clock.advance(0)
    expect(rig.manager.activeTargets()).toHaveLength(40)
  })

  it('do not start after a shutdown', async () => {
    const { rig, jobs } = slowRig()
    await Promise.all([rig.manager.applyConfig(jobs), rig.manager.stop(), rig.clock.advance(0)])
    await rig.manager.applyConfig(jobs)
    expect(rig.manager.scrapePools()).toEqual([])
  })
})
