// Control characters of users' texts do not reach the terminal.
import { expect, it } from 'vitest'
import { printerOf } from '../../../src/cli/amtool/format.ts'
import { jsonDifference } from '../../../src/cli/tool/json-difference.ts'
import { forTerminal } from '../../../src/cli/tool/terminal-text.ts'

const text = 'a\x1b[2J\x9b\rb\n\tc'

it.each(['simple', 'extended'] as const)('an annotation stays in its cell of the %s table', (format) => {
  const alert = { labels: {}, annotations: { summary: text }, startsAt: '', endsAt: '', status: { state: 'active' } }
  expect(printerOf(format, '').alerts([alert]).split('\n')[1]).toContain(String.raw`a\u001b[2J\u009b b  c`)
})

it('other output keeps its lines and own colours, and JSON its meaning', () => {
  expect(forTerminal(text)).toBe('a\\u001b[2J\\u009b\\u000db\n\tc')
  expect(JSON.parse(forTerminal(JSON.stringify(text)))).toBe(text)
  const difference = jsonDifference({ a: '1', b: '1' }, { a: '2', c: '1' })
  expect(forTerminal(difference)).toBe(difference)
})
