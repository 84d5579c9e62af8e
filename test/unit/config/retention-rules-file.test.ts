import { expect, it } from 'vitest'
import { printRetentionRules } from '../../../src/config/retention/print-rules.ts'
import { parseRetentionRules } from '../../../src/config/retention/rules-file.ts'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'
import { ruleFinder } from '../../../src/core/model/retention-rules.ts'
import { printProblem } from '../../../src/core/schema/problem.ts'

const dayMs = 86_400_000
const parse = (text: string) => parseRetentionRules(text, { path: 'r.yml', generalMs: 730 * dayMs })
const listOf = (...rules: string[]) => `rules:\n${rules.map((rule) => `  - ${rule}\n`).join('')}`

it('gives each series its first matching rule', () => {
  const { rules, warnings } = parse(
    listOf(`{ match: '{__name__=~"slo:.*|up"}', time: 2y }`, `{ match: '{job="dev"}', time: 3d }`),
  )
  expect(warnings).toEqual([])
  expect(rules).toMatchObject({ delayMs: 2 * dayMs, rules: [{ timeMs: 730 * dayMs }, { timeMs: 3 * dayMs }] })
  const series = [
    ['__name__', 'up', 'job', 'dev'],
    ['__name__', 'x', 'job', 'dev'],
    ['__name__', 'x'],
  ]
  expect(series.map(ruleFinder(rules!.rules))).toEqual([0, 1, null])
})

it.each([
  ['{ time: 3y }', /^r.yml:2:\d+: rules\[0\].time: 3y is longer than .* 2y.*Raise --storage.tsdb.retention.time/],
  ['{ match: up }', /^r.yml:2:.*missing "time"/],
  ['{ time: 0s }', /greater than 0/],
  ['{ time: 30 }', /^r.yml:2:/],
  [`{ match: '', time: 1d }`, /selector is empty/],
  ['{ match: , time: 1d }', /selector is empty/],
  [`{ match: '{}', time: 1d }`, /selector is empty/],
  ['{ match: {job="dev"}, time: 1d }', /in quotes/],
  [`{ match: 'rate(up[5m])', time: 1d }`, /not a valid series selector/],
  [`{ match: '{a=~"("}', time: 1d }`, /not a valid series selector/],
  ['{ matches: up, time: 1d }', /matches/],
  ['{ time: 1d }\n---\nrules: []', /several YAML documents/],
])('refuses %s', (rule, message) => {
  const { rules, problems } = parse(listOf(rule))
  expect(rules).toBeNull()
  expect(problems.map(printProblem)).toEqual([expect.stringMatching(message)])
})

it.each([
  ['{job="a"}', '{job="a",env="b"}', true],
  ['{job=~"a.*"}', '{job=~"ab|ac"}', true],
  ['{job!="a"}', '{job=~"b.*"}', true],
  ['{job="a",env="b"}', '{job="a"}', false],
  ['{job="a"}', '{job!="a"}', false],
  ['{job!="a"}', '{job=~"a.*"}', false],
])('%s hides %s: %s', (first, second, isHidden) => {
  const { warnings } = parse(listOf(`{ match: '${first}', time: 1d }`, `{ match: '${second}', time: 2d }`))
  expect(warnings).toEqual(isHidden ? [expect.stringMatching(/^r.yml:3:.*rules\[0\] matches all/)] : [])
})

it('warns of a rule after one for all series, and of minutes', () => {
  expect(parse(listOf('{ time: 1m }', '{ match: up, time: 1y }')).warnings).toEqual([
    expect.stringContaining('1m means minutes'),
    expect.stringContaining('has no effect'),
  ])
})

it.each([
  ['60m', '60m'],
  ['120m', '120m'],
  ['1y6m', '6m'],
  ['2h', null],
  ['500ms', null],
])('warns that the time %s may mean months: %s', (time, minutes) => {
  const warnings = minutes === null ? [] : [expect.stringContaining(`: ${minutes} means minutes`)]
  expect(parse(listOf(`{ time: ${time} }`)).warnings).toEqual(warnings)
})

it('is refused beside a bucket', () => {
  expect(JSON.stringify(parseServeFlags(['--storage.retention.file=r.yml', '--objstore.config-file=b.yml']))).toContain(
    'cannot be used with a bucket',
  )
})

it.each([`{job='it', path=~"a\\\\.b # c"}`, '{job="a",\n  team="b"}', ''])('reads the printed rule for %j', (match) => {
  const read = (source: string) => parseRetentionRules(source, { path: '', generalMs: 0 }).rules
  const rules = read(JSON.stringify({ rules: [{ ...(match !== '' && { match }), time: '36h' }], delay: '1h' }))!
  expect(rules.rules).toHaveLength(1)
  expect(read(printRetentionRules(rules))).toEqual(rules)
})
