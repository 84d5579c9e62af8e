// Reads a response from the first line that differs from the previous response (its layout, see layout.ts). Each line
// is first looked for among the next few entries of the old layout, and then in an index of all entries. New series get
// their labels and a handle, and series that are missing from the response get staleness markers.
//
//   entry     what a layout has for one line: its prefix, its flags, and the handle of its series
//   prefix    a line's text up to the value
//   tracked   a series that gets a staleness marker when it ends
//   step      the work between two yields, at which the thread can do other work
import type { Steps } from '../../core/base/steps.ts'
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import { hashRange } from '../../core/model/label-bytes.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import { readLabels } from '../../../protocols/exposition/entries.ts'
import { entry as lineKind, type Dialect, type LineReader } from '../../../protocols/exposition/line-reader.ts'
import type { BatchBuilder } from './batch.ts'
import { flag, prefixEquals, type FlatLayout, type Layout } from './layout.ts'
import { declaredType } from './layout-metadata.ts'
import type { SampleLabels } from './sample-labels.ts'
import { countedBeyondLimit } from './series-cache.ts'
import { hasHash } from './sorted-hashes.ts'
import { endsPrefix, type LayoutScan } from './layout-scan.ts'

/** The state from earlier scrapes (the fields of LayoutScrape), and what is needed to open new series. */
export type PreviousScrape = Readonly<{
  layout: Layout
  dialect: Dialect
  /** False if all series already have their staleness marker, as after a failed scrape. */
  isLive: boolean
  /** Sorted hashes of the series that failed scrapes have already counted as added. */
  countedHashes: Uint32Array
  labels: SampleLabels
  appender: Appender
}>

/** Lines in one step while each may be new. A step takes a millisecond or two. */
const changedLinesPerStep = 256
/** Entries of a layout that are copied or looked through in one step. */
const entriesPerStep = 1 << 13
/** For estimating how many lines are left in a body. */
const typicalLineBytes = 100
/** The number of entries that are searched ahead of the expected one, before an index of all entries is built. */
const lookAhead = 16
/** The handle of a line without a stored series. */
const noHandle = 0
const notFound = -1
const notHashed = -1
/** For `readLabels`: adds no `__type__` and `__unit__` labels. */
const noUnit = null

