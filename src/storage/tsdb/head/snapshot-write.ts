// Writes a shard's snapshot (format: snapshot.ts) in steps, while new records are applied.
// The file has the state of the shard at the first step.
//
//   first step   copies the list of series, their columns and refs, and late samples
//   later steps  copy the rest, which is safe for these reasons:
//                - labels and lists of full chunks change only with a removal, and then the caller starts again
//                - the bits of an open XOR chunk up to the copied position do not change, and its memory is not reused
//                - an open histogram chunk that is about to get a sample is copied first
//
// The members are the shard's series; in the file they have local numbers from 0. A publisher is a writer of the log,
// and its refs are its numbers for series. `memory.add` registers an array to be freed at the end.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { ShortLivedColumns } from '../../../core/base/short-lived-columns.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Head } from './head.ts'
import type { HistogramSlot } from './histogram-slot.ts'
import {
  FullChunkColumns,
  LabelColumns,
  localNumbers,
  membersOf,
  OpenChunkBytes,
  renumberRefs,
  SeriesColumns,
  type MemberColumns,
} from './snapshot-columns.ts'
import { PiecePacker } from './snapshot-pack.ts'
import {
  snapshotCodec,
  snapshotHeadBytes,
  snapshotMagic,
  snapshotVersion,
  type LateSnapshot,
  type ShardState,
  type SnapshotMeta,
} from './snapshot.ts'

/** Number of series handled, and of bytes written, between two pauses. */
const seriesPerStep = 4096
const bytesPerStep = 256 << 10

/**
 * Calls `write` with the bytes of the file, without the checksum, part by part; a part is valid during the call.
 * Also saves the segments of the chunk store, so that everything that the snapshot names is on disk. Returns the number
 * of series. No sample or series of the shard may be removed between two steps.
 * @param packs whether to spend time on a smaller file.
 */
