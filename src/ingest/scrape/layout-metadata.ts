// Reads metadata from the layout of a target's response, which keeps # HELP, # TYPE and # UNIT lines as they were
// written.
// A layout has an entry for each line. Entry `i` of a FlatLayout is the bytes from `starts[i]` to `starts[i + 1]`.
// Lines of metadata and comments have `flag.text`.
import { ByteWriter } from '../../core/base/bytes.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import { readFamily } from '../../../protocols/exposition/entries.ts'
import { lineReaderFor } from '../../../protocols/exposition/dialects.ts'
import { entry, type Dialect } from '../../../protocols/exposition/line-reader.ts'
import { decodeText } from '../../../protocols/exposition/line-text.ts'
import { flag, type FlatLayout, type Layout } from './layout.ts'
import type { FamilyMetadata, MetadataSize } from './series-cache.ts'

const SPACE = 32
const TAB = 9
/** All names of types are shorter than this. */
const typeLengthMax = 16
/** Shorter lines cannot be metadata. */
const metadataLineBytesMin = 8
/** After this many entries, the thread may do other work. */
const entriesPerStep = 1 << 13

/** The type in a # TYPE entry: its last word, in ASCII. */
export function declaredType(layout: FlatLayout, index: number): MetricType {
  let word = ''
  const lineFeedOffset = layout.starts[index + 1]! - 1
  for (let i = lineFeedOffset - 1; i > 0 && word.length < typeLengthMax; i--) {
    const byte = layout.bytes[i]!
    if (byte === SPACE || byte === TAB) break
    word = String.fromCharCode(byte) + word
  }
  return word === 'untyped' ? 'unknown' : (word as MetricType)
}

/** All lines of metadata and comments, as they were written. */
export function metadataLines(layout: FlatLayout): Uint8Array {
  const { bytes, starts, flags, count } = layout
  // `# EOF` has `flag.text` too, but is left out.
  const isMetadata = (index: number): boolean => (flags[index]! & (flag.text | flag.eof)) === flag.text
  let length = 0
  for (let index = 0; index < count; index++) if (isMetadata(index)) length += starts[index + 1]! - starts[index]!

  const lines = new Uint8Array(length)
  let offset = 0
  for (let index = 0; index < count; index++) {
    if (!isMetadata(index)) continue
    lines.set(bytes.subarray(starts[index], starts[index + 1]), offset)
    offset += starts[index + 1]! - starts[index]!
  }
  return lines
}

/** The result of `metadataLines`, and the format of the response that it is from. */
export type MetadataLines = Readonly<{ bytes: Uint8Array; dialect: Dialect }>

/** Equal for all arguments for which `readMetadata` has the same result. */
export function metadataDigest(layout: Layout, dialect: Dialect, newerLines: MetadataLines | null): string {
  const lines = new ByteWriter(layout.bytes)
  layout.forEachText((line) => lines.part(line, 0, line.length))
  const digest = dialect + sha256Hex(lines.written())
  return newerLines === null ? digest : digest + newerLines.dialect + sha256Hex(newerLines.bytes)
}

/** @param newerLines lines that replace those of the layout. */
export function readMetadata(
  layout: Layout,
  dialect: Dialect,
  newerLines: MetadataLines | null,
): readonly FamilyMetadata[] {
  const families = new Map<string, { family: string; type: MetricType; help: string; unit: string }>()
  let reader = lineReaderFor(dialect)
  const recordLine = (kind: number): void => {
    if (kind !== entry.type && kind !== entry.help && kind !== entry.unit) return
    const family = readFamily(reader)
    let metadata = families.get(family)
    if (metadata === undefined) {
      metadata = { family, type: 'unknown', help: '', unit: '' }
      families.set(family, metadata)
    }
    if (kind === entry.type) metadata.type = reader.type
    else if (kind === entry.help) metadata.help = reader.help()
    else metadata.unit = decodeText(reader.bytes, reader.textStart, reader.textEnd)
  }

  layout.forEachText((line) => {
    reader.open(line, line.length)
    recordLine(reader.next())
  })
  if (newerLines !== null) {
    reader = lineReaderFor(newerLines.dialect)
    reader.open(newerLines.bytes, newerLines.bytes.length)
    for (let kind = reader.next(); kind !== entry.end && kind !== entry.problem; kind = reader.next()) recordLine(kind)
  }
  return [...families.values()]
}

/** Counts the families and the bytes of their metadata. The lines of a family are next to each other. */
export function* measureMetadata(layout: FlatLayout, dialect: Dialect): Steps<MetadataSize> {
  const reader = lineReaderFor(dialect)
  let familyCount = 0
  let bytes = 0
  let previousFamily = ''
  for (let index = 0; index < layout.count; index++) {
    if (index % entriesPerStep === entriesPerStep - 1) yield
    if ((layout.flags[index]! & flag.text) === 0) continue
    const start = layout.starts[index]!
    const end = layout.starts[index + 1]!
    if (end - start < metadataLineBytesMin) continue

    const line = layout.bytes.subarray(start, end)
    reader.open(line, line.length)
    const kind = reader.next()
    if (kind !== entry.type && kind !== entry.help && kind !== entry.unit) continue

    const family = readFamily(reader)
    if (family !== previousFamily) familyCount++
    previousFamily = family
    bytes += reader.textEnd - reader.textStart
  }
  return { entries: familyCount, bytes }
}