/** Reads from `scan.cursor` to the end, and leaves the new layout in `scan.scratch.newLayout`. */
export function* readChanged(scan: LayoutScan, previous: PreviousScrape, batch: BatchBuilder): Steps {
  const { scratch, cursor, view } = scan
  const { oldLayout, newLayout } = scratch
  const oldCount = previous.layout.count
  yield* oldLayout.expand(previous.layout)
  prepareScratch(scan, batch)

  const { seen } = scratch
  const reader = scratch.readers[scan.dialect]
  const { honorTimestamps } = scan.rules
  let isOldLayoutIndexed = false
  // `type` is that of the last # TYPE line among the first `typeScanEnd` entries of the new layout.
  let typeScanEnd = 0
  let type: MetricType = 'unknown'
  // The entries of the old layout from `runStart` to `expectedEntry` have matched, and are not yet in the new layout.
  let runStart = 0
  let expectedEntry = cursor.entry
  let position = cursor.lineStart
  let linesUntilYield = changedLinesPerStep

  for (;;) {
    linesUntilYield--
    if (linesUntilYield === 0) {
      linesUntilYield = changedLinesPerStep
      yield
    }

    // Pass over the lines that match the old layout again.
    if (expectedEntry < oldCount) {
      cursor.entry = expectedEntry
      cursor.lineStart = position
      const isStepUsedUp = readUnchanged(scan, previous, batch)
      expectedEntry = cursor.entry
      position = cursor.lineStart
      if (isStepUsedUp) {
        linesUntilYield = 1 // the next iteration yields
        continue
      }
    }
    newLayout.pushRun(oldLayout, runStart, expectedEntry)

    // Parse the line that differs. Its prefix is the bytes from `start` to `end`.
    reader.position = position
    const kind = reader.next()
    if (kind === lineKind.problem) throw reader.failure()
    if (kind === lineKind.end) break
    const start = reader.start
    const end = reader.prefixEnd
    position = reader.position
    if (kind === lineKind.eof) {
      newLayout.push(view, start, end, noHandle, flag.text | flag.eof)
      break
    }
    if (kind !== lineKind.series) {
      const flags = kind === lineKind.type ? flag.text | flag.type : flag.text
      newLayout.push(view, start, end, noHandle, flags)
      const sameLine = findAhead(scan, oldLayout, expectedEntry, view, start, end, flag.text)
      if (sameLine !== notFound) expectedEntry = sameLine + 1
      runStart = expectedEntry
      continue
    }
    scan.scraped++
    const hasOwnTime = honorTimestamps && reader.hasTime
    const isTracked = scan.isTracked(reader, hasOwnTime)
    const sampleFlags = isTracked ? flag.sample | flag.tracked : flag.sample

    // Look for the series in the old layout: first nearby, and then in the index.
    let oldEntry = findAhead(scan, oldLayout, expectedEntry, view, start, end, flag.sample | flag.dropped)
    let hash = notHashed
    if (oldEntry === notFound && oldCount > 0) {
      if (!isOldLayoutIndexed) {
        yield* indexOldSeries(scan, oldLayout)
        isOldLayoutIndexed = true
      }
      hash = hashRange(view, start, end, scratch.hashSeed) >>> 0
      oldEntry = scratch.oldSeriesIndex.find(oldLayout, hash, view, start, end)
    }
    if (oldEntry !== notFound) {
      const oldFlags = oldLayout.flags[oldEntry]!
      const handle = oldLayout.handles[oldEntry]!
      if ((oldFlags & flag.dropped) !== 0) {
        newLayout.push(view, start, end, noHandle, flag.dropped)
        seen[oldEntry] = 1
        expectedEntry = oldEntry + 1
      } else if (seen[oldEntry] === 1) {
        addRepeatedLine(scan, batch, handle, view, start, end, reader, hasOwnTime, sampleFlags)
      } else {
        scan.kept++
        seen[oldEntry] = 1
        scan.countAndPush(batch, handle, reader, hasOwnTime)
        newLayout.push(view, start, end, handle, sampleFlags)
        // If the series is no longer tracked, as when it gets its own timestamps, its earlier samples end here.
        const wasTracked = (oldFlags & flag.tracked) !== 0
        if (wasTracked && !isTracked && previous.isLive) batch.pushStale(handle)
        expectedEntry = oldEntry + 1
      }
      runStart = expectedEntry
      continue
    }
    runStart = expectedEntry

    // The series is new, but an earlier line of this response may have opened it already.
    if (hash === notHashed) hash = hashRange(view, start, end, scratch.hashSeed) >>> 0
    const earlierEntry = scratch.newSeriesIndex.find(newLayout, hash, view, start, end)
    if (earlierEntry !== notFound) {
      const earlierHandle = newLayout.handles[earlierEntry]!
      const isDropped = (newLayout.flags[earlierEntry]! & flag.dropped) !== 0
      if (isDropped) newLayout.push(view, start, end, noHandle, flag.dropped)
      else addRepeatedLine(scan, batch, earlierHandle, view, start, end, reader, hasOwnTime, sampleFlags)
      continue
    }

    // Make its labels: directly as bytes if possible, and otherwise as strings. If both are null, it is dropped.
    for (; typeScanEnd < newLayout.count; typeScanEnd++) {
      if ((newLayout.flags[typeScanEnd]! & flag.type) !== 0) type = declaredType(newLayout, typeScanEnd)
    }
    const labelBytes = previous.labels.bytesOf(reader, view, type)
    const labels = labelBytes === null ? previous.labels.of(readLabels(reader, type, noUnit)) : null
    scratch.newSeriesIndex.add(hash, newLayout.count)
    if (labelBytes === null && labels === null) {
      newLayout.push(view, start, end, noHandle, flag.dropped)
      continue
    }
    scan.kept++

    // Beyond the sample limit, the scrape has failed already. The remaining lines are only counted.
    const { sampleLimit } = scan.rules
    if (sampleLimit > 0 && scan.samplesForLimit >= sampleLimit) {
      scan.samplesForLimit++
      if (scan.samplesForLimit > sampleLimit + countedBeyondLimit) scan.checkSampleLimit()
      newLayout.push(view, start, end, noHandle, sampleFlags)
      continue
    }

    const handle = labelBytes === null ? previous.appender.open(labels!) : previous.appender.openBytes(labelBytes)
    scan.noteOpened(handle)
    if (previous.countedHashes.length === 0 || !hasHash(previous.countedHashes, hash)) scan.added++
    scan.countAndPush(batch, handle, reader, hasOwnTime)
    newLayout.push(view, start, end, handle, sampleFlags)
  }

  scan.checkSampleLimit()
  if (scan.outOfBounds > 0 && scan.rules.trackTimestampsStaleness) trackRepeatedSeries(scan)

  // End the series of the old layout that the response does not have.
  for (let entry = 0; entry < oldCount; entry++) {
    if (entry % entriesPerStep === entriesPerStep - 1) yield
    const oldFlags = oldLayout.flags[entry]!
    const isFirstLineOfSeries = (oldFlags & (flag.sample | flag.duplicate)) === flag.sample
    if (seen[entry] === 1 || !isFirstLineOfSeries) continue
    const handle = oldLayout.handles[entry]!
    if (previous.isLive && (oldFlags & flag.tracked) !== 0) batch.pushStale(handle)
    scan.vanished.push(handle)
  }
}

