// Prints the difference between two values as one JSON text with colours, like promtool for the expected and the actual
// result of a test: red for what only the first value has, green for what only the second has, and yellow for changes.
// Source: github.com/nsf/jsondiff with its options for consoles.
import { compareText, quote } from '../../core/model/labels.ts'

export type Shown = string | readonly Shown[] | Readonly<{ [key: string]: Shown }>

/** The terminal's escape sequence that ends a colour. The next three begin red, green and yellow. */
const end = '\x1b[0m'
const removed = '\x1b[0;31m'
const added = '\x1b[0;32m'
const changed = '\x1b[0;33m'

/** @param indent indentation of all lines except the first. */
export function jsonDifference(expected: Shown, got: Shown, indent = ''): string {
  if (typeof expected === 'string' || typeof got === 'string' || Array.isArray(expected) !== Array.isArray(got))
    return expected === got ? scalar(expected) : `${changed}${scalar(expected)} => ${scalar(got)}${end}`
  const a = new Map(Object.entries(expected))
  const b = new Map(Object.entries(got))
  const keys = [...new Set([...a.keys(), ...b.keys()])]
  if (!Array.isArray(expected)) keys.sort(compareText)
  const inner = `${indent}    `
  const items = keys.map((key) => {
    const name = Array.isArray(expected) ? '' : `${quote(key)}: `
    const before = a.get(key)
    const now = b.get(key)
    if (before !== undefined && now !== undefined) return name + jsonDifference(before, now, inner)
    const colour = before === undefined ? added : removed
    return `${colour}${name}${print((before ?? now)!, inner, colour)}${end}`
  })
  return enclosed(expected, items, indent, '')
}

/** Prints a value that only one side has. Sets the colour again in each line. */
function print(value: Shown, indent: string, colour: string): string {
  if (typeof value === 'string') return quote(value)
  const inner = `${indent}    `
  const parts = Object.entries(value)
  const items = Array.isArray(value)
    ? parts.map(([, each]) => print(each, inner, colour))
    : parts.sort(([x], [y]) => compareText(x, y)).map(([key, each]) => `${quote(key)}: ${print(each, inner, colour)}`)
  return enclosed(value, items, indent, colour)
}

/** Puts each item on its own line, in brackets if `like` is a list, and else in braces. `colour` is '' for none. */
function enclosed(like: Shown, items: readonly string[], indent: string, colour: string): string {
  const [open, close] = Array.isArray(like) ? '[]' : '{}'
  if (items.length === 0) return `${open}${close}`
  const line = (space: string): string => `${colour === '' ? '' : end}\n${space}${colour}`
  return `${open}${line(`${indent}    `)}${items.join(`,${line(`${indent}    `)}`)}${line(indent)}${close}`
}

/** Prints a value that has changed its kind. The contents of a list or object are not shown. */
function scalar(value: Shown): string {
  return typeof value === 'string' ? quote(value) : Array.isArray(value) ? '[]' : '{}'
}
