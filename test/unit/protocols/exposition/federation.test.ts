// The response of /federate does not depend on how its series are divided among the storage workers.
import { expect, it } from 'vitest'
import { federationPartSteps, federationPieces } from '../../../../protocols/exposition/federation.ts'
import { seriesText } from '../../../../protocols/exposition/metric-format.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { parseSeriesDescription } from '../../../../src/promql/promqltest/series-description.ts'

const [{ histogram }] = parseSeriesDescription('h {{schema:-53 count:3 sum:4 custom_values:[1] buckets:[1 2]}}').value
  .values

function partOf(series, format, reserve = () => {}) {
  const samples = {
    labels: series.map(({ labels }) => labels),
    times: new Float64Array(series.length).fill(5),
    values: new Float64Array(series.length).fill(1),
    histograms: series.map((one) => one.histogram ?? null),
  }
  return finishSteps(federationPartSteps(samples, format, reserve))
}

function responseOf(workers, format) {
  const parts = workers.map((series) => partOf(series, format))
  return Buffer.concat([...federationPieces(parts, format)])
}

const text = { kind: 'text', escaping: 'allow-utf-8', external: [] }

it('gives a family one header, although its series are in several workers', () => {
  const series = (name, i) => ({ labels: ['__name__', name, 'instance', i] })
  const workers = [[series('c', '1'), series('a', '2')], [], [series('b', '3'), series('a', '4')]]
  expect(responseOf(workers, text).toString().split('\n')).toEqual([
    '# TYPE a untyped',
    'a{instance="2"} 1 5',
    'a{instance="4"} 1 5',
    '# TYPE b untyped',
    'b{instance="3"} 1 5',
    '# TYPE c untyped',
    'c{instance="1"} 1 5',
    '',
  ])
})

it.each(['text', 'protobuf'])('has the same bytes in %s for any division, also with families of many runs', (kind) => {
  const format = { kind, escaping: 'underscores', external: ['region', 'eu'] }
  const series = Array.from({ length: 600 }, (_, i) => ({
    labels: ['__name__', i % 10 === 0 ? 'mixed.types' : 'large', 'i', `${i}`.repeat(400)],
    histogram: i % 30 === 0 ? histogram : null,
  }))
  let reserved = 0
  const { runs } = partOf(series, format, (bytes) => (reserved += bytes))
  expect(runs.filter(({ name }) => name === 'large').length).toBeGreaterThan(1)
  expect(reserved).toBe(runs.reduce((sum, { bytes }) => sum + bytes.length, 0))

  const whole = responseOf([series], format)
  for (const at of [1, 15, 300])
    expect(responseOf([series.slice(0, at), series.slice(at)], format).equals(whole)).toBe(true)
})

it.each(['plain', 'a"b', 'a\\b', 'a\nb', 'größe', '😀'])('quotes %j like the other expositions', (word) => {
  const pairs = ['instance', word, word, 'x']
  const [, line] = responseOf([[{ labels: ['__name__', word, ...pairs] }]], text)
    .toString()
    .split('\n')
  expect(line).toBe(`${seriesText(word, pairs)} 1 5`)
})
