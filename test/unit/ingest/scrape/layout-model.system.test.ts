// Scrapes of large targets against a Map, with sizes on both sides of the lengths of their steps.
import { expect, it } from 'vitest'
import { plainReading } from '../../../../protocols/exposition/entries.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { ScrapeBuffers } from '../../../../src/ingest/scrape/buffers.ts'
import { KeyedScrape } from '../../../../src/ingest/scrape/keyed-scrape.ts'
import { LayoutScrape } from '../../../../src/ingest/scrape/layout-scrape.ts'
import { SampleLabels } from '../../../../src/ingest/scrape/sample-labels.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { defaultScrapeOptions } from '../../../support/default-options.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'
import { encodeFamilies, protoTypes } from '../../../support/metric-family.ts'
import { expectSameLines, modelSeed } from '../../../support/tsdb/series-model.ts'

const rules = { honorTimestamps: true, trackTimestampsStaleness: false, sampleLimit: 0, exemplars: false }

function asProtobuf(lines) {
  const metrics = lines.map((line) => ({ labels: { a: line.split('"')[1] }, value: Number(line.split(' ')[1]) }))
  return encodeFamilies([{ name: 'm', type: protoTypes.gauge, metrics }])
}

function target(kind: 'layout' | 'keyed' | 'protobuf') {
  const appender = new MemoryAppender()
  const buffers = new ScrapeBuffers()
  const labels = new SampleLabels([], defaultScrapeOptions, compileRelabel([]), () => {})
  const cache =
    kind === 'layout'
      ? new LayoutScrape(labels, appender, rules)
      : new KeyedScrape(labels, appender, {
          ...rules,
          schemaMax: 8,
          bucketLimit: 0,
          reading: plainReading,
          zeroAtStart: false,
        })
  const ingest = (lines: readonly string[]) => {
    buffers.batch.begin(1)
    const counts = { scraped: 0, kept: 0, added: 0, duplicates: 0, outOfBounds: 0 }
    if (kind === 'protobuf') return cache.ingest(asProtobuf(lines), kind, buffers, 1, counts)
    return cache.ingest(Buffer.from(`${lines.join('\n')}\n`), 'text', buffers, 1, counts)
  }
  const scrape = (lines: readonly string[]): string[] => {
    finishSteps(ingest(lines))
    void appender.append(buffers.batch.batch())
    cache.releaseVanished()
    return appender.batches.pop()!.map(({ series, value }) => `${series} ${value}`)
  }
  return { appender, cache, ingest, scrape }
}

// 256: changed lines in a step; 8,192: copied entries; 32,768: unchanged lines; 65,535: bytes that a line shares with
// the one before
it.each([
  { kind: 'layout', count: 257, commonBytes: 0 },
  { kind: 'layout', count: 8193, commonBytes: 0 },
  { kind: 'layout', count: 5, commonBytes: 66_000 },
  { kind: 'keyed', count: 257, commonBytes: 0 },
  { kind: 'protobuf', count: 16, commonBytes: 1 },
  { kind: 'protobuf', count: 17, commonBytes: 2 },
  { kind: 'protobuf', count: 1025, commonBytes: 3 },
  ...(process.env['LONG'] === '1'
    ? ([
        { kind: 'layout', count: 8192, commonBytes: 0 },
        { kind: 'layout', count: 32_768, commonBytes: 0 },
        { kind: 'layout', count: 32_769, commonBytes: 0 },
        { kind: 'layout', count: 100_000, commonBytes: 0 },
        { kind: 'keyed', count: 10_000, commonBytes: 0 },
        { kind: 'protobuf', count: 100_000, commonBytes: 0 },
      ] as const)
    : []),
] as const)('$kind: $count series with $commonBytes common bytes change', ({ kind, count, commonBytes }) => {
  const rng = seededRng(modelSeed + count)
  const { appender, scrape } = target(kind)
  let next = 0
  const fresh = (length: number) => Array.from({ length }, () => `m{a="${'x'.repeat(commonBytes)}${next++}"}`)
  const changes: ((series: string[]) => string[])[] = [
    () => fresh(count),
    (series) => series,
    (series) => [...fresh(1), ...series.slice(1)],
    (series) => [...series.slice(0, -1), ...fresh(1)],
    (series) => series.toSpliced(rng.below(count), 17, ...fresh(17)),
    (series) => [...series.slice(count >> 1), ...series.slice(0, count >> 1)],
    (series) => series.filter(() => rng.chance(0.6)),
    (series) => series.slice(0, 1 + (count >> 4)),
    (series) => series.toReversed(),
  ]
  let before: string[] = []
  for (const change of changes) {
    const now = change(before)
    const lines = now.map((series) => `${series} ${rng.below(1000)}`)
    const present = new Set(now)
    const ended = before.filter((series) => !present.has(series)).map((series) => `${series} stale`)
    expectSameLines(scrape(lines).sort(), [...lines, ...ended].sort())
    expect(appender.open_.size).toBe(now.length)
    before = now
  }
})

it('a target that is removed in the last steps of a large scrape releases each series once', () => {
  // The appender would give a handle that is released twice to two new series, whose samples would then be mixed
  const lines = Array.from({ length: 8200 }, (_, i) => `m${i} 1`)
  for (let steps = 1, isDone = false; !isDone; steps++) {
    const { appender, cache, ingest, scrape } = target('layout')
    scrape(lines)
    const running = ingest([...lines.slice(0, -2), 'other 1'])
    for (let i = 0; i < steps && !isDone; i++) isDone = running.next().done === true
    running.return()
    cache.releaseVanished()
    cache.release()
    expect(appender.open_.size).toBe(0)
  }
})
