import { CompletionContext } from '@codemirror/autocomplete'
import { ensureSyntaxTree } from '@codemirror/language'
import { EditorState } from '@codemirror/state'
import type { EditorView } from '@codemirror/view'
import { highlightTree, tagHighlighter, tags } from '@lezer/highlight'
import { PromQLExtension } from '@prometheus-io/codemirror-promql'
import { expect, it } from 'vitest'
import { mistakesOf, newerCompletion, promqlLanguage } from '../../../../src/web/ui/queries/promql-language.ts'

const promql = new PromQLExtension()
const open = (doc: string): EditorState => EditorState.create({ doc, extensions: [promqlLanguage] })

async function mistakes(query: string): Promise<string[]> {
  const opened = open(query)
  ensureSyntaxTree(opened, query.length, 5_000)
  // on a busy machine, the state was made before the whole text was parsed; the next state has the whole tree
  const { state } = opened.update({})
  const found = await mistakesOf(promql)({ state } as EditorView)
  return found.map(({ from, to, message }) => `${from}-${to} ${message}`)
}

it.each([
  'http.server.requests{service.name="api"}',
  'sum by (service.name, équipe) (rate(温度.total{場所="東京"}[5m:1m]))',
  '𐐀{𐐀="x"} + group.left + count.values + Inf.total',
  'a bitand 64 bitor on(instance) group_left(model) b',
  '5 bitxor 3',
  'bitand + 1',
  '1. + 1.e3 + 0X1F + 0x_ff_00 + 1_000.5',
  'vector(pi())',
  'histogram_quantile(pi( ) / 4, rate(a[5m])) # été. "',
  'a{b="é.c", d=\'0X1\', e=`1.`}',
  'a[MIN_OF(5m, Range()):STEP()] offset -Step()',
])('finds nothing wrong with %s', async (query) => expect(await mistakes(query)).toEqual([]))

it.each([
  'rate(a{job=~"$job"}[$__rate_interval])',
  'max_over_time(a[${__range}:$__interval] offset ${days}d) / $__range_s',
  'topk($n, sum by ($label) (rate(node_${kind}_total[[[step]]])))',
])('neither reports nor underlines the variables in %s', async (query) => {
  expect(await mistakes(query)).toEqual([])
  expect(String(promqlLanguage.parser.parse(query))).not.toContain('⚠')
})

it.each([
  ['sum(1) + rate(a{b="$c"}[$__rate_interval])', '4-5 expected type vector in aggregation expression, got scalar'],
  ['sum(pi())', '4-8 expected type vector in aggregation expression, got scalar'],
  ['cosh(1)', '5-6 expected type vector in call to function "cosh", got scalar'],
  ['été.x + sum(1)', '12-13 expected type vector in aggregation expression, got scalar'],
])('says where %s is wrong', async (query, mistake) => expect(await mistakes(query)).toEqual([mistake]))

it('colours functions, operators and modifiers', () => {
  const classes = tagHighlighter([
    { tag: tags.function(tags.variableName), class: 'function' },
    { tag: tags.keyword, class: 'keyword' },
    { tag: tags.modifier, class: 'modifier' },
    { tag: tags.operator, class: 'operator' },
  ])
  const query = 'count_values("v", mad_over_time(é.a[5m]) bitand fill(0) info(b) </ 5)'
  const found: string[] = []
  const tree = ensureSyntaxTree(open(query), query.length, 5_000)!
  highlightTree(tree, classes, (from, to, name) => void found.push(`${name} ${query.slice(from, to)}`))
  expect(found).toEqual([
    'keyword count_values',
    'function mad_over_time',
    'operator bitand',
    'modifier fill',
    'function info',
    'operator </',
  ])
})

it('completes newer operators, and values with line breaks', async () => {
  const labels = async (query: string): Promise<string[]> => {
    const found = await promql.getComplete().promQL(new CompletionContext(open(query), query.length, true))
    return newerCompletion(found!).options.map(({ label }) => label)
  }
  expect(await labels('é.a bitan')).toEqual(expect.arrayContaining(['atan2', 'bitand', 'bitor', 'bitxor']))
  expect(await labels('sum(ra')).not.toContain('bitand')
  const { options, validFor } = newerCompletion({
    from: 0,
    options: [{ label: 'a\r\nb', apply: 'a\r\nb' }, { label: 'c' }],
    validFor: /^[a-z]+$/,
  })
  expect(options.map(({ apply }) => apply)).toEqual(['a\\r\\nb', undefined])
  expect('http.sérver').toMatch(validFor as RegExp)
})
