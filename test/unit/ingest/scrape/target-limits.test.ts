// How a target treats series that a limit has refused, and responses that are too large for the memory.
import { expect, it } from 'vitest'
import { utf8Bytes } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { memoryBudget } from '../../../../src/core/base/memory/memory-budget.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelValue } from '../../../../src/core/model/labels.ts'
import { BodyMemory } from '../../../../src/core/ports/body-buffer.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { BufferPool } from '../../../../src/ingest/scrape/buffers.ts'
import { scrapeMetrics } from '../../../../src/ingest/scrape/metrics.ts'
import { ScrapeMemory } from '../../../../src/ingest/scrape/scrape-memory.ts'
import { jobDependencies } from '../../../../src/ingest/scrape/dependencies.ts'
import { TargetScrape } from '../../../../src/ingest/scrape/target-scrape.ts'
import { populateTarget } from '../../../../src/ingest/scrape/target.ts'
import { defaultScrapeFeatures, defaultScrapeOptions } from '../../../support/default-options.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'

function rigOf({ features = {}, options = {}, memory = new ScrapeMemory() }) {
  const rig = { nowMs: 0, body: '', refusedIds: new Set(), appender: new MemoryAppender(), scrape: null }
  const { appender } = rig
  appender.isRefused = (handle) => rig.refusedIds.has(labelValue(appender.open_.get(handle), 'id'))
  appender.answer = ({ handles }) => {
    const refused = handles.filter(appender.isRefused)
    const cause = { by: 'job', value: 'j', seriesMax: 1, source: null }
    return { overLimit: refused.length, firstOverLimit: refused.length === 0 ? null : { handle: refused[0], cause } }
  }
  const clock = { nowMs: () => rig.nowMs, monotonicMs: () => rig.nowMs, sleep: async () => {} }
  const request = async ({ into }) => {
    const bytes = utf8Bytes(rig.body)
    into.append(bytes, 0, bytes.length)
    return { status: 200, headers: { 'content-type': 'text/plain' }, body: into.view() }
  }
  const job = jobDependencies({ ...defaultScrapeOptions, jobName: 'j', ...options }, { request }, null, silentLogger)
  const deps = {
    appender,
    clock,
    memory,
    metrics: scrapeMetrics(new MetricsRegistry()),
    buffers: new BufferPool(),
    bodies: new BodyMemory(),
  }
  const { target } = populateTarget(job.options, compileRelabel([]), ['__address__', 'h:1'], [])
  const scrape = new TargetScrape(
    { ...deps, features: { ...defaultScrapeFeatures, ...features }, userAgent: '' },
    job,
    target,
  )
  rig.scrape = async (afterMs = 1000) => {
    const before = appender.opened
    await scrape.scrape((rig.nowMs += afterMs))
    return { opened: appender.opened - before, error: scrape.lastError }
  }
  return rig
}

it.each([{}, { typeAndUnitLabels: true }])(
  'refused series are opened again after growing waits, and no others, with %j',
  async (features) => {
    const rng = seededRng(1)
    const rig = rigOf({ features })
    const ids = Array.from({ length: 200 }, (_, i) => `${i * 7}`)
    rig.body = ids
      .map((id, i) => `${i % 50 === 0 ? `# TYPE m${i} gauge\n` : ''}m${i - (i % 50)}{id="${id}"} ${id}\n`)
      .join('')
    rig.refusedIds = new Set(ids.filter(() => rng.chance(0.5)))
    expect((await rig.scrape()).error).toBe('new series are refused, because job="j" is at its limit of 1 series')
    const samples = () =>
      rig.appender.batches
        .at(-1)
        .slice(0, 200)
        .map(({ series, value }) => [series, value])
    const first = samples()
    for (const seconds of [1, 2, 4, 8, 16, 30, 30]) {
      expect((await rig.scrape(seconds * 1000 - 1)).opened).toBe(0)
      expect((await rig.scrape(1)).opened).toBe(rig.refusedIds.size)
    }
    expect([samples(), rig.appender.open_.size]).toEqual([first, 205])
    rig.refusedIds.clear()
    expect(await rig.scrape()).toEqual({ opened: 0, error: '' })
  },
)

it.each([
  [1_000, ''],
  [1_001, 'behind'],
])('while the storage is behind, the third scrape with %i new series has the error %j', async (count, error) => {
  const rig = rigOf({})
  const errorOf = async (turn) => {
    rig.body = Array.from({ length: count }, (_, i) => `m{id="${turn}-${i}"} 1\n`).join('')
    return (await rig.scrape()).error
  }
  rig.appender.admit = () => {
    throw new PromhiveError('UNAVAILABLE', 'behind')
  }
  for (const turn of [1, 1, 1, 2, 3]) expect(await errorOf(turn)).toBe('')
  expect(await errorOf(4)).toBe(error)
  rig.appender.admit = () => {}
  expect(await errorOf(5)).toBe('')
})

it('refused series are forgotten at once if they take too much memory', async () => {
  const rig = rigOf({ memory: new ScrapeMemory({ ...memoryBudget(2 ** 30), scrapeBytes: 400 }) })
  rig.body = 'm{id="a"} 1\nm{id="b"} 1\nm{id="c"} 1\n'
  rig.refusedIds = new Set(['a', 'c'])
  await rig.scrape()
  expect(rig.appender.open_.size).toBe(6)
})

it.each([
  { name: 'refused without spare memory', freeBytes: 2.5e6, lines: 150, isRead: false },
  { name: 'read with spare memory', freeBytes: 4.5e6, lines: 150, isRead: true },
  { name: 'refused above a limit, whatever is spare', freeBytes: 1e9, lines: 165, isRead: false },
])('after a restart with a full head, long lines are $name', async ({ freeBytes, lines, isRead }) => {
  const budget = { ...memoryBudget(2 ** 30), scrapeBytes: 1e6, headBytes: 6e6, queryBytes: 2e6 }
  const rig = rigOf({
    memory: new ScrapeMemory(
      budget,
      () => 6e6,
      () => freeBytes,
    ),
  })
  rig.body = Array.from({ length: lines }, (_, i) => `m{id="${i}",long="${'x'.repeat(10_000)}"} 1\n`).join('')
  expect((await rig.scrape()).error).toMatch(isRead ? /^$/ : /too large/)
})

it('a large target continues when others have filled the head, but cannot grow much', async () => {
  let headBytes = 0
  const budget = { ...memoryBudget(2 ** 30), scrapeBytes: 1e6, headBytes: 6e6 }
  const rig = rigOf({ memory: new ScrapeMemory(budget, () => headBytes) })
  const errorWith = async (lines) => {
    rig.body = Array.from({ length: lines }, (_, i) => `m{id="${i}",long="${'x'.repeat(10_000)}"} 1\n`).join('')
    return (await rig.scrape()).error
  }
  expect(await errorWith(165)).toMatch(
    /too large for the memory limit: stopped after 2 MiB with 165 series.* m, whose label id/,
  )
  expect(await errorWith(150)).toBe('')
  headBytes = budget.headBytes
  expect(await errorWith(180)).toBe('')
  expect(await errorWith(200)).toMatch(/too large/)
})
