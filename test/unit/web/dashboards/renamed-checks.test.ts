// The history of renamed checks on their dashboard.
import { expect, it } from 'vitest'
import { runScript } from '../../../../src/promql/promqltest/runner.ts'
import { acrossRenames, availability } from '../../../../src/web/dashboards/own/renamed-checks.ts'
import { ownScripts } from '../../../support/promql/scripts.ts'

const formerName = 'promhive_target_former_name_timestamp_seconds'

// `shop` is down in minutes 1 to 4, and becomes `old` at 4:30. A new `shop` begins in minute 7. At 4:30, `db` gets
// another machine, and both of its series have a sample in minute 5. Nothing happens to `mail`.
const series = `load 1m
  probe_success{job="sites", instance="shop"} _ 0 0 0 0 stale _ 1 1 1 1
  probe_success{job="sites", instance="old"} _ _ _ _ _ 1x5
  ${formerName}{job="sites", instance="old", change="1", former_job="sites", former_instance="shop"} _ _ _ _ _ 270x5
  probe_success{job="checks", instance="db", machine="a"} _ 0 0 0 0 0 stale
  probe_success{job="checks", instance="db", machine="b"} _ _ _ _ _ 0 1x4
  ${formerName}{job="checks", instance="db", machine="b", change="1", former_job="checks", former_instance="db"} _ _ _ _ _ 270x5
  probe_success{job="checks", instance="mail", machine="c"} _ 0 1x8
`

function failuresOf(time: string, expr: string, instance: string, expected: readonly string[]) {
  const query = expr
    .replaceAll('$instance', instance)
    .replaceAll('$former', '(shop|db)')
    .replaceAll('$renamed', '(old|db)')
    .replaceAll('$__interval_ms', '30000')
    .replaceAll('$__interval', '30s')
    .replaceAll('${__to:date:seconds}', '600')
    .replaceAll('$__range', '15m')
  const script = `${series}\neval ${time} ${query}\n  ${expected.join('\n  ')}\n`
  const { evals, problem } = runScript(script, ownScripts[0].options)
  return [problem, ...evals.map((one) => one.problem)]
}

it('counts earlier outages for the renamed check, and not for the next one of its name', () => {
  const expected = [
    '{job="sites", instance="old"} 0.6',
    '{job="sites", instance="shop"} 1',
    `{job="checks", instance="db"} ${5 / 11}`,
    '{job="checks", instance="mail", machine="c"} 0.9',
  ]
  expect(failuresOf('instant at 10m', availability, '.*', expected)).toEqual([null, null])
})

it.each([
  ['old', '{job="sites", instance="old"} _ 0 0 0 0 1x5'],
  ['shop', '{job="sites", instance="shop"} _ _ _ _ _ _ _ 1 1 1 1'],
  ['db', '{job="checks", instance="db"} _ 0 0 0 0 0 1x4'],
])('draws one line for %s', (instance, expected) => {
  const expr = acrossRenames('avg', (selector) => `probe_success${selector}`)
  expect(failuresOf('range from 0 to 10m step 1m', expr, instance, [expected])).toEqual([null, null])
})
