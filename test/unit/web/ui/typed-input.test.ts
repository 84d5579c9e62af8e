// Durations and thresholds as people type them.
import { expect, it } from 'vitest'
import { readThreshold } from '../../../../src/web/ui/graphs/typed-threshold.ts'
import { readRuleThreshold } from '../../../../src/web/ui/pages/draft/draft-threshold.ts'
import { emptyFields, settingsOf } from '../../../../src/web/ui/pages/targets/target-form.ts'
import { readEnd } from '../../../../src/web/ui/time/range-text.ts'
import { isDuration, normalDuration } from '../../../../src/web/ui/time/typed-duration.ts'

it.each([
  ...['1h 30m', '90 min', '1.5h', '1,5 h', '1 hour and 30 minutes', '1H 30min', '30m1h'].map((text) => [text, '1h30m']),
  ['.5 s', '500ms'],
  ['2 weeks', '14d'],
  [' 90m ', '90m'],
  ['1w', '1w'],
  ['0', '0'],
])('reads the duration %j as %s', (text, normal) => {
  expect([isDuration(text), normalDuration(text)]).toEqual([true, normal])
})

it.each(['', '90', '1h30', '1M', '1 month', '-5m', '1,000 s', 'h', '5m ago', 'in 5m'])(
  'refuses the duration %j',
  (text) => {
    expect(isDuration(text)).toBe(false)
  },
)

it('reads them in the fields of a target and of a time range', () => {
  const fields = { ...emptyFields, target: 'cron://backup', every: '1.5 days', grace: '90 min', name: '5 min' }
  expect(settingsOf(fields)).toMatchObject({ every: '1d12h', grace: '1h30m', name: '5 min' })
  expect(['now - 1h 30m', 'now-1.5h', 'now-soon'].map((text) => readEnd(text, 'start'))).toEqual([
    'now-90m',
    'now-90m',
    null,
  ])
})

it.each([
  ['80%', 'percent', 80],
  ['99.9 %', 'percentunit', 0.999],
  ['5GB', 'bytes', 5e9],
  ['5 gb', '', 5e9],
  ['5GiB', 'bytes', 5 * 2 ** 30],
  ['10 MB/s', 'binBps', 1e7],
  ['-1.5k', 'watt', -1500],
  ['5M', '', 5e6],
  ['5m', '', 300],
  ['500 ms', 's', 0.5],
  ['1.5s', 'ms', 1500],
  ['0s', '', 0],
])('reads the threshold %s for the unit %j', (text, unit, value) => {
  expect(readThreshold(text, unit)).toEqual({ value, problem: null })
})

it.each([
  ['80%', '', 'Write 0.8 if the values go from 0 to 1, or 80 if'],
  ['5GB', 'decmbytes', 'Write a plain number'],
  ['5m', 'bytes', 'Write a plain number'],
  ['5 apples', '', '“apples”'],
])('names the cure for the threshold %s and the unit %j', (text, unit, problem) => {
  expect(readThreshold(text, unit)).toEqual({ value: null, problem: expect.stringContaining(problem) })
})

it.each(['5', '1e3', '0xff', '5 * 1024', 'other_metric', 'Inf'])('leaves the threshold %s to PromQL', (text) => {
  expect(readThreshold(text, '')).toBeNull()
})

it.each([
  ['rate(errors_total[5m]) / rate(requests_total[5m])', 0.8],
  ['1 - avg(rate(node_cpu_seconds_total{mode="idle"}[5m]))', 0.8],
  ['cache_hit_ratio', 0.8],
  ['disk_used_percent / 100', 0.8],
  ['100 * (1 - free_bytes / size_bytes)', 80],
  ['100 - free_bytes / size_bytes * 100', 80],
  ['100.0 * used_bytes / size_bytes', 80],
  ['used_bytes / size_bytes * 100.0', 80],
  ['used_bytes / size_bytes * 1e2', 80],
  ['disk_used_percent / 100.0', 0.8],
  ['disk_used_percent{path="/var"}', 80],
  ['cpu_usage{path="/var"}', null],
  ['cpu_usage * 1000', null],
])('compares %s with 80 percent as %s', (query, value) => {
  expect(readRuleThreshold('80%', query)?.value).toBe(value)
})
