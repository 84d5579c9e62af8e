// Nodes of neighbouring releases must understand each other. released-messages.txt lists the subjects and fields of the
// previous release, in the form that test/support/messages/message-fields.ts describes. `npm run release:record`
// replaces them by those of this checkout.
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { compareText } from '../../src/core/model/labels.ts'
import { messageFields } from '../support/messages/message-fields.ts'

const file = new URL('released-messages.txt', import.meta.url)
const read = () => readFileSync(file, 'utf8').split('\n').slice(0, -1)
const present = messageFields()
if (process.env['RECORD'] === 'checkout') writeFileSync(file, [...new Set(present)].sort(compareText).join('\n') + '\n')

/** Release 0.11 needs these only beside releases before 0.3. */
const isRetired = (line) => line.startsWith('http bring ') || line.startsWith('nats hive.beat message.configuration ')
const released = read().filter((line) => !isRetired(line))

const withoutMarks = (text) => text.replaceAll('?', '')
const pathOf = (line) => line.split(' ', 3).join(' ')

function removed(before, now) {
  const kept = new Set(now.map(withoutMarks))
  return before.filter((line) => !kept.has(withoutMarks(line)))
}

/** The required fields that the previous release omits from an object that it sends. */
function wronglyRequired(before, now) {
  const paths = before.map(pathOf)
  const sent = new Set(paths.map(withoutMarks))
  const optional = new Set(paths.filter((path) => path.endsWith('?')).map(withoutMarks))
  const required = new Set(now.map(pathOf).filter((path) => / \S+ \S+\.\w+$/.test(path)))
  return [...required]
    .map(withoutMarks)
    .filter((path) => sent.has(path.replace(/\.\w+$/, '')) && (!sent.has(path) || optional.has(path)))
}

it('every subject and field of the previous release still exists, with its type', () => {
  expect(released.length).toBeGreaterThan(2000)
  expect(removed(released, present)).toEqual([])
})

it('a field that the previous release omits is optional', () => {
  expect(wronglyRequired(released, present)).toEqual([])
})

it.each([
  ['a renamed subject', 'nats hive.room ', 'nats hive.cutoff ', removed],
  ['a renamed field', 'hive.beat message.wallMs', 'hive.beat message.timeMs', removed],
  ['another type', 'message.fromMs number', 'message.fromMs string', removed],
  ['a new field that is required', 'message.disk?.pending?', 'message.disk?.waiting', wronglyRequired],
  ['an optional field that becomes required', 'message.moduli?', 'message.moduli', wronglyRequired],
])('%s is noticed', (_, from, to, check) => {
  const changed = present.map((line) => line.replace(from, to))
  expect(check(released, changed)).not.toEqual([])
})
