import { expect, it } from 'vitest'
import { checkStatus, serviceState } from '../../../../src/analysis/status-page/states.ts'

const target = { intervalMs: 60_000, timeoutMs: 10_000 }

/** A character for each minute up to now: a success, a failure (x), the end of the series ($) or no sample (_). */
function seriesOf(minutes: string) {
  const values = { '.': 1, x: 0, $: NaN }
  const samples = minutes
    .split('')
    .flatMap((char, index) => (char === '_' ? [] : [[(index + 1 - minutes.length) * 60_000, values[char]]]))
  return { times: Float64Array.from(samples, ([ms]) => ms), values: Float64Array.from(samples, ([, value]) => value) }
}

it.each([
  ['a success', '...', undefined, false, 'up'],
  ['a failure before its alert fires', '.xxxxxxxx', 'pending', false, 'up'],
  ['a firing alert, even between failures', '.xx.', 'firing', false, 'down'],
  ['a short failure without a rule', '..xxx', undefined, false, 'up'],
  ['a long failure without a rule', '.xxxxxx', undefined, false, 'down'],
  ['an alert that is missing while its rule moves', '.xx', undefined, true, 'down'],
  ['only failures, as after a long stop', 'xx', 'pending', false, 'unknown'],
  ["an alert that may be a namesake's", '...', 'ambiguous', false, 'unknown'],
  ['that alert and one failure', '..x', 'ambiguous', false, 'unknown'],
  ['that alert and a long failure', '.xxxxxx', 'ambiguous', false, 'down'],
  ['a recovery', 'xx.', undefined, true, 'up'],
  ['a check that cannot run', '..$', undefined, false, 'unknown'],
  ['one missed check', '..__', undefined, false, 'up'],
  ['an old result', '..___', undefined, false, 'unknown'],
  ['no result', '_', undefined, false, 'unknown'],
  ['changed labels', '.$ _.', undefined, false, 'up'],
])('%s', (_, minutes, alert, wasDown, expected) => {
  const facts = { target, series: minutes.split(' ').map(seriesOf), alert, wasDown, observedSinceMs: -Infinity }
  expect(checkStatus(facts, 0).state).toBe(expected)
})

it.each([
  ['.xxx', undefined, 'unknown'],
  ['.xxx', 'pending', 'unknown'],
  ['.xxx', 'firing', 'down'],
  ['.xx.', undefined, 'up'],
  ['...x', 'pending', 'up'],
])('a server that has started 30 s ago shows %s with the alert %s as %s', (minutes, alert, expected) => {
  const facts = { target, series: [seriesOf(minutes)], alert, wasDown: false, observedSinceMs: -30_000 }
  expect(checkStatus(facts, 0).state).toBe(expected)
})

it.each([
  ['up up', 'up'],
  ['up unknown', 'unknown'],
  ['down unknown', 'partial'],
  ['down down', 'down'],
  ['down* up', 'maintenance'],
  ['up* down', 'partial'],
])('a service with the checks %s, * in maintenance, is %s', (checks, expected) => {
  const facts = checks.split(' ').map((text) => ({ state: text.replace('*', ''), isInMaintenance: text.includes('*') }))
  expect(serviceState(facts)).toBe(expected)
})
