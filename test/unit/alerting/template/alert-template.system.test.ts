import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { setLocalZone } from '../../../../src/core/base/time-zone.ts'
import { parseTestHistogram } from '../../../../src/promql/promqltest/series-description.ts'
import {
  alertTemplateData,
  labelsMap,
  parseAlertTemplate,
  templateValue,
} from '../../../../src/alerting/template/alert-template.ts'
import { defaultExpandLimits, expand, expandNow } from '../../../../src/alerting/template/expand.ts'
import { queryResult } from '../../../../src/alerting/template/functions.ts'
import type { Expansion } from '../../../../src/alerting/template/expand.ts'

// The expected texts were written by Prometheus' own template package (Go text/template) for these templates and this
// data.

type Row = { template: string; text?: string; error?: string }
const rows = JSON.parse(
  readFileSync(new URL('../../../golden/template/alert-templates.json', import.meta.url), 'utf8'),
) as Row[]

const data = alertTemplateData(
  ['html', `<b>"x" & 'y'</b>`, 'instance', 'host:9100', 'job', 'node'],
  labelsMap(['dc', 'eu']),
  'http://ext',
  1234567,
)
const env = { nowMs: 1446724800123, externalUrl: 'http://testhost:9090/path/prefix', pathPrefix: '/path/prefix' }
const answers = [
  { labels: new Map(Object.entries({ __name__: 'metric', __value__: 'B', instance: 'b' })), value: 21 },
  { labels: new Map(Object.entries({ __name__: 'metric', __value__: 'A', instance: 'a' })), value: 11 },
]

async function run(text: string, limits = defaultExpandLimits): Promise<Expansion> {
  const parsed = parseAlertTemplate('X', text)
  if (parsed.kind === 'failed') return parsed
  return expand(parsed.template, {
    env,
    data,
    answer: () => Promise.resolve(queryResult(answers)),
    monotonicMs: () => 0,
    limits,
  })
}

it('has rows', () => expect(rows.length).toBeGreaterThan(150))

it.each(rows)('$template', async ({ template, text, error }) => {
  const result = await run(template)
  expect(result.kind === 'ok' ? { text: result.text } : { error: result.message }).toEqual(
    text === undefined ? { error } : { text },
  )
})

it('expands without waiting where nothing is asked', () => {
  const parsed = parseAlertTemplate('X', '{{ $labels.job }} is {{ $value }}')
  expect(parsed.kind).toBe('ok')
  if (parsed.kind === 'ok') {
    expect(expandNow(parsed.template, { env, data, monotonicMs: () => 0 })).toEqual({
      kind: 'ok',
      text: 'node is 1.234567e+06',
    })
  }
})

it('asks each question once and gives its failure to the template', async () => {
  const parsed = parseAlertTemplate('X', '{{ range 3 }}{{ query "a" | len }}{{ query "b" | len }}{{ end }}')
  const asked: string[] = []
  if (parsed.kind === 'failed') throw new Error(parsed.message)
  const answer = (question: string): Promise<unknown> => {
    asked.push(question)
    return question === 'a' ? Promise.resolve(queryResult(answers)) : Promise.reject(new Error('storage is gone'))
  }
  const result = await expand(parsed.template, { env, data, answer, monotonicMs: () => 0 })
  expect(asked).toEqual(['a', 'b'])
  expect(result).toMatchObject({
    kind: 'failed',
    message: expect.stringContaining('error calling query: storage is gone'),
  })
})

it.each([
  ['{{ range 1000000000 }}x{{ end }}', 'steps'],
  ['{{ range 100000 }}{{ range 100000 }}{{ end }}{{ end }}', 'steps'],
  ['{{ $x := "aaaaaaaaaaaaaaaa" }}{{ range 40 }}{{ $x = print $x $x }}{{ end }}', 'over the limit'],
  ['{{ $x := args 1 }}{{ range 40 }}{{ $x = args $x $x }}{{ end }}{{ $x }}', 'too large to print'],
  ['{{ range 20 }}{{ printf "%1000000s" "x" }}{{ end }}', 'output exceeds'],
  ['{{ define "r" }}{{ template "r" }}{{ end }}{{ template "r" }}', 'exceeded maximum template depth'],
  [`{{ ${'('.repeat(600)}1${')'.repeat(600)} }}`, 'nested deeper than'],
  ['{{ reReplaceAll "" (printf "%10000s" "") (printf "%10000s" "") }}', 'too large'],
])('is bounded: %s', async (template, message) => {
  const result = await run(template)
  expect(result).toMatchObject({ kind: 'failed', message: expect.stringContaining(message) })
})