export function* encodeSnapshot(
  head: Head,
  state: ShardState,
  write: (bytes: Uint8Array) => void,
  packs = true,
): Steps<number> {
  const { shard } = state
  const memory = new ShortLivedColumns()
  const members = membersOf(head, shard, memory)
  const n = members.length
  const columns = new SeriesColumns(head, members, memory)
  const publishers = state.publishers.map((publisher) => ({
    ...publisher,
    refs: memory.add(publisher.refs.slice()),
    replicas: publisher.replicas?.slice(),
  }))
  const late = [...head.outOfOrder.entries(shard)]
  const starts = head.starts.isEmpty ? undefined : head.starts.state(members)
  const replicas = head.replicas.state(members)
  const slotBytes = head.histograms.state(members)
  // The open histogram chunks that have not been copied yet
  const waiting = new Map<number, HistogramSlot>()
  for (const [series, open] of head.histograms.slots) if (head.shards[series] === shard) waiting.set(series, open)
  const histograms: { series: number; isFloat: boolean; bytes: Uint8Array }[] = []
  const encodeHistogram = (series: number, open: HistogramSlot): void => {
    if (waiting.get(series) !== open) return
    waiting.delete(series)
    histograms.push({ series, isFloat: open.isFloat, bytes: open.bytes() })
  }
  head.histograms.beforeChange.add(encodeHistogram)
  const release = head.holdOpenChunks()
  const { count } = head
  try {
    const segments = yield* head.chunks.save(shard)
    yield
    const localOf = localNumbers(members, count, memory)
    yield
    // Maps the chunk store's index of a segment to its index in the snapshot
    const segmentOf = new Map(segments.map((segment, i) => [segment.index, i]))
    const chunks = new FullChunkColumns(head.chunks, columns.newest, segmentOf)
    yield* inSteps(n, chunks.counter)
    chunks.counted()
    yield* inSteps(n, chunks)
    const start = new ByteWriter(snapshotHeadBytes)
    for (const word of [snapshotMagic, snapshotVersion, n, chunks.times.length]) start.u32(word)
    write(start.written())
    const packer = new PiecePacker(write, packs, memory)
    const put = (bytes: Uint8Array): void => packer.put(bytes)
    const labels = new LabelColumns(head, members, memory)
    yield* inSteps(n, labels)
    yield* section(memory.add(labels.pairs.written()), put)
    yield* section(memory.add(labels.lists), put)
    const { hashes, firstTimes, counts, positions, times, deltas, windows, values } = columns
    for (const column of [hashes, firstTimes, counts, positions, times, deltas, windows, values])
      yield* section(column, put)
    const open = new OpenChunkBytes(head.arena, columns, memory)
    yield* inSteps(n, open)
    yield* section(open.words, put)
    yield* section(chunks.counts, put)
    yield* section(chunks.times, put)
    yield* section(chunks.places, put)
    for (const { refs } of publishers) {
      renumberRefs(refs, localOf)
      yield* section(refs, put)
    }
    yield* section(columns.created, put)
    for (const [series, histogram] of waiting) {
      encodeHistogram(series, histogram)
      if (histograms.length % 256 === 0) yield
    }
    const outOfOrder = late.map(({ newest: link, state: kept }): LateSnapshot => {
      // Four numbers for each chunk, oldest first. A place is segment << 16 | offset; lost segments are left out.
      const list: number[] = []
      for (let at = link; at !== 0; at = head.chunks.previous[at - 1]!) {
        const place = head.chunks.places[at - 1]!
        const segment = segmentOf.get(place >>> 16)
        if (segment !== undefined)
          list.unshift(head.chunks.minTimes[at - 1]!, head.chunks.spans[at - 1]!, segment, place & 0xffff)
      }
      return { ...kept, series: localOf[kept.series]! - 1, chunks: list }
    })
    const meta: SnapshotMeta = {
      ...state,
      ...(outOfOrder.length > 0 && { outOfOrder }),
      ...(slotBytes !== undefined && { slotBytes }),
      ...(starts !== undefined && { starts }),
      ...(replicas !== undefined && { replicas }),
      publishers: publishers.map(({ id, lastSequence, refs, replicas: byRef }) => ({
        id,
        lastSequence,
        refs: refs.length,
        ...(byRef !== undefined && { replicas: byRef }),
      })),
      exemplars: state.exemplars.flatMap(({ series, exemplar }) =>
        localOf[series]! > 0 ? [{ series: localOf[series]! - 1, exemplar }] : [],
      ),
      dated: true,
      samples: chunks.samples,
      marked: columns.marked,
      segments: segments.map(({ file, used }) => ({ file, used })),
      // Sorted, so that the file does not depend on when they were encoded
      histograms: histograms
        .map((one) => ({ ...one, series: localOf[one.series]! - 1 }))
        .sort((a, b) => a.series - b.series),
      series: n,
      pairs: labels.pairCount,
    }
    yield* section(snapshotCodec.pack(meta), put)
    packer.end()
    return n
  } finally {
    head.histograms.beforeChange.delete(encodeHistogram)
    release()
    memory.free()
  }
}

/** Adds the series 0 … n − 1 of the shard. */
function* inSteps(n: number, to: MemberColumns): Steps {
  for (let from = 0; from < n; from += seriesPerStep) {
    if (from > 0) yield
    addRange(to, from, Math.min(n, from + seriesPerStep))
  }
}

function addRange(to: MemberColumns, from: number, end: number): void {
  for (let i = from; i < end; i++) to.add(i)
}

/** Writes a column with its length before it, padded to a multiple of 8 bytes. */
function* section(
  column: Uint8Array | Uint16Array | Uint32Array | Float64Array,
  put: (bytes: Uint8Array) => void,
): Steps {
  const bytes = new Uint8Array(column.buffer, column.byteOffset, column.byteLength)
  const frame = new Uint32Array(2)
  frame[0] = bytes.length
  put(new Uint8Array(frame.buffer))
  for (let from = 0; from < bytes.length; from += bytesPerStep) {
    put(bytes.subarray(from, from + bytesPerStep))
    yield
  }
  if (bytes.length % 8 !== 0) put(new Uint8Array(8 - (bytes.length % 8)))
}
