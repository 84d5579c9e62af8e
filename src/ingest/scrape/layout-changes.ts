// Reads a response from the first line that differs from the previous response (its layout, see layout.ts). Each line
// is first looked for among the next few entries of the old layout, and then in an index of all entries. New series get
// their labels and a handle, and series that are missing from the response get staleness markers.
// An entry is one line's prefix (its text up to the value), flags and series handle. `before` and `after` are the old
// and the new layout. `own` says whether a sample has its own timestamp, and a tracked series gets a staleness marker
// when it ends. Lines without a stored series have the handle 0. The work yields after each step, so that the thread
// can do other work.
import type { Steps } from '../../core/base/steps.ts'
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import { hashRange } from '../../core/model/label-bytes.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import { readLabels } from '../../../protocols/exposition/entries.ts'
import { entry, type Dialect, type LineReader } from '../../../protocols/exposition/line-reader.ts'
import type { BatchBuilder } from './batch.ts'
import { flag, prefixEquals, type FlatLayout, type Layout } from './layout.ts'
import { typeOf } from './layout-metadata.ts'
import type { SampleLabels } from './sample-labels.ts'
import { countedBeyondLimit } from './series-cache.ts'
import { hasHash } from './sorted-hashes.ts'

import { endsPrefix, type LayoutScan } from './layout-scan.ts'

/** The state from earlier scrapes (the fields of LayoutScrape), and what is needed to open new series. */
export type KnownSeries = Readonly<{
  layout: Layout
  dialect: Dialect
  /** False if all series already have their staleness marker, as after a failed scrape. */
  isLive: boolean
  /** Sorted hashes of the series that failed scrapes have already counted as added. */
  counted: Uint32Array
  labels: SampleLabels
  appender: Appender
}>

/** Lines in one step while each may be new. A step takes a millisecond or two. */
const changedLines = 256
/** Bytes of an ordinary line, to estimate how many lines are left in a body. */
const lineBytes = 100
/** Entries of a layout that are copied or looked through in one step. */
const copiedEntries = 1 << 13
/** The number of entries that are searched ahead of the expected one, before an index of all entries is built. */
const lookAhead = 16

