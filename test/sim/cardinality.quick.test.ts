// What grew, over a real storage with one worker and with several, also after a restart.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { seriesGrowth, tsdbStatus } from '../../src/server/prometheus/cardinality-backend.ts'
import { queryLanguage } from '../../src/server/prometheus/language.ts'
import { compileRegex } from '../../src/core/model/regex.ts'
import { parseRetentionRules } from '../../src/config/retention/rules-file.ts'
import { ruleFinder } from '../../src/core/model/retention-rules.ts'
import { dropRule, retentionRule } from '../../src/web/ui/queries/metric-rules.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { parse } from 'yaml'

const startMs = 1_699_999_920_000
const language = queryLanguage(stableFeatures)

it.each([1, 2])('%i workers', async (workers) => {
  const options = { ...smallWorld, chunkRangeMs: 7_200_000, walSegmentBytes: 1 << 20, workers }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, options)
  let storage = await world.open()
  const append = (name, job, length) => {
    const labels = (i) => labelsFromObject({ __name__: name, job, user_id: `${i}`, code: `${i % 3}` })
    const handles = Uint32Array.from({ length }, (_, i) => storage.appender.open(labels(i)))
    return world.run(
      storage.appender.append({
        length,
        handles,
        values: new Float64Array(length),
        times: null,
        timeMs: world.clock.nowMs(),
      }),
    )
  }
  await append('large', 'node', 500)
  await append('requests', 'shop', 5)
  await world.clock.advance(60_000)
  await append('requests', 'shop', 300)
  await append('small', 'node', 10)
  await world.run(storage.close())
  storage = await world.open()

  const all = { limit: 10, matchers: [], focusLabel: 'job' }
  const source = shardsQueryable(storage)
  const growth = (fromMs, scope) =>
    world.run(seriesGrowth(source, { ...all, scope }, { fromMs, settlingMs: 20_000 }, new Cancel()))
  const status = (selector, scope) =>
    world.run(
      tsdbStatus(
        source,
        { limit: 1, matchers: [language.selector(selector)], focusLabel: 'code', scope },
        new Cancel(),
      ),
    )
  expect(await growth(startMs - 3_600_000)).toMatchObject({
    sinceMs: startMs + 20_000,
    addedSeries: 305,
    seriesByMetricName: [{ name: 'requests', added: 295, value: 300 }, { name: 'small', added: 10, value: 10 }],
    seriesByFocusLabelValue: [{ name: 'shop', added: 295, value: 300 }, { name: 'node', added: 10, value: 510 }],
    cause: { metric: 'requests', job: 'shop', label: 'user_id', labelValues: 295 },
  }) // prettier-ignore
  expect(await growth(world.clock.nowMs() + 1)).toMatchObject({ addedSeries: 0, seriesByMetricName: [], cause: null })
  expect(await status('requests')).toMatchObject({
    numSeries: 810,
    numLabelPairs: 508,
    totalSeries: 300,
    seriesCountByFocusLabelValue: [{ value: 100 }],
  })

  const tenant = language.selector('{job="node"}')
  expect(await growth(0, tenant)).toMatchObject({ sinceMs: 0, addedSeries: 10, cause: { metric: 'small' } })
  expect(await status('small', tenant)).toMatchObject({
    numSeries: 510,
    totalSeries: 10,
    numLabelPairs: 0,
    chunkCount: 0,
    minTimeMs: 0,
  })
  expect(await status('requests', tenant)).toMatchObject({ totalSeries: 0, seriesCountByMetricName: [] })
  await world.run(storage.close())
})

it('the relabelling rule drops exactly the given metrics', () => {
  const names = ['http.server.duration', 'on', 'a"b\\c|d']
  const [rule] = parse(dropRule(names)).metric_relabel_configs
  expect(rule).toMatchObject({ source_labels: ['__name__'], action: 'drop' })
  const regex = compileRegex(rule.regex, { anchored: true })
  expect([...names, 'http_server_duration', 'd'].filter((name) => regex.test(name))).toEqual(names)
})

it('the retention rule matches exactly the given metrics', () => {
  const names = ['http.server.duration', "it's", 'a"b\\c|d']
  const { rules } = parseRetentionRules(`rules:\n${retentionRule(names, 3)}\n`, { path: 'rules.yml', generalMs: 0 })
  const ruleOf = ruleFinder(rules.rules)
  const matches = (name) => ruleOf(labelsFromObject({ __name__: name })) !== null
  expect([...names, 'http_server_duration', 'd'].filter(matches)).toEqual(names)
  expect(rules.rules.map(({ timeMs }) => timeMs)).toEqual([3 * 86_400_000])
})