it('ends when time is up', async () => {
  let now = 0
  const parsed = parseAlertTemplate('X', '{{ range 1000000 }}x{{ end }}')
  if (parsed.kind === 'failed') throw new Error(parsed.message)
  const result = await expand(parsed.template, {
    env,
    data,
    answer: () => Promise.resolve([]),
    monotonicMs: () => (now += 100),
  })
  expect(result).toMatchObject({ kind: 'failed', message: expect.stringContaining('took too long') })
})

it('says where a text is broken', () => {
  const parsed = parseAlertTemplate('X', 'a\nb {{ foo }}')
  expect(parsed).toMatchObject({
    kind: 'failed',
    problems: [{ line: 2, column: 6, message: 'function "foo" not defined' }],
  })
})

it.each([
  ['{{ $t := toTime 0 }}{{ printf "%02d %d %s %.3v" $t.Month $t.Weekday $t.Month $t.Weekday }}', '01 4 January Thu'],
  [
    '{{ $t := toTime 0 }}{{ eq $t.Weekday 4 }} {{ lt $t.Month 2 }} {{ $t.Weekday.String }} {{ $t.Month }}',
    'true true Thursday January',
  ],
  ['{{ ((toTime 90).Round 60e9).Unix }} {{ ((toTime 89).Round 60e9).Unix }}', '120 60'],
  ['{{ (toTime 0).Format "log_2006_01" }}', 'log_1970_01'],
  ['{{ printf "%.17g %.20e %.3g" 1e23 1e-7 1e23 }}', '9.9999999999999992e+22 9.99999999999999954748e-08 1e+23'],
  ['{{ humanize 1000 }} {{ humanize1024 1024 }}', '1k 1ki'],
])('expands %s like Go', async (template, text) => {
  expect(await run(template)).toEqual({ kind: 'ok', text })
})

it('months and weekdays can also be used as their names', async () => {
  const template =
    '{{ $t := toTime 0 }}{{ eq $t.Weekday "Thursday" }} {{ $t.Month | toUpper }} {{ slice $t.Month 0 3 }}'
  expect(await run(template)).toEqual({ kind: 'ok', text: 'true JANUARY Jan' })
})

it('.Local is the time zone of the machine', async () => {
  // A tool in an earlier test may have loaded the zone's file
  setLocalZone(null)
  const options = { ...new Intl.DateTimeFormat().resolvedOptions(), timeZone: 'Asia/Tokyo' }
  const machine = vi.spyOn(Intl.DateTimeFormat.prototype, 'resolvedOptions').mockReturnValue(options)
  onTestFinished(() => machine.mockRestore())
  expect(await run('{{ (toTime 1e9).Local }}')).toEqual({ kind: 'ok', text: '2001-09-09 10:46:40 +0900 JST' })
})

it('a native histogram has a count and a sum', () => {
  const sample = parseTestHistogram('{{count:3 sum:1500 buckets:[3]}}').value
  const parsed = parseAlertTemplate('X', '{{ $value.Count }} {{ $value.Sum | humanize }} {{ $value }}')
  if (sample === null || parsed.kind === 'failed') throw new Error('invalid test input')
  const alert = alertTemplateData([], labelsMap([]), '', templateValue(0, sample.histogram))
  expect(expandNow(parsed.template, { env, data: alert, monotonicMs: () => 0 })).toEqual({
    kind: 'ok',
    text: '3 1.5k {count:3, sum:1500, (0.5,1]:3}',
  })
})
