// The restarts, new versions and alerts that graphs mark.
import { expect, it } from 'vitest'
import { alertMarks, targetMarks } from '../../../../../src/web/ui/dashboard/find-marks.ts'
import { marksFor } from '../../../../../src/web/ui/dashboard/page-marks.ts'

/** A step every 100 s from 100 s; `_` stands for no value. */
const series = (values, labels = {}) => ({
  metric: { job: 'shop', ...labels },
  values: values.split(' ').flatMap((value, i) => (value === '_' ? [] : [[100 * (i + 1), value]])),
})

// prettier-ignore
it.each([
  ['a restart', '5 150 150', { a: '1 1 1' }, ['150 shop started']],
  ['a deployment and its rollback', '5 150 250', { a: '1 0 1', b: '_ 1 0' }, ['150 shop: version b', '250 shop: version a']],
  ['both within one step', '5 150 150', { a: '1 1 1', b: '_ 0 _' }, ['150 shop: version b', '150 shop: version a']],
  ['a deployment after an outage', '5 5 _ 350', { a: '1 0 _ _', b: '_ _ _ 1' }, ['350 shop: version b']],
  ['a deployment without a start time', '_', { a: '1 0', b: '_ 1' }, ['200 shop: version b']],
  ['nothing for an outage', '5 5 _ 5', { a: '1 0 _ 1' }, []],
  ['nothing for two versions at once', '_', { a: '_ 1 1', b: '_ 1 1' }, []],
])('marks %s', (_, starts, versions, expected) => {
  const marks = targetMarks([series(starts)], Object.entries(versions).map(([version, values]) => series(values, { version })))
  expect(marks.filter(({ fromMs }) => fromMs > 5_000).map(({ fromMs, text }) => `${fromMs / 1000} ${text}`)).toEqual(expected)
})

// prettier-ignore
it.each([
  ['once, at the times of its incident', '_ _ 1 1', {}, []],
  ['once, if its samples have the external labels', '_ _ 1 1', { cluster: 'here', replica: 'a' }, []],
  ['beside that of another server', '1 _ 1 1', { cluster: 'there' }, ['100-100', '300-400']],
  ['also at times that the record lacks', '1 1 1 1 _ _ _ 1', {}, ['100-200', '800-800']],
])('marks an alert %s', (_, values, labels, sampled) => {
  const incident = { labels: { alertname: 'Down', job: 'shop' }, addedLabels: { cluster: 'here' }, firedMs: 250_000, endMs: 320_000 }
  const marks = alertMarks([incident], [series(values, { alertname: 'Down', ...labels })], 100_000)
  expect(marks.map(({ fromMs, toMs }) => `${fromMs / 1000}-${toMs / 1000}`)).toEqual(['250-320', ...sampled])
})

it.each([
  { matchers: 'instance="web.1"', expected: ['web.1'] },
  { matchers: 'instance="db|web.1"', expected: [] },
  { matchers: String.raw`instance=~"(db|web\\.1)"`, expected: ['web.1', 'db'] },
  { matchers: 'instance=~"web|b"', expected: [] },
  { matchers: 'job="shop", instance=~"web.*"', expected: ['web.1', 'web-1'] },
  { matchers: 'job="shop", instance=~"mail.*"', expected: [] },
  { matchers: 'job="shop", instance=~".*"', expected: ['web.1', 'web-1', 'db'] },
  { matchers: 'instance=~".+"', expected: [] },
  { matchers: 'instance=~"(.+)+"', expected: [] },
  { matchers: 'instance=~"("', expected: [] },
])('gives a panel with $matchers the marks of $expected', ({ matchers, expected }) => {
  const all = ['web.1', 'web-1', 'db'].map((instance) => ({ text: instance, labels: { job: 'shop', instance } }))
  const { marks } = marksFor(all, [{ expr: `up{${matchers}}` }], 'graph')
  expect(marks.map(({ text }) => text)).toEqual(expected)
})

it.each([
  { pattern: '.*web.*', expected: ['web1'] },
  { pattern: 'db|web.*|mail.*|shop.*', expected: ['web1', 'db'] },
  { pattern: '.*w.*b.*', expected: [] },
])('gives $pattern the marks of $expected beside a target with a long name', ({ pattern, expected }) => {
  const instances = ['web1', 'db', 'https://shop.example.org/api/v2/health?check=database']
  const all = instances.map((instance) => ({ text: instance, labels: { instance } }))
  const { marks } = marksFor(all, [{ expr: `up{instance=~"${pattern}"}` }], 'graph')
  expect(marks.map(({ text }) => text)).toEqual(expected)
})
