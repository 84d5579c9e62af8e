// Finds the source file and line for code of a built program, so that stacks, log lines and profiles name files that
// people can open. `npm run build` writes a table for each file that it makes (x.js.places):
//
//   table   JSON list of source paths │ newline │ zeroes to a multiple of 4 │ entry …
//   entry   line <u32> │ column <u32> │ source <u32>: index of the path << 16 | line in that file
//
// Lines and columns begin at 1. An entry is valid up to the next one. The table is read when the first stack is
// printed.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { isShortage } from '../../base/file-errors.ts'

export type SourcePlace = Readonly<{ path: string; line: number }>
type Table = Readonly<{ paths: readonly string[]; places: Uint32Array }>

const wordsPerEntry = 3
const entryBytes = wordsPerEntry * 4
const sourceLineMask = 0xffff

/** The result of `readTable` by URL. */
const tables = new Map<string, Table | null | undefined>()

/** Encodes a table. The places must be sorted by line and column. */
export function encodePlaces(
  paths: readonly string[],
  places: readonly (readonly [line: number, column: number, pathIndex: number, sourceLine: number])[],
): Uint8Array {
  const header = `${JSON.stringify(paths)}\n`
  const headerBytes = alignToWord(Buffer.byteLength(header))
  const bytes = Buffer.alloc(headerBytes + places.length * entryBytes)
  bytes.write(header)

  let offset = headerBytes
  for (const [line, column, pathIndex, sourceLine] of places) {
    const source = ((pathIndex << 16) | Math.min(sourceLine, sourceLineMask)) >>> 0
    bytes.writeUInt32LE(line, offset)
    bytes.writeUInt32LE(column, offset + 4)
    bytes.writeUInt32LE(source, offset + 8)
    offset += entryBytes
  }
  return bytes
}

/**
 * Null if the file was not built, or if its place is unknown.
 * @param url as in stacks and in the inspector: file:///… or a path.
 */
export function sourcePlace(url: string, line: number, column: number): SourcePlace | null {
  let table = tables.get(url)
  if (table === undefined) {
    table = readTable(url)
    tables.set(url, table)
  }
  if (table === null || table === undefined) return null
  const { paths, places } = table
  if (places.length === 0) return null

  // A binary search, after which `low` is the number of entries at or before the position
  let low = 0
  let high = places.length / wordsPerEntry
  while (low < high) {
    const middle = (low + high) >>> 1
    const entryLine = places[middle * wordsPerEntry]!
    const entryColumn = places[middle * wordsPerEntry + 1]!
    const order = entryLine - line || entryColumn - column
    if (order <= 0) low = middle + 1
    else high = middle
  }

  // Code before the first entry is the wrapper that the build adds around a file. It gets the first entry's place
  const entry = Math.max(low - 1, 0)
  const source = places[entry * wordsPerEntry + 2]!
  const path = paths[source >>> 16]
  return path === undefined ? null : { path, line: source & sourceLineMask }
}

/** Null if there is none; undefined if it cannot be read now. */
function readTable(url: string): Table | null | undefined {
  if (!url.startsWith('file:') && !url.startsWith('/')) return null
  try {
    const bytes = readFileSync(`${url.startsWith('/') ? url : fileURLToPath(url)}.places`)
    const headerEnd = bytes.indexOf('\n')
    const numbers = bytes.subarray(alignToWord(headerEnd + 1))
    return {
      paths: JSON.parse(bytes.toString('utf8', 0, headerEnd)) as string[],
      places: new Uint32Array(new Uint8Array(numbers).buffer),
    }
  } catch (thrown) {
    return isShortage(thrown) ? undefined : null
  }
}

const alignToWord = (length: number): number => (length + 3) & ~3

/**
 * Makes stacks of this thread show source files from now on. Has no effect unless this module is part of a built
 * program.
 */
export function nameSourcesInStacks(): void {
  if (import.meta.url.endsWith('.ts')) return
  Error.prepareStackTrace = (error, frames) =>
    `${String(error)}${frames.map((frame) => `\n    at ${frameText(frame)}`).join('')}`
}

function frameText(frame: NodeJS.CallSite): string {
  const place = sourcePlace(frame.getFileName() ?? '', frame.getLineNumber() ?? 0, frame.getColumnNumber() ?? 0)
  const text = String(frame)
  if (place === null) return text

  // The table has no source columns, so the column is always 1
  const position = `${place.path}:${place.line}:1`
  // The text is `name (file:line:column)` or `file:line:column`
  if (!text.endsWith(')')) return position
  return `${text.slice(0, text.lastIndexOf('(') + 1)}${position})`
}
