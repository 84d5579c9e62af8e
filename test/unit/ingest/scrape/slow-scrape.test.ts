// Scrapes with so many new lines that they take more than one slice: others run in between, and the result is the same.
import { expect, it } from 'vitest'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { BodyMemory } from '../../../../src/core/ports/body-buffer.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { BufferPool } from '../../../../src/ingest/scrape/buffers.ts'
import { scrapeMetrics } from '../../../../src/ingest/scrape/metrics.ts'
import { populateTarget } from '../../../../src/ingest/scrape/target.ts'
import { jobDependencies } from '../../../../src/ingest/scrape/dependencies.ts'
import { TargetScrape } from '../../../../src/ingest/scrape/target-scrape.ts'
import { defaultScrapeFeatures, defaultScrapeOptions, relabelRule } from '../../../support/default-options.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'

/** Every look at the clock takes as long as a slice. */
class SlowClock {
  #ms = 1_000_000
  readonly waiting: (() => void)[] = []
  nowMs = () => this.#ms
  monotonicMs = () => (this.#ms += 10)
  after = () => ({ cancel: () => {} })
  sleep = () => new Promise<void>((resolve) => this.waiting.push(resolve))
  /** Lets all that sleep go on, until nobody does. @returns how often. */
  async run(turns = Infinity): Promise<number> {
    let n = 0
    for (; n < turns; n++) {
      for (let i = 0; i < 20; i++) await Promise.resolve()
      if (this.waiting.length === 0) break
      for (const go of this.waiting.splice(0)) go()
    }
    return n
  }
}

const clock = new SlowClock()
const appender = new MemoryAppender()
const deps = {
  appender,
  clock,
  metrics: scrapeMetrics(new MetricsRegistry()),
  features: defaultScrapeFeatures,
  buffers: new BufferPool(),
  bodies: new BodyMemory(),
  userAgent: 'x',
}
const body = (name: string, lines: number, value: number): string =>
  `# TYPE ${name} gauge\n` + Array.from({ length: lines }, (_, i) => `${name}{i="${i}"} ${value}\n`).join('')

function target(address: string) {
  const state = { body: '' }
  const client = {
    request: () =>
      Promise.resolve({ status: 200, headers: {}, body: new TextEncoder().encode(state.body), wireBytes: 0 }),
    close: () => Promise.resolve(),
  }
  const options = { ...defaultScrapeOptions, jobName: 'j', fallbackScrapeProtocol: 'PrometheusText0.0.4' as const }
  const populated = populateTarget(options, compileRelabel([]), ['__address__', address], [])
  if (!('target' in populated)) throw new Error('no target')
  const job = jobDependencies(options, client, null, silentLogger)
  return { state, job, target: populated.target, scrape: new TargetScrape(deps, job, populated.target) }
}
const values = (from: number, name: string) =>
  appender.batches
    .slice(from)
    .flat()
    .filter(({ series }) => series.startsWith(`${name}{`))
    .map(({ value }) => value)

it('lets other scrapes through, small ones at once and large ones after it', async () => {
  const one = target('one')
  const two = target('two')
  const small = target('small')
  one.state.body = body('a', 3000, 1)
  two.state.body = body('b', 3000, 2)
  small.state.body = body('c', 10, 3)
  const ended: string[] = []
  const all = Object.entries({ one, two }).map(([name, { scrape }]) =>
    scrape.scrape(1000).then(({ ok }) => ended.push(`${name} ${ok}`)),
  )
  await clock.run(3)
  expect(await small.scrape.scrape(1000)).toMatchObject({ ok: true })
  expect(ended).toEqual([])
  expect(await clock.run()).toBeGreaterThan(3)
  await Promise.all(all)
  expect(ended).toEqual(['one true', 'two true'])
  expect(values(0, 'a')).toEqual(Array.from({ length: 3000 }, () => 1))
  expect(values(0, 'b')).toEqual(Array.from({ length: 3000 }, () => 2))
  expect(values(0, 'c')).toHaveLength(10)
  // half of them go, and others come, in front of what stays
  const before = appender.batches.length
  one.state.body = body('d', 2000, 4) + body('a', 1500, 5)
  const again = one.scrape.scrape(2000)
  await clock.run()
  expect(await again).toMatchObject({ ok: true })
  expect(values(before, 'd')).toHaveLength(2000)
  expect(values(before, 'a').filter((value) => value === 5)).toHaveLength(1500)
  expect(values(before, 'a').filter((value) => value === 'stale')).toHaveLength(1500)
  for (const { scrape } of [one, two, small]) scrape.release()
  expect(appender.open_.size).toBe(0)
})

it('is given up where the target goes, and finishes with its rules where they change', async () => {
  const gone = target('gone')
  gone.state.body = body('e', 3000, 1)
  const waits = target('waits')
  waits.state.body = body('f', 3000, 1)
  const scrapes = [gone.scrape.scrape(1000), waits.scrape.scrape(1000)]
  await clock.run(3)
  expect(appender.open_.size).toBeGreaterThan(0)
  gone.scrape.release()
  waits.scrape.release()
  await clock.run()
  for (const { ok, error } of await Promise.all(scrapes))
    expect({ ok, error }).toEqual({ ok: false, error: 'scrape was ended' })
  expect(appender.open_.size).toBe(0)
  expect(values(0, 'e')).toEqual([])

  const changed = target('changed')
  changed.state.body = body('g', 3000, 1)
  const first = changed.scrape.scrape(1000)
  await clock.run(3)
  const rules = [relabelRule({ sourceLabels: ['i'], regex: '1.*', action: 'drop' })]
  changed.scrape.reconfigure(
    {
      ...changed.job,
      options: { ...changed.job.options, metricRelabelRules: rules },
      sampleRelabeling: compileRelabel(rules),
    },
    changed.target,
  )
  await clock.run()
  expect(await first).toMatchObject({ ok: true })
  expect(values(0, 'g')).toHaveLength(3000)
  const before = appender.batches.length
  const second = changed.scrape.scrape(2000)
  await clock.run()
  await second
  expect(values(before, 'g').filter((value) => value === 1)).toHaveLength(3000 - 1111)
  changed.scrape.release()
  expect(appender.open_.size).toBe(0)
})