/** Empties the new layout and its index, and marks the entries before `scan.cursor` as seen. */
function prepareScratch({ scratch, cursor, end }: LayoutScan, batch: BatchBuilder): void {
  const { oldLayout, newLayout } = scratch
  newLayout.clear()

  // Makes room for all entries that may follow, because growing a list of a million entries takes longer than a step.
  const remainingBytes = end - cursor.lineStart
  const remainingOldEntries = oldLayout.count - cursor.entry
  const expectedNewLines = Math.max(0, Math.ceil(remainingBytes / typicalLineBytes) - remainingOldEntries)
  if (expectedNewLines > entriesPerStep) {
    newLayout.reserve(oldLayout.count + expectedNewLines, oldLayout.starts[cursor.entry]! + remainingBytes)
    batch.reserve(remainingOldEntries + expectedNewLines)
  }
  scratch.newSeriesIndex.reset(expectedNewLines)

  if (scratch.seen.length < oldLayout.count)
    scratch.seen = new Uint8Array(Math.max(oldLayout.count, scratch.seen.length * 2))
  scratch.seen.fill(1, 0, cursor.entry)
  scratch.seen.fill(0, cursor.entry, oldLayout.count)
}

/**
 * Reads a run of lines that match the old layout again after a change, starting at `scan.cursor`. Their samples are
 * added to the batch here, and the caller copies their entries to the new layout all at once.
 * @returns true if the step ends before the run does.
 */
