// The hot path of scraping: reads lines that equal those of the previous response (its layout, see layout.ts) except
// for the value. Nothing is allocated or hashed for them.
// The layout has an entry for each line, with its prefix: the text up to the value. Entry `k` shares its first
// `shared[k]` bytes with the line before, and the rest is in `suffixes`, up to `ends[k]`. The byte 10 is a line feed.
import { readSimpleNumber } from '../../../protocols/exposition/numbers.ts'
import type { BatchBuilder } from './batch.ts'
import { flag, type Layout } from './layout.ts'

import { endsPrefix, SPACE, type LayoutScan } from './layout-scan.ts'

/**
 * The results of `readAligned`. `whole`: the entire response matches the layout. `more`: all lines so far match, and
 * more are left. `changed`: a line differs.
 */
export const aligned = { whole: 0, more: 1, changed: 2 } as const
/** Lines in one step, which takes a millisecond or two. */
const alignedLines = 1 << 15
/** The flags of an ordinary stored series. `tracked` means that it gets a staleness marker when it ends. */
const plainSample = flag.sample | flag.tracked

/**
 * Reads lines that are in the same position as in the previous response, starting at `scan.at`. Stops at the first line
 * that differs, or after one step's worth of lines.
 */
export function readAligned(scan: LayoutScan, layout: Layout, batch: BatchBuilder): number {
  const { count, shared, ends, suffixes, handles: known, flags } = layout
  const { bytes, view, end, at } = scan
  const { honorTimestamps } = scan.rules
  const reader = scan.scratch.readers[scan.dialect]
  const number = scan.scratch.number
  const stop = Math.min(count, at.entry + alignedLines)
  batch.reserve(count - at.entry + 16)
  const suffixView = new DataView(suffixes.buffer, suffixes.byteOffset, suffixes.byteLength)
  let { handles, values } = batch
  let scraped = 0
  let dropped = 0
  let quick = batch.times === null // false once a sample has its own time, because the batch then has another column
  let n = batch.length
  // `position` and `before` are the offsets of this line and the one before in the response, and `from` is the offset
  // of the entry's suffix.
  let position = at.line
  let before = at.lineBefore
  let from = at.suffix
  let k = at.entry
  let ended = false
  for (; k < stop; k++) {
    const to = ends[k]!
    const take = shared[k]!
    const prefixEnd = position + take + (to - from)
    const f = flags[k]!
    if (
      prefixEnd > end ||
      !same(view, before, view, position, take) ||
      !same(suffixView, from, view, position + take, to - from)
    )
      break
    if (f === plainSample) {
      // Writes the number to `values[n]`. The end is negative if the number needs the full parser.
      const numberEnd = bytes[prefixEnd] === SPACE ? readSimpleNumber(bytes, prefixEnd + 1, values, n) : -1
      if (numberEnd >= 0 && bytes[numberEnd] === 10 && quick) {
        handles[n++] = known[k]!
        scraped++
        before = position
        position = numberEnd + 1
        from = to
        continue
      }
    } else if (f === flag.text || f === (flag.text | flag.type)) {
      before = position
      position = prefixEnd
      from = to
      continue
    } else if (f === flag.dropped) {
      const numberEnd = bytes[prefixEnd] === SPACE ? readSimpleNumber(bytes, prefixEnd + 1, number, 0) : -1
      if (numberEnd >= 0 && bytes[numberEnd] === 10) {
        scraped++
        dropped++
        before = position
        position = numberEnd + 1
        from = to
        continue
      }
    }
    if ((f & flag.eof) !== 0) {
      if (prefixEnd !== end) break
      position = prefixEnd
      ended = true
      k++
      break
    }
    // Unusual numbers, times, exemplars and repeated series are read by the slower code
    reader.start = position
    if (!endsPrefix(bytes, prefixEnd) || !reader.readTail(prefixEnd)) break
    if ((f & flag.sample) !== 0) {
      // Whether the sample has a timestamp of its own.
      const own = honorTimestamps && reader.hasTime
      if (((f & flag.tracked) !== 0) !== scan.isTracked(reader, own)) break
      batch.length = n
      if (own || (f & flag.duplicate) === 0) scan.push(batch, known[k]!, reader, own)
      else scan.duplicates++
      n = batch.length
      handles = batch.handles
      values = batch.values
      quick = batch.times === null
    } else dropped++
    scraped++
    before = position
    position = reader.position
    from = to
  }
  batch.length = n
  scan.scraped += scraped
  scan.kept += scraped - dropped
  scan.taken = n + scan.outOfBounds
  at.entry = k
  at.line = position
  at.lineBefore = before
  at.suffix = from
  if (k === stop && stop < count && !ended) return aligned.more
  return k === count && (ended || (scan.dialect === 'text' && position >= end && count > 0))
    ? aligned.whole
    : aligned.changed
}

/** Whether x[a, a + length) equals y[b, b + length). Compares eight bytes at a time, then four. */
function same(x: DataView, a: number, y: DataView, b: number, length: number): boolean {
  let i = 0
  for (const last = length - 8; i <= last; i += 8) {
    // Optimized code compares these as machine words, without making a BigInt
    if (x.getBigInt64(a + i, true) !== y.getBigInt64(b + i, true)) return false
  }
  if (i <= length - 4) {
    if (x.getInt32(a + i, true) !== y.getInt32(b + i, true)) return false
    i += 4
  }
  for (; i < length; i++) if (x.getUint8(a + i) !== y.getUint8(b + i)) return false
  return true
}
