// A target across reloads and changing responses: which series get staleness markers, and which metadata is reported.
import { describe, expect, it } from 'vitest'
import { appendSteps } from '../../../../src/ingest/scrape/append-steps.ts'
import { BatchBuilder } from '../../../../src/ingest/scrape/batch.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { BodyMemory } from '../../../../src/core/ports/body-buffer.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { BufferPool } from '../../../../src/ingest/scrape/buffers.ts'
import { scrapeMetrics } from '../../../../src/ingest/scrape/metrics.ts'
import { jobDependencies } from '../../../../src/ingest/scrape/dependencies.ts'
import { TargetScrape } from '../../../../src/ingest/scrape/target-scrape.ts'
import { populateTarget } from '../../../../src/ingest/scrape/target.ts'
import { defaultScrapeFeatures, defaultScrapeOptions, relabelRule } from '../../../support/default-options.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

function rigOf(options = {}, features = {}, { labels = [], tenantLabel = () => '' } = {}) {
  const appender = new MemoryAppender()
  let body = ''
  let slotMs = 0
  const request = async () => ({
    status: 200,
    headers: { 'content-type': 'text/plain' },
    body: Buffer.from(body, 'latin1'),
  })
  const jobOf = (changes) =>
    jobDependencies({ ...defaultScrapeOptions, jobName: 'j', ...options, ...changes }, { request }, null, silentLogger)
  const deps = {
    appender,
    clock: new VirtualClock(0),
    metrics: scrapeMetrics(new MetricsRegistry()),
    buffers: new BufferPool(),
    bodies: new BodyMemory(),
    features: { ...defaultScrapeFeatures, ...features },
    userAgent: '',
    tenantLabel,
  }
  const { target } = populateTarget(jobOf().options, compileRelabel([]), ['__address__', 'h'], labels)
  const state = new TargetScrape(deps, jobOf(), target)
  return {
    appender,
    state,
    reload: (changes) => state.reconfigure(jobOf(changes), target),
    store(text) {
      body = text
      return state.scrape((slotMs += 1000))
    },
    /** Returns the samples of the response and all markers, without labels. */
    async scrape(text) {
      body = text
      await state.scrape((slotMs += 1000))
      const stored = appender.batches
        .splice(0)
        .flat()
        .filter(({ series, value }) => value === 'stale' || !/^(up|scrape_)/.test(series))
      return stored.map(({ series, value, timeMs }) => `${series.split('{')[0]} ${value}@${timeMs}`)
    },
  }
}

describe('with honor_labels', () => {
  const seriesOf = async (rig, text) => {
    rig.appender.batches.splice(0)
    await rig.store(text)
    const stored = rig.appender.batches.flat().filter(({ series }) => series.startsWith('a{'))
    return stored.map(({ series, value }) => `${series.replaceAll(' ', '')} ${value}`).sort()
  }
  const claims = 'a{team="bank",instance=""} 1\na{team="shop",instance=""} 2\na{team=""} 3\n'

  it.each([{}, { typeAndUnitLabels: true }])("the target's tenant wins, with %j", async (features) => {
    const rig = rigOf({ honorLabels: true }, features, { labels: ['team', 'shop'], tenantLabel: () => 'team' })
    expect(await seriesOf(rig, claims)).toEqual([
      'a{exported_team="bank",job="j",team="shop"} 1',
      'a{instance="h",job="j",team="shop"} 3',
      'a{job="j",team="shop"} 2',
    ])
  })

  it.each([
    ['a target without a tenant', 'team', []],
    ['the namespace of a target in Kubernetes', 'namespace', ['__meta_kubernetes_namespace', 'x', 'namespace', 'x']],
  ])('nothing is enforced for %s', async (_, label, labels) => {
    const rig = rigOf({ honorLabels: true }, {}, { labels, tenantLabel: () => label })
    expect(await seriesOf(rig, `a{${label}="bank"} 1\n`)).toEqual([`a{instance="h",job="j",${label}="bank"} 1`])
  })

  it('a new label of tenants applies from the next scrape', async () => {
    let label = ''
    const rig = rigOf({ honorLabels: true }, {}, { labels: ['team', 'shop'], tenantLabel: () => label })
    await seriesOf(rig, 'a{team="bank"} 1\n')
    label = 'team'
    expect(await seriesOf(rig, 'a{team="bank"} 1\n')).toEqual([
      'a{exported_team="bank",instance="h",job="j",team="shop"} 1',
      'a{instance="h",job="j",team="bank"} stale',
    ])
  })
})

const dropId = { metricRelabelRules: [relabelRule({ action: 'labeldrop', regex: 'id' })] }

