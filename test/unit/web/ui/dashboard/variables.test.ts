// Which value a variable has, and how it is written where it stands.
import { describe, expect, it } from 'vitest'
import { optionsOf, optionsRequestOf, valuesForLabels } from '../../../../../src/web/ui/dashboard/variables/options.ts'
import {
  chosenOf,
  inExpression,
  inOrder,
  inPattern,
  readable,
} from '../../../../../src/web/ui/dashboard/variables/variables.ts'

const variable = (more = {}) => ({
  name: 'x',
  label: '',
  kind: 'query',
  query: '',
  pattern: '',
  sort: 0,
  isMulti: false,
  hasAll: false,
  allValue: '',
  current: [],
  options: [],
  auto: null,
  isHidden: false,
  ...more,
})
const options = ['a.1', 'b', 'c"d'].map((value) => ({ text: value.toUpperCase(), value }))
const held = (chosen, more = {}) => ({ x: { variable: variable(more), options, chosen } })

describe('in an expression', () => {
  it.each([
    ['one value as it is', 'm{l="$x"}', ['a.1'], {}, 'm{l="a.1"}'],
    ['one of several after =', 'm{l="$x"}', ['a.1'], { isMulti: true }, 'm{l="a.1"}'],
    [
      'several after =',
      'm{l="$x", k!="${x}"}',
      ['a.1', 'b'],
      { isMulti: true },
      'm{l=~"(a\\\\.1|b)", k!~"(a\\\\.1|b)"}',
    ],
    ['several after =~', 'm{l=~"$x"}', ['a.1', 'b'], { isMulti: true }, 'm{l=~"(a\\\\.1|b)"}'],
    ['all as the file says it', 'm{l=~"$x"}', ['$__all'], { hasAll: true, allValue: '.+' }, 'm{l=~".+"}'],
    ['all after =', 'm{l="$x"}', ['$__all'], { hasAll: true, allValue: '.+' }, 'm{l=~".+"}'],
    ['a part of a value', 'm{l=~"$x-.*"}', ['b'], { isMulti: true }, 'm{l=~"b-.*"}'],
    ['the old form', 'm{l="[[x]]"}', ['b'], {}, 'm{l="b"}'],
    ['a format', 'm{l=~"${x:pipe}"} ${x:csv}', ['b', 'c'], { isMulti: true }, 'm{l=~"b|c"} b,c'],
    ['a quote', 'm{l="$x"}', ['c"d'], {}, 'm{l="c\\"d"}'],
    ['a quote in a pattern', 'm{l=~"$x"}', ['c"d', 'b'], { isMulti: true }, 'm{l=~"(c\\"d|b)"}'],
    ['single quotes', "m{l='$x', k=~'$x'}", ["c'd"], { isMulti: true }, "m{l='c\\'d', k=~'c\\'d'}"],
    ['a line break', 'm{l="$x"}', ['c\nd'], {}, 'm{l="c\\nd"}'],
    ['a raw string', 'm{l=~`$x`}', ['a.1'], { isMulti: true }, 'm{l=~`a\\.1`}'],
    ['a backslash', 'm{l="$x", k=~"$x"}', ['C:\\'], { isMulti: true }, 'm{l="C:\\\\", k=~"C:\\\\\\\\"}'],
    ['a value that looks like a variable', 'm{l="$x"}', ['a$x'], { isMulti: true }, 'm{l="a$x"}'],
    ['a whole matcher', 'm{k="1", $x, j="2"}', ['l="b"'], {}, 'm{k="1", l="b", j="2"}'],
    ['no value', 'm{l="$x"}', [], {}, 'm{l=""}'],
    ['what nobody knows', 'm{l="$y"}[$z]', ['b'], {}, 'm{l="$y"}[$z]'],
  ])('%s', (_, text, chosen, more, expected) => {
    expect(inExpression(text, held(chosen, more))).toBe(expected)
  })
})

it('titles have what people read', () => {
  expect(readable('$x and ${x:raw}', held(['b'], {}))).toBe('B and b')
  expect(readable('$x', held(['$__all'], { hasAll: true }))).toBe('All')
})

it.each([
  ['the address', { current: ['b'] }, ['a.1'], false, ['a.1']],
  ['the address, also where it is no option', {}, ['gone'], false, ['gone']],
  ['an option, once another variable was changed', {}, ['gone'], true, ['a.1']],
  ['the first in the address, if only one is allowed', {}, ['b', 'a.1'], false, ['b']],
  ['what was saved', { current: ['b'] }, null, false, ['b']],
  ['all, where what was saved has gone', { current: ['gone'], hasAll: true }, null, false, ['$__all']],
  ['the first option', { current: ['gone'] }, null, false, ['a.1']],
])('the value is %s', (_, more, address, mustExist, expected) => {
  expect(chosenOf(variable(more), options, address, mustExist)).toEqual(expected)
})

