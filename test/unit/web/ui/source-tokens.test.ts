// Highlighting of PromQL and YAML, and the outline of a configuration.
import { expect, it } from 'vitest'
import { configParts } from '../../../../src/web/ui/pages/status/config-outline.ts'
import { sourceTokens } from '../../../../src/web/ui/parts/source-tokens.ts'

it.each([
  ['promql', 'sum by (le) (rate(a5[5m])) > 0.5', 'k:sum k:by k:rate n:5m n:0.5'],
  ['promql', 'order{on="a\\"#b"} or job:up # why', 's:"a\\"#b" k:or c:# why'],
  ['promql', 'up{a="<img', 's:"<img'],
  ['yaml', "a:\n- b: 15s\n  c: it's a#b: 1x y # why", 'k:a k:b n:15s k:c c:# why'],
  ['yaml', 'a: "b: c"\nd: true', 'k:a s:"b: c" k:d n:true'],
] as const)('marks %s: %j', (language, text, marked) => {
  const tokens = sourceTokens(text, language)
  expect(tokens.map(([piece]) => piece).join('')).toBe(text)
  expect(tokens.flatMap(([piece, kind]) => (kind === null ? [] : [`${kind[0]}:${piece}`])).join(' ')).toBe(marked)
})

it('splits a configuration at its sections and jobs, and loses nothing', () => {
  const yaml = '# note\nglobal:\n  a: 1\nscrape_configs:\n- job_name: "a: b"\n  x:\n    - name: inner\n- job_name: c\n'
  const parts = configParts(yaml)
  expect(parts.map(({ title }) => title)).toEqual(['', 'global', 'scrape_configs', 'a: b', 'c'])
  expect(parts.map(({ text }) => text).join('')).toBe(yaml)
})