describe.each([{}, { typeAndUnitLabels: true }])(
  'with track_timestamps_staleness and %j, only ended series get a marker',
  (features) => {
    it.each([
      ['sample_limit changes', {}, { sampleLimit: 10 }, 'a 1 10', 'a 2 20'],
      ['a relabelling rule is added', {}, dropId, 'a 1 10', 'a 2 20'],
      ['one of two lines of a series disappears', dropId, {}, 'a{id="1"} 1 9\na{id="2"} 1 10', 'a{id="2"} 2 20'],
      [
        'a bound is spelled differently',
        {},
        {},
        '# TYPE a summary\na{quantile="1"} 1 10',
        '# TYPE a summary\na{quantile="1.0"} 2 20',
      ],
    ])('%s', async (_, options, changes, first, second) => {
      const rig = rigOf({ trackTimestampsStaleness: true, ...options }, features)
      await rig.scrape(`${first}\nb 1 10\n`)
      rig.reload(changes)
      expect(await rig.scrape(second)).toEqual(['a 2@20', 'b stale@2000'])
      expect(await rig.scrape('broken{')).toEqual(['a stale@3000'])
      rig.state.release()
      expect(rig.appender.open_.size).toBe(0)
    })
  },
)

it.each([{}, { typeAndUnitLabels: true }])(
  'with track_timestamps_staleness and %j, a sample too far in the future does not keep its series alive',
  async (features) => {
    const rig = rigOf({ trackTimestampsStaleness: true }, features)
    await rig.scrape('a 1 10\n')
    expect(await rig.scrape('a 2 3600000\n')).toEqual(['a stale@2000'])
    expect(await rig.scrape('a 3 3600001\nb 3 3600001\n')).toEqual([])
    expect(await rig.scrape('a 4 3900\n')).toEqual(['a 4@3900'])
    expect(await rig.scrape('')).toEqual(['a stale@5000'])

    // A second line of the series still does
    expect(await rig.scrape('a 5 3600000\na 6 5900\n')).toEqual(['a 6@5900'])
    expect(await rig.scrape('a 7 3600000\na 8 6900\n')).toEqual(['a 8@6900'])
    expect(await rig.scrape('')).toEqual(['a stale@8000'])
  },
)

it('a native histogram with its own timestamps continues across a reload', async () => {
  const rig = rigOf({ trackTimestampsStaleness: true, convertClassicHistogramsToNhcb: true })
  const histogram = (name, timeMs) => `# TYPE ${name} histogram\n${name}_bucket{le="+Inf"} 1 ${timeMs}\n`
  await rig.scrape(histogram('a', 10) + histogram('b', 10))
  rig.reload({ sampleLimit: 10 })
  await rig.scrape(histogram('a', 20))
  expect(rig.appender.histograms.filter(({ stale }) => stale).map(({ series }) => series[0])).toEqual(['b'])
})

it('the series of extra_scrape_metrics end when it is switched off', async () => {
  const rig = rigOf({ extraScrapeMetrics: true })
  await rig.scrape('')
  rig.reload({ extraScrapeMetrics: false })
  expect(await rig.scrape('')).toEqual(
    ['timeout_seconds', 'sample_limit', 'body_size_bytes'].map((name) => `scrape_${name} stale@2000`),
  )
  expect([await rig.scrape(''), rig.appender.open_.size]).toEqual([[], 5])
})

it('a hashmod rule may have a modulus above 2^53', async () => {
  const rig = rigOf({
    metricRelabelRules: [relabelRule({ action: 'hashmod', targetLabel: 'h', modulus: 2n ** 64n - 1n })],
  })
  expect(await rig.scrape('a 1')).toEqual(['a 1@1000'])
})

it('metadata stays readable after a family name that is not UTF-8', async () => {
  const rig = rigOf()
  await rig.scrape('# TYPE a gauge\n# TYPE "gr\xf6\xdfe" gauge\n')
  expect(rig.state.lastError).toContain('not valid UTF-8')
  expect(rig.state.metadata()).toMatchObject([{ family: 'a' }])
})

it('with metadata-relabeling, a series without metadata is a family of its own', async () => {
  const rig = rigOf({}, { metadataRelabeling: true })
  await rig.scrape('first 1\n# TYPE load1 gauge\nload1 1\nload15 1\n')
  expect(rig.state.metadata().map(({ family, type }) => `${family} ${type}`)).toEqual([
    'first unknown',
    'load1 gauge',
    'load15 unknown',
  ])
})