it.each([
  ['label_values(up{a="b, c"}, job)', 'api/v1/label/job/values', 'up{a="b, c"}'],
  ['label_values(job)', 'api/v1/label/job/values', undefined],
  ['label_names()', 'api/v1/labels', undefined],
  ['metrics(node_)', 'api/v1/label/__name__/values', '{__name__=~".*(?:node_).*"}'],
  ['up{a="b"}', 'api/v1/series', 'up{a="b"}'],
])('%s asks %s', (query, path, match) => {
  const question = optionsRequestOf(query, 1000, 2000)
  expect([question.path, question.parameters['match[]']]).toEqual([path, match])
})

it.each([
  [1, ['10', '9', 'B', 'a']],
  [2, ['a', 'B', '9', '10']],
  [3, ['B', 'a', '9', '10']],
  [5, ['10', '9', 'a', 'B']],
  [7, ['9', '10', 'a', 'B']],
])('options in order %s', (sort, expected) => {
  expect(optionsOf(['B', '10', 'a', '9', '9'], null, sort).map(({ value }) => value)).toEqual(expected)
})

it('are loaded after those that they ask for, also in a circle', () => {
  const a = variable({ name: 'a', query: 'f($b)' })
  const b = variable({ name: 'b', query: 'f($a)' })
  const c = variable({ name: 'c', query: 'f($b)' })
  expect(inOrder([a, b, c]).map((wave) => wave.map(({ name }) => name))).toEqual([['a'], ['b'], ['c']])
  expect(inOrder([c, variable({ name: 'b' })]).map((wave) => wave.map(({ name }) => name))).toEqual([['b'], ['c']])
})

it('take the labels of an alert by what they ask for', async () => {
  const found = await valuesForLabels(
    [
      variable({ name: 'node', query: 'label_values(up{a="b"}, instance)' }),
      variable({ name: 'job', query: 'label_values(job)' }),
    ],
    { instance: 'h:9', other: 'x' },
  )
  expect(found).toEqual([['node', 'h:9']])
})

it.each([
  [['db'], { job: 'node', name: 'db', node: 'h' }],
  [['db', 'web'], { job: 'node', node: 'h' }],
])('look up a label that an alert lacks, and use it if %j is one value', async (names, expected) => {
  const variables = [
    variable({ name: 'job', query: 'label_values(info, job)' }),
    variable({ name: 'name', query: 'label_values(info{job="$job"}, nodename)' }),
    variable({
      name: 'node',
      query: 'label_values(info{job="$job", nodename="$name"}, instance)',
      pattern: '/([^:]+):.*/',
    }),
  ]
  const requests = []
  const found = await valuesForLabels(
    variables,
    { job: 'node', instance: 'h:9', severity: 'page' },
    async (...request) => (requests.push(request), names),
  )
  expect(Object.fromEntries(found)).toEqual(expected)
  expect(requests).toEqual([['nodename', 'info{job="node",instance="h:9"}']])
})

it('are escaped once in the pattern of another variable', () => {
  expect(inPattern('/l="$x"/', held(['a.1', 'b'], { isMulti: true }))).toBe('/l="(a\\.1|b)"/')
})

it('formats the ends of the time range as dates', () => {
  const range = { __from: '1594671549254', __to: '1594672349254' }
  expect(inExpression('up @ ${__to:date:seconds} > $__from', range)).toBe('up @ 1594672349 > 1594671549254')
  expect(inExpression('${__from:date} ${__to:date:iso}', range)).toBe(
    '2020-07-13T20:19:09.254Z 2020-07-13T20:32:29.254Z',
  )
})

it.each([
  ['${v:csv}', "a.b,c'd"],
  ['${v:join:; }', "a.b; c'd"],
  ['${v:distributed}', "a.b,v=c'd"],
  ['${v:html}', 'a.b, c&#39;d'],
  ['${v:json}', `["a.b","c'd"]`],
  ['${v:lucene}', `("a.b" OR "c'd")`],
  ['${v:sqlstring}', "'a.b','c''d'"],
  ['${v:percentencode}', '%7Ba.b%2Cc%27d%7D'],
  ['${v:uriencode}', '%7Ba.b,c%27d%7D'],
  ['${v:customqueryparam:p:x}', 'p=xa.b&p=xc%27d'],
  ['${v:unknown}', "{a.b,c'd}"],
  ['${__to:date:YYYY:M}', '2023:11'],
  ['$constructor', '$constructor'],
])('the format in %s gives %s', (text, expected) => {
  const v = { variable: { name: 'v', isMulti: true, allValue: '' }, options: [], chosen: ['a.b', "c'd"] }
  expect(inExpression(text, { v, __to: '1700000000000' })).toBe(expected)
})
