// Prints the difference between two values as one JSON text with colours, like promtool for the expected and the actual
// result of a test: red for what only the first value has, green for what only the second has, and yellow for changes.
// Source: github.com/nsf/jsondiff with its options for consoles.
import { compareText, quote } from '../../core/model/labels.ts'

export type JsonValue = string | readonly JsonValue[] | Readonly<{ [key: string]: JsonValue }>

// The escape sequences of terminals
const resetColour = '\x1b[0m'
const red = '\x1b[0;31m'
const green = '\x1b[0;32m'
const yellow = '\x1b[0;33m'
const noColour = ''

const indentStep = '    '

/** @param indent indentation of all lines except the first. */
export function jsonDifference(expected: JsonValue, got: JsonValue, indent = ''): string {
  if (typeof expected === 'string' || typeof got === 'string' || Array.isArray(expected) !== Array.isArray(got)) {
    if (expected === got) return printBriefly(expected)
    return `${yellow}${printBriefly(expected)} => ${printBriefly(got)}${resetColour}`
  }

  // Both are lists, or both are objects. The keys of a list are its indexes.
  const expectedItems = new Map(Object.entries(expected))
  const gotItems = new Map(Object.entries(got))
  const keys = [...new Set([...expectedItems.keys(), ...gotItems.keys()])]
  if (!Array.isArray(expected)) keys.sort(compareText)

  const innerIndent = indent + indentStep
  const items = keys.map((key) => {
    const name = Array.isArray(expected) ? '' : `${quote(key)}: `
    const expectedItem = expectedItems.get(key)
    const gotItem = gotItems.get(key)
    if (expectedItem !== undefined && gotItem !== undefined)
      return name + jsonDifference(expectedItem, gotItem, innerIndent)

    const colour = expectedItem === undefined ? green : red
    return `${colour}${name}${printWhole((expectedItem ?? gotItem)!, innerIndent, colour)}${resetColour}`
  })
  return enclose(expected, items, indent, noColour)
}

/** Prints a value that only one side has. Sets the colour again in each line. */
function printWhole(value: JsonValue, indent: string, colour: string): string {
  if (typeof value === 'string') return quote(value)

  const entries = Object.entries(value)
  if (!Array.isArray(value)) entries.sort(([aKey], [bKey]) => compareText(aKey, bKey))
  const items = entries.map(([key, item]) => {
    const name = Array.isArray(value) ? '' : `${quote(key)}: `
    return name + printWhole(item, indent + indentStep, colour)
  })
  return enclose(value, items, indent, colour)
}

/** Puts each item on its own line, in brackets if `container` is a list, and else in braces. */
function enclose(container: JsonValue, items: readonly string[], indent: string, colour: string): string {
  const [open, close] = Array.isArray(container) ? '[]' : '{}'
  if (items.length === 0) return `${open}${close}`

  const lineEnd = colour === noColour ? '\n' : `${resetColour}\n`
  const beforeItem = lineEnd + indent + indentStep + colour
  const beforeClose = lineEnd + indent + colour
  return open + beforeItem + items.join(`,${beforeItem}`) + beforeClose + close
}

/** Prints a text in full, but a list or object without its contents. */
function printBriefly(value: JsonValue): string {
  if (typeof value === 'string') return quote(value)
  return Array.isArray(value) ? '[]' : '{}'
}