it('label_limit allows exactly that many labels', async () => {
  const rig = rigOf({ labelLimit: 3 })
  expect([await rig.scrape('a 1'), await rig.scrape('a{b="1"} 1')]).toEqual([['a 1@1000'], ['a stale@2000']])
})

it('samples keep their timestamps when a batch is appended in parts', () => {
  const appender = new MemoryAppender()
  const handle = appender.open([])
  const batch = new BatchBuilder()
  for (let i = 0; i <= 32_768; i++) batch.pushAt(handle, i, i)
  Array.from(appendSteps(appender, batch.batch(), []))
  expect(appender.batches[1]).toMatchObject([{ value: 32_768, timeMs: 32_768 }])
})

it('with metadata-relabeling, a longer name does not get the metadata of the family before it', async () => {
  const rig = rigOf({}, { metadataRelabeling: true })
  await rig.scrape('# TYPE jobs counter\njobs 1\njobs_waiting 1\n')
  expect(rig.state.metadata().map(({ family, type }) => `${family} ${type}`)).toEqual([
    'jobs counter',
    'jobs_waiting unknown',
  ])
})

describe.each([{}, { typeAndUnitLabels: true }])(
  'with %j, a series that continues gets no marker beside its sample',
  (features) => {
    it.each([
      ['a limit changes', {}, { labelLimit: 10 }, 'a 1', 'a 2'],
      ['honor_labels changes', {}, { honorLabels: true }, 'a 1', 'a 2'],
      ['a relabelling rule is added', {}, dropId, 'a 1', 'a 2'],
      ['one of two lines of a series disappears', dropId, {}, 'a{id="1"} 1\na{id="2"} 1', 'a{id="2"} 2'],
      [
        'a bound is spelled differently',
        {},
        {},
        '# TYPE a summary\na{quantile="1"} 1',
        '# TYPE a summary\na{quantile="1.0"} 2',
      ],
    ])('%s', async (_, options, changes, first, second) => {
      const rig = rigOf(options, features)
      await rig.scrape(`${first}\nb 1\n`)
      rig.reload(changes)
      expect(await rig.scrape(second)).toEqual(['a 2@2000', 'b stale@2000'])
    })
  },
)

it('st-synthesis: a first sample is not stored, so it needs no marker and does not count for the limit', async () => {
  const rig = rigOf({ sampleLimit: 1 }, { synthesizesStarts: true })
  expect(await rig.scrape('# TYPE a counter\na 5\n# TYPE b counter\nb 5\n')).toEqual([])
  expect(await rig.scrape('# TYPE a counter\na 7\n')).toEqual(['a 2@2000'])
  rig.reload({ sampleLimit: 2 })
  expect(await rig.scrape('# TYPE a counter\na 8\ng 1\n')).toEqual(['a 3@3000', 'g 1@3000'])
  expect(await rig.scrape('')).toEqual(['a stale@4000', 'g stale@4000'])
})

it('a response that arrives after a reload has the new size limit', async () => {
  const { scrape, reload, state } = rigOf()
  const scraping = scrape('a 1\nb 2\n')
  reload({ bodySizeLimit: 7 })
  expect([await scraping, state.lastError]).toEqual([[], 'body size limit exceeded'])
  reload({ bodySizeLimit: 8 })
  expect(await scrape('a 1\nb 2\n')).toHaveLength(2)
})

describe.each([{}, { typeAndUnitLabels: true }])('shared metadata with the features %o', (features) => {
  const dropping = (regex) => ({ metricRelabelRules: [relabelRule({ action: 'drop', sourceLabels: ['x'], regex })] })
  const page = (help, x) => `# HELP a ${help}\n# TYPE a gauge\na 1\n# TYPE b counter\nb{x="${x}"} 1\n`
  const listed = ({ state }) => state.metadata().map(({ family, help }) => family + help)

  it('equal targets have the same list, and others their own', async () => {
    const [first, second, other] = [1, 1, 2].map((regex) => rigOf(dropping(`${regex}`), features))
    for (const rig of [first, second, other]) await rig.scrape(page('1', 1))
    expect(first.state.metadata()).toBe(second.state.metadata())
    expect([first, other].map(listed)).toEqual([['a1'], ['a1', 'b']])
  })

  it('follows changes of a text and of the stored names', async () => {
    const rig = rigOf(dropping('1'), features)
    const lists = []
    for (const text of [page('1', 1), page('2', 1), page('2', 2), `${page('3', 2)}{`, page('2', 2)]) {
      await rig.scrape(text)
      lists.push(listed(rig))
    }
    expect(lists).toEqual([['a1'], ['a2'], ['a2', 'b'], ['a3', 'b'], ['a2', 'b']])
  })
})