function readUnchanged(scan: LayoutScan, previous: PreviousScrape, batch: BatchBuilder): boolean {
  const { oldLayout, seen, readers } = scan.scratch
  const { count } = previous.layout
  const { honorTimestamps } = scan.rules
  const { flags, starts, handles } = oldLayout
  const { cursor, bytes, end } = scan
  const reader = readers[scan.dialect]
  const stepEnd = Math.min(count, cursor.entry + entriesPerStep)
  // Entries with these flags end the run, and are parsed again. After a change of format, that includes all comments,
  // because `# EOF` is an ordinary comment in the text format.
  const reparsedFlags = flag.duplicate | (scan.dialect === previous.dialect ? flag.eof : flag.text)

  let entry = cursor.entry
  let position = cursor.lineStart
  for (; entry < stepEnd; entry++) {
    const entryFlags = flags[entry]!
    const prefixEnd = position + starts[entry + 1]! - starts[entry]!
    if ((entryFlags & reparsedFlags) !== 0 || seen[entry] === 1) break
    if (prefixEnd > end || !prefixEquals(oldLayout, entry, scan.view, position, prefixEnd)) break

    if ((entryFlags & flag.text) !== 0) position = prefixEnd
    else {
      reader.start = position
      if (!endsPrefix(bytes, prefixEnd) || !reader.readTail(prefixEnd)) break
      const hasOwnTime = honorTimestamps && reader.hasTime
      const wasTracked = (entryFlags & flag.tracked) !== 0
      const hasTrackingChanged = wasTracked !== scan.isTracked(reader, hasOwnTime)
      if ((entryFlags & flag.dropped) === 0 && hasTrackingChanged) break
      scan.scraped++
      if ((entryFlags & flag.sample) !== 0) {
        scan.kept++
        scan.countAndPush(batch, handles[entry]!, reader, hasOwnTime)
      }
      position = reader.position
    }
    seen[entry] = 1
  }

  cursor.entry = entry
  cursor.lineStart = position
  return entry === stepEnd && stepEnd < count
}

/** Handles a series that comes twice in one body. The second line is a sample of its own only if it has a timestamp. */
function addRepeatedLine(
  scan: LayoutScan,
  batch: BatchBuilder,
  handle: SeriesHandle,
  view: DataView,
  start: number,
  end: number,
  reader: LineReader,
  hasOwnTime: boolean,
  sampleFlags: number,
): void {
  scan.kept++
  if (hasOwnTime) scan.countAndPush(batch, handle, reader, hasOwnTime)
  else scan.duplicates++
  scan.scratch.newLayout.push(view, start, end, handle, sampleFlags | flag.duplicate)
}

/**
 * Only the first line of a series says whether it needs a staleness marker. If that line was too far in the future, a
 * later one may still keep the series alive.
 */
function trackRepeatedSeries({ scratch: { newLayout } }: LayoutScan): void {
  const trackedRepetition = flag.sample | flag.duplicate | flag.tracked
  const untrackedFirstLine = flag.sample
  const alive = new Set<SeriesHandle>()
  for (let entry = newLayout.count - 1; entry >= 0; entry--) {
    const flags = newLayout.flags[entry]! & trackedRepetition
    const handle = newLayout.handles[entry]!
    if (flags === trackedRepetition) alive.add(handle)
    else if (flags === untrackedFirstLine && alive.has(handle)) newLayout.flags[entry]! |= flag.tracked
  }
}

/**
 * Looks for an entry with the prefix from `start` to `end` among the next ones that have not been found in this body
 * yet. The entry must have one of the `wantedFlags`. Returns `notFound` if there is none.
 */
function findAhead(
  scan: LayoutScan,
  oldLayout: FlatLayout,
  firstEntry: number,
  view: DataView,
  start: number,
  end: number,
  wantedFlags: number,
): number {
  const { seen } = scan.scratch
  const searchEnd = Math.min(oldLayout.count, firstEntry + lookAhead)
  for (let entry = firstEntry; entry < searchEnd; entry++) {
    const flags = oldLayout.flags[entry]!
    const isWanted = (flags & wantedFlags) !== 0 && (flags & flag.duplicate) === 0
    if (isWanted && seen[entry] === 0 && prefixEquals(oldLayout, entry, view, start, end)) return entry
  }
  return notFound
}

function* indexOldSeries(scan: LayoutScan, oldLayout: FlatLayout): Steps {
  const { oldSeriesIndex, hashSeed } = scan.scratch
  oldSeriesIndex.reset(oldLayout.count)
  for (let entry = 0; entry < oldLayout.count; entry++) {
    if (entry % entriesPerStep === entriesPerStep - 1) yield
    if ((oldLayout.flags[entry]! & (flag.text | flag.duplicate)) !== 0) continue
    const hash = hashRange(oldLayout.view, oldLayout.starts[entry]!, oldLayout.starts[entry + 1]!, hashSeed) >>> 0
    oldSeriesIndex.add(hash, entry)
  }
}
