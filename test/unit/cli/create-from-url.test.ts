// `tsdb create-blocks-from url` against a mock of its source. test/peers/import-url.test.ts has a real Prometheus.
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { toolIo, toolPorts } from '../../../src/cli/tool/tool-io.ts'
import { createFromUrl } from '../../../src/cli/tool/tsdb/create-from-url.ts'
import type { ImportFlags } from '../../../src/cli/tool/tsdb/import-plan.ts'
import { labelsFromObject, printLabels } from '../../../src/core/model/labels.ts'
import { stateRetention, unlimitedRetention } from '../../../src/storage/retention/stated-retention.ts'
import { blockNames } from '../../../src/storage/tsdb/block/directory.ts'
import { MockSource, type SourceSeries } from '../../support/tsdb/mock-source.ts'
import { loggerInto } from '../../support/observed.ts'
import { temporaryDirectory } from '../../support/processes.ts'
import { samplesInBlocks, storedSamples } from '../../support/tsdb/stored-samples.ts'

const { disk } = toolPorts
const minuteMs = 60_000
const hourMs = 60 * minuteMs
const endMs = Date.UTC(2025, 5, 10)
const startMs = endMs - 6 * hourMs
/** Stands still, because windows adapt to how long they take. */
const clock = { ...toolPorts.clock, monotonicMs: () => 0 }
const realIo = toolIo()

/** Samples at both ends of the time, and at the boundaries of windows. */
function seriesOf(count: number, fromMs = startMs, stepMs = minuteMs): SourceSeries[] {
  return Array.from({ length: count }, (_, n) => ({
    metric: { __name__: n < count / 2 ? 'large' : `m${n}`, n: String(n) },
    samples: Array.from({ length: (endMs - fromMs) / stepMs + 1 }, (_, i) => [fromMs + i * stepMs, n + i / 7] as const),
  }))
}

async function setUp(series = seriesOf(6)) {
  const source = await MockSource.start(series)
  const home = temporaryDirectory()
  onTestFinished(() => home.remove())
  const data = `${home.path}/data`
  const waits: number[] = []
  const server = { url: source.url, httpConfigFile: '', headers: {} }

  /** Returns the output without reports of progress. */
  async function run(flags: Partial<ImportFlags> = {}, ports: object = {}): Promise<string> {
    const lines: string[] = []
    const print = (line: string) => void lines.push(line)
    const times = { start: String(startMs / 1000), end: String(endMs / 1000) }
    const defaults = {
      match: [],
      concurrency: 1,
      dryRun: false,
      force: false,
      quiet: false,
      maxBlockMs: 0,
      allowsIncompatibleDuration: false,
    }
    await createFromUrl(
      { server, dataDirectory: data, ...times, ...defaults, ...flags },
      { ...realIo, print, printError: print },
      { ...toolPorts, clock, sleep: async (ms) => void waits.push(ms), ...ports },
    )
    return lines.filter((line) => !/^(received|reading|writing) /.test(line)).join('\n')
  }

  async function expectEachSampleOnce(expected = source.series): Promise<void> {
    const entries = expected.map(({ metric, samples }) => [
      printLabels(labelsFromObject(metric)),
      samples.map(([ms, value]) => `${ms}=${value ?? 'stale'}`),
    ])
    expect(await storedSamples(disk, data)).toEqual(Object.fromEntries(entries))
    expect(samplesInBlocks(disk, data)).toBe(expected.flatMap(({ samples }) => samples).length)
  }
  return { source, server, home: home.path, data, waits, run, expectEachSampleOnce }
}

