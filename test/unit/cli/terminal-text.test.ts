// Control characters of users' texts do not reach the terminal.
import { expect, it } from 'vitest'
import { acknowledge } from '../../../src/cli/amtool/acknowledge.ts'
import { printerOf } from '../../../src/cli/amtool/format.ts'
import { jsonDifference } from '../../../src/analysis/rule-tests/json-difference.ts'
import { forTerminal } from '../../../src/cli/tool/terminal-text.ts'

const text = 'a\x1b[2J\x9b\rb\n\tc'

it.each(['simple', 'extended'] as const)('an annotation stays in its cell of the %s table', (format) => {
  const alert = { labels: {}, annotations: { summary: text }, startsAt: '', endsAt: '', status: { state: 'active' } }
  expect(printerOf(format, '').alerts([alert]).split('\n')[1]).toContain(String.raw`a\u001b[2J\u009b b  c`)
})

it.each([{ json: false }, { json: true }])(
  '`acknowledge` escapes the name of whoever was first, with JSON: $json',
  async ({ json }) => {
    const lines = []
    const client = {
      get: async () => [{ fingerprint: '1', labels: { alertname: text }, startsAt: '' }],
      post: async () => ({ name: text, endsAt: text }),
    }
    const session = { mode: 'fallback', client: () => client, io: { print: (line) => lines.push(line) } }
    await acknowledge(['job=node'], { author: 'me', comment: '', duration: '', withdraw: false }, json, session)

    expect(lines).toEqual([expect.stringContaining(String.raw`"a\u001b[2J\u009b\rb\n\tc"`)])
    expect(lines[0]).not.toMatch(/\p{Cc}/u)
  },
)

it('other output keeps its lines and own colours, and JSON its meaning', () => {
  expect(forTerminal(text)).toBe('a\\u001b[2J\\u009b\\u000db\n\tc')
  expect(JSON.parse(forTerminal(JSON.stringify(text)))).toBe(text)
  const difference = jsonDifference({ a: '1', b: '1' }, { a: '2', c: '1' })
  expect(forTerminal(difference)).toBe(difference)
})
