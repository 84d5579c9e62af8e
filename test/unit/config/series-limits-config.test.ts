import { expect, it } from 'vitest'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { loadSeriesLimits } from '../../../src/config/series-limits-config.ts'

function load(text) {
  const problems = []
  return (
    loadSeriesLimits('limits.yml', { readFile: () => utf8Bytes(text) }, problems) ??
    problems.map(({ message }) => message).join('\n')
  )
}
const exceptions = (count) =>
  `limits: [{ by: a, except: { ${Array.from({ length: count }, (_, i) => `tenant-${i}: 100000`).join(', ')} } }]`

it('reads limits; an empty file has none', () => {
  expect(load('# nothing yet\n')).toEqual({ seriesMax: 0, labels: [] })
  expect(load('max_series: 5\nlimits:\n- { by: job, max_series: 2, except: { a: 0, 7: 3 }, enforce: false }')).toEqual({
    seriesMax: 5,
    labels: [{ by: 'job', seriesMax: 2, except: [['7', 3], ['a', 0]], isEnforced: false }], // prettier-ignore
  })
  expect(load(exceptions(3000)).labels[0].except).toHaveLength(3000)
})

it.each([
  ['max_series: -1', /-1/],
  ['max_series: 200.000', /"200.000" .* without separators/],
  ['max_series: 200,000', /"200,000" .* without separators/],
  ['max_series: 0.5', /without separators/],
  ['max_series: 0200', /leading zeros/],
  ['limits: [{ by: a, max_series: 1.500 }]', /without separators/],
  ['limits: [{ by: a, except: { shop: 200.000 } }]', /without separators/],
  ['limits: [{ by: a, except: { shop: 200,000 } }]', /"000" has no limit.* without separators/],
  ['limits: [{ by: a, except: { shop:200 } }]', /"shop:200" has no limit/],
  ['max_series: 5M', /5M/],
  ['limits: [{ max_series: 1 }]', /missing "by"/],
  ['limits: [{ by: job }]', /missing "max_series"/],
  ['limits: [{ by: __total__, max_series: 1 }]', /reserved/],
  ['limits: [{ by: a, max_series: 1 }, { by: a, max_series: 2 }]', /a second limit by "a"/],
  [exceptions(3500), /more than 65536/],
])('refuses file %#', (text, problem) => {
  expect(load(text)).toMatch(problem)
})

it.each(['200000', '200_000', '2e5', '0.200e6', '200000.0'])('reads the number %s', (text) => {
  expect(load(`max_series: ${text}`).seriesMax).toBe(200_000)
})

it('reads an exception with an empty value as no limit', () => {
  expect(load('limits: [{ by: a, except: { shop: } }]').labels[0].except).toEqual([['shop', 0]])
})

it('warns about documents that it ignores', () => {
  const warnings = []
  loadSeriesLimits('limits.yml', { readFile: () => utf8Bytes('limits: []\n---\nmax_series: 5') }, [], warnings)
  expect(warnings).toEqual([expect.stringContaining('only the first')])
})
