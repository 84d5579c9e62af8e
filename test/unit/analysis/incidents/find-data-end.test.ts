// Which resolutions count as an end of data. test/e2e/incident-outcomes.test.ts has the usual cases on a real server.
import { expect, it } from 'vitest'
import { readExpression } from '../../../../src/alerting/rules/expression.ts'
import { needOf } from '../../../../src/alerting/rules/selectors/needs.ts'
import { findDataEnd } from '../../../../src/analysis/incidents/find-data-end.ts'
import { labelsFromObject, labelsToObject, labelValue } from '../../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'

const minuteMs = 60_000

/** Each series has a character for each minute: a digit is a value, `x` a staleness marker, and `.` no sample. */
function sourceOf(all: readonly (readonly [Record<string, string>, string])[]) {
  const select = ({ matchers: [selector], startMs, endMs }) =>
    all.flatMap(([object, text]) => {
      const labels = labelsFromObject(object)
      const isMatch = compileMatchers(selector).every((one) => one.matches(labelValue(labels, one.name)))
      const last = text
        .split('')
        .findLastIndex((char, i) => char !== '.' && i * minuteMs >= startMs && i * minuteMs <= endMs)
      return isMatch && last >= 0 ? [{ labels, timeMs: last * minuteMs, value: Number(text[last]) }] : []
    })
  return {
    lookbackMs: 5 * minuteMs,
    series: async (selection) => select(selection).map(({ labels }) => labels),
    latest: async (selection) => select(selection).filter(({ value }) => !Number.isNaN(value)),
  }
}

const target = (instance: string, values: string, up: string, more = {}) =>
  [
    [{ __name__: 'used', job: 'node', instance, ...more }, values],
    [{ __name__: 'up', job: 'node', instance, ...more }, up],
  ] as const

/** The alert has left the result in minute 3. */
async function check(series, { expr = 'used > 5', labels = {}, resolvedMinute = 3, nowMinute = 20 } = {}) {
  const alert = {
    labels: labelsFromObject({ alertname: 'Full', ...labels }),
    seenAtMs: (resolvedMinute - 1) * minuteMs,
    keepFiringSinceMs: resolvedMinute === 3 ? null : 3 * minuteMs,
    resolvedAtMs: resolvedMinute * minuteMs,
  }
  const need = needOf(readExpression(expr, {} as never).expr)
  const finding = await findDataEnd(sourceOf(series), alert, need, nowMinute * minuteMs)
  if (finding.kind !== 'dataEnded') return finding.kind
  const { cause, target, hasOtherTargets } = finding.dataEnd
  return `${labelsToObject(target)['instance']} ${cause}${hasOtherTargets ? ', and others' : ''}`
}

const dead = target('a', '999x', '111000')
const healthy = target('b', '111111', '111111')
const ofA = { labels: { instance: 'a' } }
const ofTeam = { labels: { instance: 'a', team: 'x' } }
const kept = { ...ofA, resolvedMinute: 5 }
const ofSender = { ...ofA, expr: 'rate(used[2m]) > 0' }

// prettier-ignore
it.each([
  ['its target dies beside a healthy one', [...dead, ...healthy], ofA, 'a down'],
  ['it recovers, and dies during keep_firing_for', target('a', '9991x', '111100'), kept, 'recovered'],
  ['it dies, and returns healthy during keep_firing_for', target('a', '999x11', '111011'), kept, 'recovered'],
  ['a sum loses one of its targets', [...dead, ...healthy], { expr: 'sum(used) > 5' }, 'recovered'],
  ['a sum loses all', [...dead, ...target('b', '999x', '111000')], { expr: 'sum(used) > 5' }, 'a down, and others'],
  ['a target that was down returns', target('a', '', '000111'), { ...ofA, expr: 'up == 0' }, 'recovered'],
  ['a target that was down is removed', target('a', '', '000x'), { ...ofA, expr: 'up == 0' }, 'a gone'],
  ['an exception begins to apply', [...dead, ...healthy], { expr: 'up unless used{instance="a"}' }, 'recovered'],
  ['a sender may have died', target('a', '999', '111'), { ...ofSender, nowMinute: 4 }, 'undecided'],
  ['a sender has died', target('a', '999', '111'), ofSender, 'a gone'],
  ['a pushed series has no target', [dead[0]], ofA, 'recovered'],
  ['a recorded series has only a job', [[{ __name__: 'used', job: 'node' }, '999x'], dead[1]], {}, 'a down'],
  ["others have the rule's label", [...target('b', '1', '1', { team: 'y' }), ...dead], ofTeam, 'a down'],
  [
    'another sender has the same instance',
    [...target('a', '999x', '111000', { site: 'x' }), ...target('a', '111111', '111111', { site: 'y' })],
    { labels: { instance: 'a', site: 'x' } },
    'a down',
  ],
])('%s', async (_, series, options, expected) => {
  expect(await check(series, options)).toBe(expected)
})