it('imports each sample once, newest first, with one request at a time, and adds nothing when repeated', async () => {
  const { source, data, run, expectEachSampleOnce } = await setUp()
  const output = await run()
  expect(output).toMatch(/^Reading VictoriaMetrics' export of /m)
  expect(output).toMatch(/^2025-06-09T23:28:00Z +2025-06-10T00:00:00Z +6 +192 +8 % +\d+\w+\n2025-06-09T18:00:00Z /m)
  expect(output).toMatch(/^Imported 2,166 samples into 1 block in /m)
  expect(source.runningMax).toBe(1)

  const blocks = blockNames(disk, data)
  expect(await run()).toContain('Nothing was added')
  expect(blockNames(disk, data)).toEqual(blocks)
  await expectEachSampleOnce()
})

it('remembers the default end, and imports only the rest of a longer time', async () => {
  const { run, expectEachSampleOnce, source } = await setUp()
  const at = (nowMs: number) => ({ clock: { ...clock, nowMs: () => nowMs } })
  const later = { start: String((startMs + hourMs) / 1000), end: undefined }
  await expect(run(later, at(endMs - hourMs))).rejects.toThrow('receive them first')
  await run({ ...later, force: true }, at(endMs - hourMs))
  expect(await run(later, at(endMs))).toMatch(/Nothing was added[^]*WARNING: this import ends at 2025-06-09T23:00:00Z/)
  // An end in the future must not count as imported
  expect(await run({ end: '2030-01-01T00:00:00Z' }, at(endMs - minuteMs))).toContain(
    'An earlier run has imported the time from 2025-06-09T19:00:00Z to 2025-06-09T23:00:00Z.',
  )
  await run()
  await expectEachSampleOnce(source.series)
})

it('keeps staleness markers, odd values, names and labels', async () => {
  const values = [null, Infinity, -Infinity, 0.1, -1.5e300, 5e-324, 2 ** 53 + 2, 0.30000000000000004, 123456.789]
  const texts = ['a', 'a\0', 'a\0b', 'a\x01', 'a\n"\\', '\uffff', '😀', 'ü', '","values":[1]']
  const metrics = [...texts.map((text) => ({ __name__: 'a.b c', [text]: text })), { nameless: 'x' }]
  const samples = values.map((value, i) => [startMs + i, value] as const)
  const { run, expectEachSampleOnce } = await setUp(metrics.map((metric) => ({ metric, samples })))
  await run()
  await expectEachSampleOnce()
})

it('keeps one of the samples with the same time, and counts the others', async () => {
  const [series] = seriesOf(1)
  const { run, expectEachSampleOnce } = await setUp([{ ...series, samples: series.samples.flatMap((s) => [s, s, s]) }])
  expect(await run()).toContain('Dropped 722 duplicates')
  await expectEachSampleOnce([series])
})

it('imports the series of each --match once', async () => {
  const { source, run, expectEachSampleOnce } = await setUp()
  await run({ match: ['large', '{n=~"2|3"}'] })
  await expectEachSampleOnce(source.series.slice(0, 4))
})

it('makes few blocks of two years', async () => {
  const fromMs = endMs - 730 * 24 * hourMs
  const { data, run, expectEachSampleOnce } = await setUp(seriesOf(2, fromMs, 12 * hourMs))
  await run({ start: String(fromMs / 1000) })
  expect(blockNames(disk, data).length).toBeLessThan(39)
  await expectEachSampleOnce()
})

it.each([
  ['samples', { series: Infinity, samples: 100 }, 1],
  ['series', { series: 2, samples: Infinity }, 1],
  ['series', { series: 2, samples: Infinity }, 3],
])('divides requests for a limit of %s %o, with %d at a time', async (_, limits, concurrency) => {
  const { source, data, waits, run, expectEachSampleOnce } = await setUp(seriesOf(10))
  source.limits = limits
  expect(await run({ concurrency })).toContain('dividing the request: the source responded with status 422')
  expect(waits).toEqual([])
  expect(source.runningMax).toBeLessThanOrEqual(concurrency)
  expect(blockNames(disk, data)).toHaveLength(1)
  await expectEachSampleOnce()
})

it('divides selectors for a limit that is reported within the response', async () => {
  const { source, run, expectEachSampleOnce } = await setUp(seriesOf(10))
  source.limits.series = 2
  source.refusesLate = true
  expect(await run()).not.toContain('duplicates')
  await expectEachSampleOnce()
})

const firstLine = (body: Buffer) => body.subarray(0, body.indexOf('\n') + 1)
const faults: [string, boolean, (response: ServerResponse, body: Buffer) => unknown][] = [
  ['a lost connection', false, (response, body) => response.write(firstLine(body), () => response.destroy())],
  ['a proper end after a line', false, (response, body) => response.end(firstLine(body))],
  ['a proper end within a line', false, (response, body) => response.end(body.subarray(0, -9))],
  ['an empty response', false, (response) => response.end()],
  ['an error with status 200', false, (response, body) => response.end(`${String(firstLine(body))}\ntimeout\n`)],
  ['a login page', false, (response) => response.setHeader('content-type', 'text/html').end()],
  ['status 503', false, (response) => response.writeHead(503).end('starting')],
  ['gzip without its end', true, (response, body) => response.end(body.subarray(0, -8))],
  ['gzip without any byte', true, (response) => response.end()],
  ['a changed byte', true, (response, body) => response.end(body.map((byte, i) => (i === 300 ? byte ^ 1 : byte)))],
]
it.each(faults)('reads a window again after %s', async (_, compresses, fault) => {
  const { source, waits, run, expectEachSampleOnce } = await setUp()
  let responses = 0
  source.compresses = compresses
  source.send = (response, body) => ([1, 8].includes(++responses) ? fault(response, body) : response.end(body))
  await run()
  expect(waits).toHaveLength(2)
  await expectEachSampleOnce()
})

it('completes if the source deduplicates, and still notices a response that is cut off', async () => {
  const { source, data, waits, run } = await setUp()
  source.compresses = false
  source.deduplicationMs = 7 * minuteMs
  let responses = 0
  const withoutLastLine = (body: Buffer) => body.subarray(0, body.lastIndexOf('\n', -2) + 1)
  source.send = (response, body) => response.end(++responses === 1 ? withoutLastLine(body) : body)
  await run()
  expect(waits).toHaveLength(1)

  const stored = Object.values(await storedSamples(disk, data))
  expect(stored).toHaveLength(6)
  for (const samples of stored) {
    const times = samples.map((sample) => parseInt(sample))
    const kept = source.series[0].samples.map(([ms]) => ms).filter((ms) => ms % source.deduplicationMs === 0)
    expect(times).toEqual(expect.arrayContaining([...kept, endMs]))
  }
})

it('notices a missing line that has as many samples as deduplication could add', async () => {
  const [long, short] = seriesOf(2)
  const lastSample = { ...short, samples: short.samples.slice(-1) }
  const { source, waits, run, expectEachSampleOnce } = await setUp([lastSample, long])
  source.compresses = false
  let responses = 0
  source.send = (response, body) => response.end(++responses === 1 ? firstLine(body) : body)
  await run()
  expect(waits).toHaveLength(1)
  await expectEachSampleOnce()
})

const [exact, rounded] = [3994.4707707986627, 3994.4707708]
const idleCounter = (value: number, times: number[]): SourceSeries => ({
  metric: { __name__: 'idle_total' },
  samples: times.map((ms) => [ms, value]),
})

it('gives rounded values that of the next stored sample, also through blocks that lack the series', async () => {
  const { source, server, data, run } = await setUp([idleCounter(exact, [endMs + hourMs])])
  source.protocol = 'remote read'
  const later = { server: { ...server, url: `${source.url}?exact` }, end: String((endMs + hourMs) / 1000) }
  expect(await run(later)).not.toContain('round')

  const times = [endMs - 72 * hourMs, endMs - hourMs]
  source.protocol = 'export'
  source.series = [idleCounter(rounded, times), ...seriesOf(1, times[0], 6 * hourMs)]
  const output = await run({ start: String(times[0] / 1000), maxBlockMs: 18 * hourMs })
  expect(output).toContain("Changed 2 values of at least 1 series by no more than the source's rounding")
  expect(output).not.toContain('repair-resets')
  const stored = await storedSamples(disk, data)
  expect(stored['{__name__="idle_total"}']).toEqual([...times, endMs + hourMs].map((ms) => `${ms}=${exact}`))
})

it('names the repair if it has nothing to compare rounded values with, or cannot read it', async () => {
  const { data, run } = await setUp()
  expect(await run({ match: ['large'] })).toMatch(/WARNING: .* has none of these series yet.*repair-resets/)
  writeFileSync(`${data}/${blockNames(disk, data)[0]}/meta.json`, '{')
  expect(await run()).toMatch(/Imported 2,166 [^]*WARNING: cannot compare .*corrupted block.*repair-resets/)
})

it('waits as long as the source asks', async () => {
  const { source, waits, run } = await setUp()
  source.compresses = false
  source.send = (response, body) =>
    waits.length === 0 ? response.writeHead(429, { 'retry-after': '42' }).end() : response.end(body)
  await run()
  expect(waits).toEqual([42_000])
})

it('says what is missing if the source keeps failing, and resumes', async () => {
  const { source, data, run, expectEachSampleOnce } = await setUp()
  const { send } = source
  source.send = (response, body, oldestMs) => (oldestMs < endMs - hourMs ? response.destroy() : response.end(body))
  await expect(run()).rejects.toThrow(/samples are missing from 2025-06-09T18:00:00Z to 2025-06-09T23:00:00Z\.\nRepeat/)
  expect(samplesInBlocks(disk, data)).toBe(6 * 60)
  source.send = send
  await run()
  await expectEachSampleOnce()
})

it('fails with the reason of a source that refuses everything', async () => {
  const { source, run } = await setUp()
  source.limits.series = 0
  await expect(run()).rejects.toThrow(/status 422: the limit is exceeded\nThe import is incomplete/)
})

it('fails for an empty result and leaves nothing, and names times without samples', async () => {
  const { data, run } = await setUp()
  await expect(run({ match: ['other'] })).rejects.toThrow('the source has no samples from 2025-06-09T18:00:00Z to ')
  await expect(run({ match: ['other'], dryRun: true })).rejects.toThrow('the source has no samples')
  expect(readdirSync(data)).toEqual([])
  expect(await run({ start: '2025-01-01T00:00:00Z' })).toContain('WARNING: the source has no samples from 2025-01-01T')
})

it('finds remote read, also by its own URL, and explains a wrong URL', async () => {
  const { source, server, run, expectEachSampleOnce } = await setUp()
  source.protocol = 'remote read'
  expect(await run()).toContain('Reading remote read of')
  expect(await run({ server: { ...server, url: `${source.url}/api/v1/read` } })).toContain('Nothing was added')
  await expectEachSampleOnce()
  await expect(run({ server: { ...server, url: `${source.url}/wrong` } })).rejects.toThrow(
    /has neither VictoriaMetrics' export nor remote read:\n.*wrong\/api\/v1\/export: .* 404/,
  )
})

it('sends the login, tenant and query with each request, and imports each tenant', async () => {
  const { source, server, home, run } = await setUp()
  const httpConfigFile = `${home}/client.yml`
  const runAs = (tenant: string, password: string) => {
    const config = { basic_auth: { username: 'me', password }, http_headers: { 'X-Scope-OrgID': { values: [tenant] } } }
    writeFileSync(httpConfigFile, JSON.stringify(config))
    return run({ server: { ...server, url: `${source.url}?extra_label=a=b`, httpConfigFile } })
  }
  await runAs('one', 'old')
  for (const { url, headers } of source.requests) {
    expect(url).toContain('?extra_label=a=b&')
    expect(headers).toMatchObject({ authorization: `Basic ${btoa('me:old')}`, 'x-scope-orgid': 'one' })
  }
  expect(await runAs('one', 'new')).toContain('Nothing was added')
  expect(await runAs('two', 'new')).toContain('Imported 2,166 samples')
})

it('imports each tenant that differs only by its token', async () => {
  const { server, home, run } = await setUp()
  const httpConfigFile = `${home}/client.yml`
  for (const token of ['one', 'two']) {
    writeFileSync(httpConfigFile, JSON.stringify({ authorization: { credentials: token } }))
    expect(await run({ server: { ...server, httpConfigFile } })).toContain('Imported 2,166 samples')
    const headers = { Authorization: `Bearer ${token}` }
    expect(await run({ server: { ...server, headers } })).toContain('Imported 2,166 samples')
  }
})

it('warns of the external labels of a Prometheus', async () => {
  const { source, run } = await setUp()
  source.protocol = 'remote read'
  expect(await run({ dryRun: true })).not.toContain('external labels')
  source.configYaml = 'global:\n  external_labels:\n    a: b\n    c: d\n  scrape_interval: 1m\n'
  expect(await run()).toContain('adds its external labels to all series (a: b, c: d).')
})

it('refuses to run twice at the same time', async () => {
  const { run, expectEachSampleOnce } = await setUp()
  const first = run()
  await expect(run()).rejects.toThrow('the same import is already running')
  await first
  await expectEachSampleOnce()
})

it('stops before the disk is full, and resumes', async () => {
  const { source, run, data, expectEachSampleOnce } = await setUp()
  const space = () => ({ totalBytes: 1e9, freeBytes: source.requests.length > 2 ? 1e8 : 5e8 })
  await expect(run({}, { disk: { ...disk, space } })).rejects.toThrow(
    /the disk needs at least 1 MB more.*\n.*missing from 2025-06-09T18:00:00Z to 2025-06-10T00:00:00Z/,
  )
  expect(blockNames(disk, data)).toEqual([])
  await run()
  await expectEachSampleOnce()
})

it('takes nothing of the reserve if that is in use already', async () => {
  const { run, data } = await setUp()
  const space = () => ({ totalBytes: 1e9, freeBytes: 8e7 })
  await expect(run({}, { disk: { ...disk, space } })).rejects.toThrow(/needs at least 21 MB more.*\n.*missing from/)
  expect(blockNames(disk, data)).toEqual([])
})

it('estimates in a dry run, and changes nothing', async () => {
  const { data, run } = await setUp()
  expect(await run({ dryRun: true })).toMatch(/^Estimated from these windows: 2,200 samples, [\d.]+ KB, \d+s\.$/m)
  expect(existsSync(data)).toBe(false)

  const space = (path: string) => (path === data ? { totalBytes: 1e9, freeBytes: 1e8 } : disk.space(path))
  await expect(run({ dryRun: true }, { disk: { ...disk, space } })).rejects.toThrow(/needs about .* more free space/)
})

it('does not multiply the overhead of requests in the estimate for a small source', async () => {
  const fromMs = endMs - 730 * 24 * hourMs
  const { source, run } = await setUp(seriesOf(2, fromMs, 3 * hourMs))
  const ports = { clock: { ...clock, monotonicMs: () => 100 * source.requests.length } }
  // The import takes 4 seconds by this clock
  expect(await run({ start: String(fromMs / 1000), dryRun: true }, ports)).toMatch(/^Estimated .*B, \ds\.$/m)
})

it('refuses samples that the retention would remove, unless it is forced', async () => {
  const { data, run, source, expectEachSampleOnce } = await setUp()
  expect(await run({ dryRun: true })).toMatch(/^WARNING: no server has recorded its retention/)
  mkdirSync(`${data}/promhive`, { recursive: true })
  stateRetention(disk, data, { ...unlimitedRetention, timeMs: 24 * hourMs }, loggerInto([]))
  const requestCount = source.requests.length
  await expect(run()).rejects.toThrow(/retention is 1d.*--force/)
  expect(source.requests).toHaveLength(requestCount)

  for (const flags of [{ dryRun: true }, { force: true }])
    expect(await run(flags)).toMatch(/^WARNING: The server's retention is 1d/)
  await expectEachSampleOnce()
})

it.each([
  [{ start: 'yesterday' }, 'error parsing start time'],
  [{ start: String(endMs / 1000 + 1) }, 'start time is not before end time, or is in the future'],
  [{ start: String(startMs) }, 'If these are milliseconds'],
  [{ end: String(endMs) }, 'If these are milliseconds'],
  [{ start: '20250101' }, 'For the date, write --start=2025-01-01T00:00:00Z'],
  [{ match: ['rate(up[5m])'] }, 'parse error'],
  [{ match: ['{}'] }, 'selects nothing'],
  [{ concurrency: 0 }, 'between 1 and 16'],
])('refuses %o without a request', async (flags, message) => {
  const { source, run } = await setUp()
  await expect(run(flags)).rejects.toThrow(message)
  expect(source.requests).toEqual([])
})
