// The hot path of scraping: reads lines that equal those of the previous response (its layout, see layout.ts) except
// for the value. Nothing is allocated or hashed for them.
//
// The layout has an entry for each line, with its prefix: the text up to the value. A prefix is stored in two parts:
// the number of leading bytes that it shares with the line before (`shared`), and the remaining bytes (its suffix).
import { readSimpleNumber } from '../../../protocols/exposition/numbers.ts'
import type { BatchBuilder } from './batch.ts'
import { flag, type Layout } from './layout.ts'
import { endsPrefix, SPACE, type LayoutScan } from './layout-scan.ts'

/**
 * The results of `readAligned`. `whole`: the entire response matches the layout. `more`: all lines so far match, and
 * more are left. `changed`: a line differs.
 */
export const aligned = { whole: 0, more: 1, changed: 2 } as const
/** A step takes a millisecond or two. After it, the thread may do other work. */
const linesPerStep = 1 << 15
/** Room in the batch for the samples that follow those of the response, such as `up`. */
const spareSamples = 16
/** The flags of an ordinary stored series. `tracked` means that it gets a staleness marker when it ends. */
const plainSample = flag.sample | flag.tracked
const LINE_FEED = 10
/** What `readSimpleNumber` returns in place of the number's end if the number needs the full parser. */
const notSimple = -1

/**
 * Reads lines that are in the same position as in the previous response, starting at `scan.cursor`. Stops at the first
 * line that differs, or after one step's worth of lines.
 */
export function readAligned(scan: LayoutScan, layout: Layout, batch: BatchBuilder): number {
  const { count, shared, ends: suffixEnds, suffixes, handles: layoutHandles, flags } = layout
  const { bytes, view, end, cursor } = scan
  const { honorTimestamps } = scan.rules
  const reader = scan.scratch.readers[scan.dialect]
  const discardedValue = scan.scratch.discardedValue
  const stepEnd = Math.min(count, cursor.entry + linesPerStep)
  batch.reserve(count - cursor.entry + spareSamples)
  const suffixView = new DataView(suffixes.buffer, suffixes.byteOffset, suffixes.byteLength)

  // For speed, the loop works on local copies of the batch's and the cursor's fields.
  let { handles, values } = batch
  let scraped = 0
  let dropped = 0
  // Once a sample has its own time, the batch has a column of times, which the fast path does not fill.
  let hasOnlyScrapeTime = batch.times === null
  let sampleCount = batch.length
  let lineStart = cursor.lineStart
  let previousLineStart = cursor.previousLineStart
  let suffixStart = cursor.suffixStart
  let entry = cursor.entry
  let hasReachedEof = false

  for (; entry < stepEnd; entry++) {
    // Stop if the line does not begin with the entry's prefix.
    const suffixEnd = suffixEnds[entry]!
    const sharedLength = shared[entry]!
    const prefixEnd = lineStart + sharedLength + (suffixEnd - suffixStart)
    const entryFlags = flags[entry]!
    if (prefixEnd > end) break
    if (!bytesEqual(view, previousLineStart, view, lineStart, sharedLength)) break
    if (!bytesEqual(suffixView, suffixStart, view, lineStart + sharedLength, suffixEnd - suffixStart)) break

    // The fast paths: a simple number and nothing after it, or a line of metadata or comment.
    if (entryFlags === plainSample) {
      // Writes the number directly to `values[sampleCount]`.
      const numberEnd =
        bytes[prefixEnd] === SPACE ? readSimpleNumber(bytes, prefixEnd + 1, values, sampleCount) : notSimple
      if (numberEnd >= 0 && bytes[numberEnd] === LINE_FEED && hasOnlyScrapeTime) {
        handles[sampleCount++] = layoutHandles[entry]!
        scraped++
        previousLineStart = lineStart
        lineStart = numberEnd + 1
        suffixStart = suffixEnd
        continue
      }
    } else if (entryFlags === flag.text || entryFlags === (flag.text | flag.type)) {
      previousLineStart = lineStart
      lineStart = prefixEnd
      suffixStart = suffixEnd
      continue
    } else if (entryFlags === flag.dropped) {
      const numberEnd =
        bytes[prefixEnd] === SPACE ? readSimpleNumber(bytes, prefixEnd + 1, discardedValue, 0) : notSimple
      if (numberEnd >= 0 && bytes[numberEnd] === LINE_FEED) {
        scraped++
        dropped++
        previousLineStart = lineStart
        lineStart = numberEnd + 1
        suffixStart = suffixEnd
        continue
      }
    }

    if ((entryFlags & flag.eof) !== 0) {
      if (prefixEnd !== end) break
      lineStart = prefixEnd
      hasReachedEof = true
      entry++
      break
    }

    // The full parser reads unusual numbers, times, exemplars and repeated series.
    reader.start = lineStart
    if (!endsPrefix(bytes, prefixEnd) || !reader.readTail(prefixEnd)) break
    if ((entryFlags & flag.sample) !== 0) {
      const hasOwnTime = honorTimestamps && reader.hasTime
      const wasTracked = (entryFlags & flag.tracked) !== 0
      if (wasTracked !== scan.isTracked(reader, hasOwnTime)) break

      batch.length = sampleCount
      if (hasOwnTime || (entryFlags & flag.duplicate) === 0) scan.push(batch, layoutHandles[entry]!, reader, hasOwnTime)
      else scan.duplicates++
      // `push` may have replaced the batch's columns.
      sampleCount = batch.length
      handles = batch.handles
      values = batch.values
      hasOnlyScrapeTime = batch.times === null
    } else dropped++
    scraped++
    previousLineStart = lineStart
    lineStart = reader.position
    suffixStart = suffixEnd
  }

  batch.length = sampleCount
  scan.scraped += scraped
  scan.kept += scraped - dropped
  scan.samplesForLimit = sampleCount + scan.outOfBounds
  cursor.entry = entry
  cursor.lineStart = lineStart
  cursor.previousLineStart = previousLineStart
  cursor.suffixStart = suffixStart

  if (entry === stepEnd && stepEnd < count && !hasReachedEof) return aligned.more
  if (entry !== count) return aligned.changed
  // OpenMetrics ends with `# EOF`, and the text format simply with its last line.
  const isAtEndOfText = scan.dialect === 'text' && lineStart >= end && count > 0
  return hasReachedEof || isAtEndOfText ? aligned.whole : aligned.changed
}

/** Whether `a` and `b` have the same `length` bytes from their starts. Compares eight bytes at a time, then four. */
function bytesEqual(a: DataView, aStart: number, b: DataView, bStart: number, length: number): boolean {
  let i = 0
  for (const last = length - 8; i <= last; i += 8) {
    // Optimized code compares these as machine words, without making a BigInt. `true` means little-endian.
    if (a.getBigInt64(aStart + i, true) !== b.getBigInt64(bStart + i, true)) return false
  }
  if (i <= length - 4) {
    if (a.getInt32(aStart + i, true) !== b.getInt32(bStart + i, true)) return false
    i += 4
  }
  for (; i < length; i++) if (a.getUint8(aStart + i) !== b.getUint8(bStart + i)) return false
  return true
}
