// Which time samples get: that of the slot, or of the scrape where the two are farther apart than flags allow.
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
import { failureLogs } from '../../../../src/server/prometheus/failure-log.ts'
import { defaultScrapeFeatures, defaultScrapeOptions } from '../../../support/default-options.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'

const slotMs = 1_000_000

it.each([
  ['any distance by default', Infinity, 900, slotMs],
  ['never', 0, 1, slotMs + 1],
  ['within the tolerance', 5, 4, slotMs],
  ['not beyond it', 5, 6, slotMs + 6],
  ['not beyond a hundredth of the interval', 5_000, 151, slotMs + 151],
])('%s', async (_, timestampToleranceMs, lateMs, expected) => {
  const appender = new MemoryAppender()
  const clock = {
    nowMs: () => slotMs + lateMs,
    monotonicMs: () => 5,
    sleep: async () => {},
    after: () => ({ cancel: () => {} }),
  }
  const deps = {
    appender,
    clock,
    metrics: scrapeMetrics(new MetricsRegistry()),
    buffers: new BufferPool(),
    bodies: new BodyMemory(),
    userAgent: 'x',
    features: { ...defaultScrapeFeatures, timestampToleranceMs },
  }
  const answer = {
    status: 200,
    headers: { 'content-type': 'text/plain' },
    body: new TextEncoder().encode('a 1\n'),
    wireBytes: 0,
  }
  const client = { request: async () => answer, close: async () => {} }
  const options = { ...defaultScrapeOptions, jobName: 'j', intervalMs: 15_000 }
  const { target } = populateTarget(options, compileRelabel([]), ['__address__', 'h'], [])
  await new TargetScrape(deps, jobDependencies(options, client, null, silentLogger), target).scrape(slotMs)
  expect(new Set(appender.batches.flat().map(({ timeMs }) => timeMs))).toEqual(new Set([expected]))
})

it('the log of failed scrapes has its lines as Prometheus writes them', () => {
  const lines = []
  const open = failureLogs(() => ({ write: (line) => lines.push(line), close: async () => {} }), silentLogger)
  open('/log').write({ timeMs: 1_798_095_168_001, level: 'ERROR', msg: 'no', job_name: 'a', target: 'http://b' })
  expect(lines).toEqual([
    '{"time":"2026-12-24T06:52:48.001Z","level":"ERROR","source":"target-scrape.ts","msg":"no","job_name":"a","target":"http://b"}',
  ])
})
