import { expect, it } from 'vitest'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { withExternalLabels } from '../../../src/promql/external-labels.ts'
import { parseExpr } from '../../../src/promql/parse/parse.ts'
import { printExpr } from '../../../src/promql/print.ts'

const labelled = (inner: string): string => `label_replace(${inner}, "cluster", "e$$u", "cluster", "")`

it.each([
  ['up', labelled('up')],
  ['up{cluster="e$u"}', labelled('up{cluster=~"(?:e\\\\$u)|"}')],
  ['up{cluster="us"}', labelled('up{cluster="us"}')],
  ['up{cluster!="e$u"}', labelled('up{cluster!="",cluster!="e$u"}')],
  ['up{cluster!=""}', labelled('up')],
  ['up{cluster!~"us|"}', labelled('up{cluster!~"us"}')],
  ['{cluster="e$u"}', labelled('{__name__=~".+",cluster=~"(?:e\\\\$u)|"}')],
  ['up{cluster!~"|us.*"}', labelled('up{cluster!~"us.*"}')],
  ['up{cluster!~"(us.*|asia.+)?"}', labelled('up{cluster!~"us.*|asia.+"}')],
  // nothing above looks at the label
  ['sum by (job) (rate(up[5m]))', 'sum by (job) (rate(up[5m]))'],
  ['sum by (cluster) (rate(up[5m]))', `sum by (cluster) (${labelled('rate(up[5m])')})`],
  ['sum without (cluster) (up)', 'sum without (cluster) (up)'],
  ['time() - timestamp((up))', `time() - ${labelled('timestamp((up))')}`],
  ['topk(3, up)', `topk(3, ${labelled('up')})`],
  ['a / on (cluster) b', `${labelled('a')} / on (cluster) ${labelled('b')}`],
  ['sum(a) / 2', 'sum(a) / 2'],
  ['max_over_time(up[5m:1m])', `max_over_time(${labelled('up')}[5m:1m])`],
  ['absent(up{cluster="e$u",job="a"})', labelled('absent(up{cluster=~"(?:e\\\\$u)|",job="a"})')],
  [
    'sum(label_replace(up, "a", "$1", "cluster", "(.*)"))',
    `sum(label_replace(${labelled('up')}, "a", "$1", "cluster", "(.*)"))`,
  ],
])('%s', (query, wanted) => {
  const { expr } = parseExpr(query, promqlFeatures(new Set()))
  expect(printExpr(withExternalLabels(expr!, ['cluster', 'e$u']))).toBe(wanted)
})

it('refuses a pattern that would silently exclude the own series', () => {
  const { expr } = parseExpr('up{cluster!~"a*b*"}', promqlFeatures(new Set()))
  expect(() => withExternalLabels(expr!, ['cluster', 'eu'])).toThrow('also matches the empty text')
})
