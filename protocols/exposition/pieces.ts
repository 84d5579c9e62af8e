// Reads an OpenMetrics text of any size in bounded memory, piece by piece. A piece may end within an entry: reading
// this entry then fails, and the next piece begins with it.
import { bodyEntries, unknownFamily, type MetricEntry } from './entries.ts'
import { lineReaderFor } from './dialects.ts'

/** A text whose size is known. `read` fills `into` from a position on, except at the end of the text. */
export type TextSource = Readonly<{ size: () => number; read: (into: Uint8Array, position: number) => number }>
/** A text that is in memory. */
export const textOf = (bytes: Uint8Array): TextSource => ({
  size: () => bytes.length,
  read(into, position) {
    const part = bytes.subarray(position, position + into.length)
    into.set(part)
    return part.length
  },
})

/**
 * Like `readTextEntries` without options. Throws PromhiveError SCRAPE with line and offset in the whole text,
 * also if an entry is longer than `pieceBytes`.
 */
export function* readTextPieces(source: TextSource, pieceBytes: number): Generator<MetricEntry> {
  const size = source.size()
  const bytes = new Uint8Array(Math.min(pieceBytes, size) + 1)
  const reader = lineReaderFor('openmetrics')
  const family = unknownFamily()
  for (let offset = 0, line = 0; ;) {
    const length = source.read(bytes.subarray(0, -1), offset)
    const isLast = length < bytes.length - 1 || offset + length >= size
    bytes[length] = 10 // the reader needs a line feed at the end, for which `bytes` has one byte more
    reader.open(bytes.subarray(0, length + 1), length, { line, offset })
    const end = yield* bodyEntries(reader, family, { typeAndUnit: false })
    if (isLast && end === 'end') return
    // either the piece ends within this entry, or the entry is invalid; # EOF may be followed by more text
    const cut = reader.start
    if (isLast || cut === 0) throw reader.failure()
    for (let at = bytes.indexOf(10); at >= 0 && at < cut; at = bytes.indexOf(10, at + 1)) line++
    offset += cut
  }
}