/** Reads from `scan.at` to the end, and leaves the new layout in `scan.scratch.after`. */
export function* readChanged(scan: LayoutScan, known: KnownSeries, batch: BatchBuilder): Steps {
  const { entry: first, line: start } = scan.at
  const { scratch, at, view } = scan
  const { before, after } = scratch
  const old = known.layout
  yield* before.expand(old)
  after.clear()
  // Makes room for all entries that may follow, because growing a list of a million entries takes longer than a step
  const rest = scan.end - start
  const newLines = Math.max(0, Math.ceil(rest / lineBytes) - (old.count - first))
  if (newLines > copiedEntries) {
    after.reserve(old.count + newLines, before.starts[first]! + rest)
    batch.reserve(old.count - first + newLines)
  }
  scratch.fresh.reset(newLines)
  let indexed = false
  if (scratch.seen.length < old.count) scratch.seen = new Uint8Array(Math.max(old.count, scratch.seen.length * 2))
  const { seen } = scratch
  seen.fill(1, 0, first)
  seen.fill(0, first, old.count)
  const reader = scratch.readers[scan.dialect]
  const { honorTimestamps } = scan.rules
  // `type` is that of the last # TYPE line among the first `typeScanned` entries of the new layout.
  let typeScanned = 0
  let type: MetricType = 'unknown'
  let runStart = 0
  let k = first
  let position = start
  let left = changedLines
  for (;;) {
    if (--left === 0) {
      left = changedLines
      yield
    }
    // `k` is the entry of the old layout that is expected next. The entries from `runStart` to `k` have matched, and
    // are not yet copied to the new layout.
    if (k < old.count) {
      at.entry = k
      at.line = position
      const more = readUnchanged(scan, known, batch)
      k = at.entry
      position = at.line
      // With `left` at 1, the next iteration yields.
      if (more) {
        left = 1
        continue
      }
    }
    after.pushRun(before, runStart, k)
    reader.position = position
    const kind = reader.next()
    if (kind === entry.problem) throw reader.failure()
    if (kind === entry.end) break
    const from = reader.start
    const to = reader.prefixEnd
    position = reader.position
    if (kind === entry.eof) {
      after.push(view, from, to, 0, flag.text | flag.eof)
      break
    }
    if (kind !== entry.series) {
      const flags = flag.text | (kind === entry.type ? flag.type : 0)
      after.push(view, from, to, 0, flags)
      const next = findAhead(scan, before, k, view, from, to, flag.text)
      if (next >= 0) k = next + 1
      runStart = k
      continue
    }
    scan.scraped++
    const own = honorTimestamps && reader.hasTime
    const trackedFlag = scan.isTracked(reader, own) ? flag.tracked : 0
    // Look for the series in the old layout. `m` is its entry there, or −1.
    let m = findAhead(scan, before, k, view, from, to, flag.sample | flag.dropped)
    let hash = -1
    if (m < 0 && old.count > 0) {
      if (!indexed) {
        yield* indexAll(scan, before)
        indexed = true
      }
      hash = hashRange(view, from, to, scratch.hashSeed) >>> 0
      m = scratch.known.find(before, hash, view, from, to)
    }
    if (m >= 0) {
      const f = before.flags[m]!
      if ((f & flag.dropped) !== 0) {
        after.push(view, from, to, 0, flag.dropped)
        seen[m] = 1
        k = m + 1
      } else {
        scan.kept++
        const handle = before.handles[m]!
        if (seen[m] === 1) takeRepeated(scan, batch, handle, view, from, to, reader, own, trackedFlag)
        else {
          seen[m] = 1
          scan.take(batch, handle, reader, own)
          after.push(view, from, to, handle, flag.sample | trackedFlag)
          // The series is no longer tracked, as when it gets its own timestamps, so its earlier samples end here
          if ((f & flag.tracked) !== 0 && trackedFlag === 0 && known.isLive) batch.pushStale(handle)
          k = m + 1
        }
      }
      runStart = k
      continue
    }
    runStart = k
    if (hash < 0) hash = hashRange(view, from, to, scratch.hashSeed) >>> 0
    // The series is new, but an earlier line of this response may have opened it already.
    const twin = scratch.fresh.find(after, hash, view, from, to)
    if (twin >= 0) {
      if ((after.flags[twin]! & flag.dropped) !== 0) after.push(view, from, to, 0, flag.dropped)
      else {
        scan.kept++
        takeRepeated(scan, batch, after.handles[twin]!, view, from, to, reader, own, trackedFlag)
      }
      continue
    }
    for (; typeScanned < after.count; typeScanned++) {
      if ((after.flags[typeScanned]! & flag.type) !== 0) type = typeOf(after, typeScanned)
    }
    // The labels are made directly as bytes if possible, and otherwise as strings. If both are null, the series is
    // dropped.
    const direct = known.labels.bytesOf(reader, view, type)
    const labels = direct === null ? known.labels.of(readLabels(reader, type, null)) : null
    scratch.fresh.add(hash, after.count)
    if (direct === null && labels === null) {
      after.push(view, from, to, 0, flag.dropped)
      continue
    }
    scan.kept++
    if (scan.rules.sampleLimit > 0 && scan.taken >= scan.rules.sampleLimit) {
      // The scrape has failed already: the remaining lines are only counted, and open no series
      if (++scan.taken > scan.rules.sampleLimit + countedBeyondLimit) scan.checkSampleLimit()
      after.push(view, from, to, 0, flag.sample | trackedFlag)
      continue
    }
    const handle = direct === null ? known.appender.open(labels!) : known.appender.openBytes(direct)
    scan.noteOpened(handle)
    if (known.counted.length === 0 || !hasHash(known.counted, hash)) scan.added++
    scan.take(batch, handle, reader, own)
    after.push(view, from, to, handle, flag.sample | trackedFlag)
  }
  scan.checkSampleLimit()
  if (scan.outOfBounds > 0 && scan.rules.trackTimestampsStaleness) trackRepeatedSeries(scan)
  for (let m = 0; m < old.count; m++) {
    if (m % copiedEntries === copiedEntries - 1) yield
    const f = before.flags[m]!
    if (seen[m] === 1 || (f & (flag.sample | flag.duplicate)) !== flag.sample) continue
    const handle = before.handles[m]!
    if (known.isLive && (f & flag.tracked) !== 0) batch.pushStale(handle)
    scan.vanished.push(handle)
  }
}

