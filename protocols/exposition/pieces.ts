// Reads an OpenMetrics text of any size in bounded memory, piece by piece. A piece may end within an entry: reading
// this entry then fails, and the next piece begins with it.
import { bodyEntries, unknownFamily, type MetricEntry } from './entries.ts'
import { lineReaderFor } from './dialects.ts'

const LF = 10

/**
 * A text whose size is known. `read` copies bytes from a position on, and returns their number. It fills `into`
 * completely, unless the text ends first.
 */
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
  const capacity = Math.min(pieceBytes, size)
  // The reader needs a line feed after the piece
  const bytes = new Uint8Array(capacity + 1)
  const reader = lineReaderFor('openmetrics')
  const family = unknownFamily()

  // The numbers of bytes and lines before the current piece
  let offset = 0
  let line = 0
  for (;;) {
    const length = source.read(bytes.subarray(0, capacity), offset)
    const isLastPiece = length < capacity || offset + length >= size
    bytes[length] = LF
    reader.open(bytes.subarray(0, length + 1), length, { line, offset })
    const outcome = yield* bodyEntries(reader, family, { typeAndUnit: false })
    if (isLastPiece && outcome === 'end') return

    // The reader has stopped at an entry that is cut off or invalid, or at a `# EOF` that more text follows. The next
    // piece begins with that entry, unless this is the last piece, or the entry already had a whole piece to itself.
    const consumedBytes = reader.start
    if (isLastPiece || consumedBytes === 0) throw reader.failure()
    for (let i = bytes.indexOf(LF); i >= 0 && i < consumedBytes; i = bytes.indexOf(LF, i + 1)) line++
    offset += consumedBytes
  }
}
