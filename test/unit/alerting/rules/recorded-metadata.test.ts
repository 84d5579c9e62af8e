// The type and unit that a recording rule derives from its expression and its samples.
import { expect, it } from 'vitest'
import { counterReset } from '../../../../src/core/model/histogram.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { readExpression } from '../../../../src/alerting/rules/expression.ts'
import { keepsSeries, recordedMetadata } from '../../../../src/alerting/rules/recorded-metadata.ts'

const keeps = (text) => keepsSeries(readExpression(text, allFeatures).expr)

it.each([
  '(X)',
  'topk(1, X)',
  'X and sum(b)',
  'X unless sum(b)',
  'X or b',
  'b or X',
  'X > 1',
  '1 < X',
  'sort(X)',
  'label_replace(X, "l", "", "", "")',
  'label_join(X, "l", "", "m")',
])('%s keeps series if X does', (text) => {
  expect(['a', 'sum(a)'].map((inner) => keeps(text.replace('X', inner)))).toEqual([true, false])
})

it.each([
  '1',
  '-a',
  'a + 1',
  'a > bool 1',
  'a > b',
  'abs(a)',
  'label_join(a, "__name__", "", "m")',
  'label_join(a, "__unit__", "", "m")',
])('%s makes new series', (text) => {
  expect(keeps(text)).toBe(false)
})

const labelled = { __name__: 'a_total', __type__: 'summary', __unit__: 'bytes' }
const given = (type, unit = '') => ({ given: { type, unit, help: '' } })

it.each([
  [{ keepsSeries: null }, labelled, null, 'unknown', ''],
  [{ keepsSeries: false }, labelled, null, 'gauge', ''],
  [{}, labelled, null, 'summary', 'bytes'],
  [{}, { __type__: 'summary' }, null, 'gauge', ''],
  [{ isLabelled: false }, labelled, null, 'counter', ''],
  [given('info', 'seconds'), labelled, null, 'info', 'seconds'],
  [{}, { __name__: 'a_bucket' }, null, 'histogram', ''],
  [{}, { __name__: 'a_info' }, null, 'info', ''],
  [{}, { __name__: 'a_sum' }, null, 'gauge', ''],
  [{}, { __name__: 'a_bucket' }, 'gauge', 'gaugehistogram', ''],
  [given('counter'), labelled, 'unknown', 'histogram', 'bytes'],
  [given('histogram'), {}, 'gauge', 'histogram', ''],
  [given('gaugehistogram'), {}, 'unknown', 'gaugehistogram', ''],
])('the rule %j gives %j with the histogram %s the type %s', (rule, labels, reset, type, unit) => {
  const histogram = reset && { counterReset: counterReset[reset] }
  expect(
    recordedMetadata(
      { given: null, keepsSeries: true, isLabelled: true, ...rule },
      labelsFromObject(labels),
      histogram,
    ),
  ).toEqual({
    type,
    unit,
    help: '',
  })
})