/**
 * Reads a run of lines that match the old layout again after a change, starting at `scan.at`. Their samples are added
 * to the batch here, and the caller copies their entries to the new layout all at once.
 * @returns true if the step ends before the run does.
 */
function readUnchanged(scan: LayoutScan, known: KnownSeries, batch: BatchBuilder): boolean {
  const { before, seen, readers } = scan.scratch
  const { count } = known.layout
  const { honorTimestamps } = scan.rules
  const { flags, starts, handles } = before
  const { at, bytes, end } = scan
  const reader = readers[scan.dialect]
  const stop = Math.min(count, at.entry + copiedEntries)
  // Comments are read again in another format, because `# EOF` is an ordinary one in the text format
  const readAgain = flag.duplicate | (scan.dialect === known.dialect ? flag.eof : flag.text)
  let k = at.entry
  let position = at.line
  for (; k < stop; k++) {
    const f = flags[k]!
    const prefixEnd = position + starts[k + 1]! - starts[k]!
    if ((f & readAgain) !== 0 || seen[k] === 1 || prefixEnd > end) break
    if (!prefixEquals(before, k, scan.view, position, prefixEnd)) break
    if ((f & flag.text) !== 0) position = prefixEnd
    else {
      reader.start = position
      if (!endsPrefix(bytes, prefixEnd) || !reader.readTail(prefixEnd)) break
      const own = honorTimestamps && reader.hasTime
      const tracked = scan.isTracked(reader, own)
      if ((f & flag.dropped) === 0 && ((f & flag.tracked) !== 0) !== tracked) break
      scan.scraped++
      if ((f & flag.sample) !== 0) {
        scan.kept++
        scan.take(batch, handles[k]!, reader, own)
      }
      position = reader.position
    }
    seen[k] = 1
  }
  at.entry = k
  at.line = position
  return k === stop && stop < count
}

/** Handles a series that comes twice in one body. The second line is a sample of its own only if it has a timestamp. */
function takeRepeated(
  scan: LayoutScan,
  batch: BatchBuilder,
  handle: SeriesHandle,
  view: DataView,
  from: number,
  to: number,
  reader: LineReader,
  own: boolean,
  flags: number,
): void {
  if (own) scan.take(batch, handle, reader, own)
  else scan.duplicates++
  scan.scratch.after.push(view, from, to, handle, flag.sample | flag.duplicate | flags)
}

/**
 * Only the first line of a series says whether it needs a staleness marker. If that line was too far in the future, a
 * later one may still keep the series alive.
 */
function trackRepeatedSeries({ scratch: { after } }: LayoutScan): void {
  const alive = new Set<SeriesHandle>()
  for (let k = after.count - 1; k >= 0; k--) {
    const flags = after.flags[k]! & (flag.sample | flag.duplicate | flag.tracked)
    if (flags === (flag.sample | flag.duplicate | flag.tracked)) alive.add(after.handles[k]!)
    else if (flags === flag.sample && alive.has(after.handles[k]!)) after.flags[k]! |= flag.tracked
  }
}

/**
 * Looks for an entry with this prefix among the next ones that have not been found in this body yet. The entry must
 * have one of the flags `wanted`. Returns −1 if there is none.
 */
function findAhead(
  scan: LayoutScan,
  before: FlatLayout,
  k: number,
  view: DataView,
  from: number,
  to: number,
  wanted: number,
): number {
  const { seen } = scan.scratch
  const end = Math.min(before.count, k + lookAhead)
  for (let m = k; m < end; m++) {
    const f = before.flags[m]!
    if ((f & wanted) !== 0 && (f & flag.duplicate) === 0 && seen[m] === 0 && prefixEquals(before, m, view, from, to))
      return m
  }
  return -1
}

function* indexAll(scan: LayoutScan, before: FlatLayout): Steps {
  const { known, hashSeed } = scan.scratch
  known.reset(before.count)
  for (let k = 0; k < before.count; k++) {
    if (k % copiedEntries === copiedEntries - 1) yield
    const f = before.flags[k]!
    if ((f & (flag.text | flag.duplicate)) === 0)
      known.add(hashRange(before.view, before.starts[k]!, before.starts[k + 1]!, hashSeed) >>> 0, k)
  }
}
