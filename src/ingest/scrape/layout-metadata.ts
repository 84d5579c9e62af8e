// Reads metadata from the layout of a target's response, which keeps # HELP, # TYPE and # UNIT lines as they were
// written.
// A layout has an entry for each line. Entry `k` of a FlatLayout is the bytes from `starts[k]` to `starts[k + 1]`.
import type { Steps } from '../../core/base/steps.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import { readFamily } from '../../../protocols/exposition/entries.ts'
import { lineReaderFor } from '../../../protocols/exposition/dialects.ts'
import { entry, type Dialect } from '../../../protocols/exposition/line-reader.ts'
import { decodeText } from '../../../protocols/exposition/line-text.ts'
import { flag, type FlatLayout, type Layout } from './layout.ts'
import type { FamilyMetadata, MetadataSize } from './series-cache.ts'

/** The type in a # TYPE entry: its last word, in ASCII. */
export function typeOf(layout: FlatLayout, k: number): MetricType {
  let word = ''
  // Reads backwards from before the line feed, up to a space (32) or a tab (9).
  for (let i = layout.starts[k + 1]! - 2; i > 0 && word.length < 16; i--) {
    const c = layout.bytes[i]!
    if (c === 32 || c === 9) break
    word = String.fromCharCode(c) + word
  }
  return word === 'untyped' ? 'unknown' : (word as MetricType)
}

/** All lines of metadata and comments, as they were written. */
export function metadataLines(layout: FlatLayout): Uint8Array {
  const { bytes, starts, flags, count } = layout
  const isMetadata = (k: number): boolean => (flags[k]! & (flag.text | flag.eof)) === flag.text
  let length = 0
  for (let k = 0; k < count; k++) if (isMetadata(k)) length += starts[k + 1]! - starts[k]!
  const lines = new Uint8Array(length)
  let at = 0
  for (let k = 0; k < count; k++) {
    if (!isMetadata(k)) continue
    lines.set(bytes.subarray(starts[k], starts[k + 1]), at)
    at += starts[k + 1]! - starts[k]!
  }
  return lines
}

/** The result of `metadataLines`, and the format of the response that it is from. */
export type MetadataLines = Readonly<{ bytes: Uint8Array; dialect: Dialect }>

/** @param newer lines that replace those of the layout. */
export function readMetadata(layout: Layout, dialect: Dialect, newer: MetadataLines | null): readonly FamilyMetadata[] {
  const families = new Map<string, { family: string; type: MetricType; help: string; unit: string }>()
  let reader = lineReaderFor(dialect)
  const take = (kind: number): void => {
    if (kind !== entry.type && kind !== entry.help && kind !== entry.unit) return
    const family = readFamily(reader)
    let known = families.get(family)
    if (known === undefined) families.set(family, (known = { family, type: 'unknown', help: '', unit: '' }))
    if (kind === entry.type) known.type = reader.type
    else if (kind === entry.help) known.help = reader.help()
    else known.unit = decodeText(reader.bytes, reader.textStart, reader.textEnd)
  }
  layout.forEachText((line) => {
    reader.open(line, line.length)
    take(reader.next())
  })
  if (newer !== null) {
    reader = lineReaderFor(newer.dialect)
    reader.open(newer.bytes, newer.bytes.length)
    for (let kind = reader.next(); kind !== entry.end && kind !== entry.problem; kind = reader.next()) take(kind)
  }
  return [...families.values()]
}

/** Counts the families and the bytes of their metadata. The lines of a family are next to each other. */
export function* measureMetadata(layout: FlatLayout, dialect: Dialect): Steps<MetadataSize> {
  const reader = lineReaderFor(dialect)
  let entries = 0
  let bytes = 0
  let family = ''
  for (let k = 0; k < layout.count; k++) {
    // Lets the thread do other work every 8,192 entries. Lines under 8 bytes are too short to be metadata.
    if ((k & 0x1fff) === 0x1fff) yield
    if ((layout.flags[k]! & flag.text) === 0 || layout.starts[k + 1]! - layout.starts[k]! < 8) continue
    const line = layout.bytes.subarray(layout.starts[k], layout.starts[k + 1])
    reader.open(line, line.length)
    const kind = reader.next()
    if (kind !== entry.type && kind !== entry.help && kind !== entry.unit) continue
    const name = readFamily(reader)
    if (name !== family) entries++
    family = name
    bytes += reader.textEnd - reader.textStart
  }
  return { entries, bytes }
}
