// The transformation `extractFields`, which makes columns from the contents of cells.
//
// A frame is a table of results, and a field is one of its columns. `options` is unchecked JSON from the dashboard's
// file, with Grafana's names.
import { isNamed } from '../frames.ts'
import { findsOf } from '../patterns/patterns.ts'
import type { Cell } from '../reduce.ts'
import { columnOf, type Transform } from './columns.ts'
import { boolean, text, type Options } from './options.ts'
import { withinColumnLimit } from './reshaping.ts'

/** `name=value` or `name: value`, where the value may be in quotes. */
const keyValuePair = /([\w.-]+)\s*[=:]\s*(?:"([^"]*)"|([^,;\s}]*))/g

function cellOf(value: unknown): Cell {
  if (value === null || value === undefined) return null
  return typeof value === 'number' || typeof value === 'string' ? value : JSON.stringify(value)
}

/** Reads the parts of `{"a": 1}`, `[1, 2]` or labels such as `a="1", b=2`, or the named groups of a pattern. */
function partsOf(source: Cell, { format, regExp }: Options): readonly (readonly [string, Cell])[] {
  const words = String(source ?? '')
  if (format === 'regexp')
    return Object.entries(findsOf(text(regExp), words)[0]?.groups ?? {}).map(([name, part]) => [name, part ?? null])

  // `kvp` means key-value pairs. Without a specific format, JSON is tried first, and then pairs
  if (format !== 'kvp') {
    try {
      const value = JSON.parse(words) as unknown
      if (typeof value === 'object' && value !== null)
        return Object.entries(value).map(([name, one]) => [name, cellOf(one)])
    } catch {
      // The text is not JSON
    }
  }

  if (format === 'json') return []
  return Array.from(words.matchAll(keyValuePair), ([, name, quoted, bare]) => [name!, quoted ?? bare ?? null])
}

export const extractFields: Transform = (frames, options) =>
  frames.map((frame) => {
    const from = frame.fields.find((field) => isNamed([text(options['source'])], field, frame))
    if (from === undefined) return frame

    const rows = from.values.map((value) => new Map(partsOf(value, options)))
    // Throws if there would be too many columns
    const names = withinColumnLimit([...new Set(rows.flatMap((row) => [...row.keys()]))])
    const columns = names.map((name) => columnOf(name, rows, (row) => row.get(name)))

    const kept = boolean(options['replace'])
      ? frame.fields.filter(({ kind }) => kind === 'time' && boolean(options['keepTime']))
      : frame.fields
    return { ...frame, fields: [...kept, ...columns] }
  })
