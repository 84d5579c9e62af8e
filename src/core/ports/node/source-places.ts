// Finds the source file and line for code of a built program, so that stacks, log lines and profiles name files that
// people can open. `npm run build` writes a table for each file that it makes (x.js.places):
//
//   JSON list of source paths │ newline │ zeroes to a multiple of 4 │ u32 × 3 per place, in order: line, column, source << 16 | source line
//
// Lines and columns begin at 1. An entry is valid up to the next one. The table is read when the first stack is
// printed.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { isShortage } from '../../base/file-errors.ts'

export type SourcePlace = Readonly<{ path: string; line: number }>
type Table = Readonly<{ paths: readonly string[]; places: Uint32Array }>

/** The result of `readTable` by URL. */
const tables = new Map<string, Table | null | undefined>()

/** Encodes a table. Each place is [line, column, index into `paths`, source line], sorted by line and column. */
export function encodePlaces(
  paths: readonly string[],
  places: readonly (readonly [number, number, number, number])[],
): Uint8Array {
  const head = `${JSON.stringify(paths)}\n`
  const bytes = Buffer.alloc(align(Buffer.byteLength(head)) + places.length * 12)
  bytes.write(head)
  let at = align(Buffer.byteLength(head))
  for (const [line, column, path, sourceLine] of places) {
    bytes.writeUInt32LE(line, at)
    bytes.writeUInt32LE(column, at + 4)
    bytes.writeUInt32LE(((path << 16) | Math.min(sourceLine, 0xffff)) >>> 0, at + 8)
    at += 12
  }
  return bytes
}

/**
 * Null if the file was not built, or if its place is unknown.
 * @param url as in stacks and in the inspector: file:///… or a path.
 */
export function sourcePlace(url: string, line: number, column: number): SourcePlace | null {
  let table = tables.get(url)
  if (table === undefined) tables.set(url, (table = readTable(url)))
  if (table === null || table === undefined) return null
  const { paths, places } = table
  if (places.length === 0) return null
  // A binary search, after which `low` is the number of entries at or before the position
  let low = 0
  let high = places.length / 3
  while (low < high) {
    const middle = (low + high) >>> 1
    const at = places[middle * 3]! - line || places[middle * 3 + 1]! - column
    if (at <= 0) low = middle + 1
    else high = middle
  }
  // Code before the first entry is the wrapper that the build adds around a file. It gets the first entry's place
  const place = places[Math.max(low, 1) * 3 - 1]!
  const path = paths[place >>> 16]
  return path === undefined ? null : { path, line: place & 0xffff }
}

/** Null if there is none; undefined if it cannot be read now. */
function readTable(url: string): Table | null | undefined {
  if (!url.startsWith('file:') && !url.startsWith('/')) return null
  try {
    const bytes = readFileSync(`${url.startsWith('/') ? url : fileURLToPath(url)}.places`)
    const end = bytes.indexOf(10)
    const numbers = bytes.subarray(align(end + 1))
    return {
      paths: JSON.parse(bytes.toString('utf8', 0, end)) as string[],
      places: new Uint32Array(new Uint8Array(numbers).buffer),
    }
  } catch (thrown) {
    return isShortage(thrown) ? undefined : null
  }
}

const align = (length: number): number => (length + 3) & ~3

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
  // The text is `name (file:line:column)` or `file:line:column`
  return text.endsWith(')')
    ? `${text.slice(0, text.lastIndexOf('(') + 1)}${place.path}:${place.line}:1)`
    : `${place.path}:${place.line}:1`
}
