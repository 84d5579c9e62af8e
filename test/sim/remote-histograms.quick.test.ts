// With promql-native-histograms-as-classic, selectors for classic series also find the native histograms of other
// servers.
import { expect, it } from 'vitest'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject, labelValue, printLabels } from '../../src/core/model/labels.ts'
import { compileMatchers } from '../../src/core/model/matching.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { parseTestHistogram } from '../../src/promql/promqltest/series-description.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { withRemoteRead } from '../../src/storage/query/remote-read/queryable.ts'

const nowMs = 1_699_999_920_000
const { histogram } = parseTestHistogram('{{schema:-53 custom_values:[1 5] count:6 sum:20 buckets:[1 2 3]}}').value
const times = Float64Array.of(nowMs)
const theirs = [
  {
    labels: labelsFromObject({ __name__: 'wait', job: 'native' }),
    times,
    values: Float64Array.of(20),
    histograms: [histogram],
  },
  {
    labels: labelsFromObject({ __name__: 'wait_count', job: 'classic' }),
    times,
    values: Float64Array.of(7),
    histograms: null,
  },
]
const matching = ({ matchers }) =>
  theirs.filter(({ labels }) => compileMatchers(matchers).every((one) => one.matches(labelValue(labels, one.name))))
const remote = { isOn: true, read: async (wanted) => ({ series: wanted.map(matching), warnings: [] }) }

it.each([
  ['wait_count', true, ['{__name__="wait_count", job="classic"} 7', '{__name__="wait_count", job="native"} 6']],
  ['wait_bucket{le="5.0"}', true, ['{__name__="wait_bucket", job="native", le="5.0"} 3']],
  ['sum(wait_sum) + count(wait) + sum(wait_count)', true, ['{} 34']],
  ['wait_count', false, ['{__name__="wait_count", job="classic"} 7']],
])('%s, with the feature: %s', async (query, nativeAsClassic, expected) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), nowMs, { ...smallWorld, shards: 4, workers: 2 })
  const storage = (await world.open())!
  const service = new QueryService({
    workers: storage.workers,
    queryable: withRemoteRead(shardsQueryable(storage), remote),
    clock: world.clock,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    promql: { ...allFeatures, nativeAsClassic },
    log: { isOn: false } as never,
    active: { insert: () => 0, remove: () => {} } as never,
    timeoutMs: 60_000,
    concurrencyMax: 1,
    samplesMax: 1e6,
    lookbackMs: 300_000,
    evaluationIntervalMs: () => 60_000,
    costLimits: () => null,
  })
  const { labels, values } = (await world.run(service.ruleQuery(query, nowMs, new Cancel())))!
  await world.run(storage.close())
  expect(labels.map((one, i) => `${printLabels(one)} ${values[i]}`).sort()).toEqual(expected)
})
