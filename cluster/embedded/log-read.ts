// Reads records back from the write-ahead log. Neighbouring records of a shard are fetched with one disk read, and
// every checksum is verified.
//
// A span is the records that one read fetches. The index has runs: consecutive offsets of a shard in one segment file,
// with their positions and lengths.
import { crc32c } from '../../src/core/base/crc32c.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { LogReadFailure, LogRecord } from '../ports.ts'
import { decodeRecordHead, recordHeadBytes, viewOf } from './log-format.ts'
import type { Run, ShardIndex } from './log-index.ts'
import { unpackRecord } from './log-packing.ts'

/** Largest size of one read, unless a single record is larger. */
const spanBytesMax = 512 * 1024
/**
 * Labels compress so well that the records of one read can be many times as large. A span ends when they reach this
 * size.
 */
const unpackedBytesMax = 2 * 1024 * 1024
/** Reading across a gap of this size is cheaper than a separate read. */
const gapBytesMax = 4 * 1024

export class LogReader {
  readonly #shards: ReadonlyMap<number, ShardIndex>
  constructor(shards: ReadonlyMap<number, ShardIndex>) {
    this.#shards = shards
  }

  /**
   * Reads the record at `from`, and the following ones up to `to` that are near it in the file. Uncompressed records
   * share one new buffer. A damaged record ends the span; if it is the first one, it is returned as the failure.
   */
  span(shard: number, from: number, to: number): { records: LogRecord[] } | { failure: LogReadFailure } {
    const index = this.#shards.get(shard)
    if (index === undefined || from < index.first) return { failure: { kind: 'truncated', first: index?.first ?? 1 } }
    const run = index.find(from)
    if (run === null) return corrupt(from, 'the record is missing')

    // The index of the first wanted record within the run
    const start = from - run.first
    const count = countNearbyRecords(run, start, to - from + 1)
    const position = run.positions[start]!
    const bytes = new Uint8Array(endPosition(run, start + count - 1) - position)
    const view = viewOf(bytes)
    try {
      run.segment.file.read(bytes, position)
    } catch (thrown) {
      return corrupt(from, messageOf(thrown))
    }

    const records: LogRecord[] = []
    let unpackedBytes = 0
    for (let i = 0; i < count && unpackedBytes < unpackedBytesMax; i++) {
      const headStart = run.positions[start + i]! - position
      const length = run.lengths[start + i]!
      const head = decodeRecordHead(bytes, view, headStart, bytes.length, position + headStart)
      const bodyStart = headStart + recordHeadBytes
      const isIntact =
        head !== null &&
        head.shard === shard &&
        head.offset === from + i &&
        head.bodyBytes === length &&
        crc32c(bytes, bodyStart, bodyStart + length) === head.bodyCrc
      if (!isIntact) {
        if (i > 0) break
        const where = `${run.segment.file.path} at ${position}`
        return corrupt(from, head === null ? `bad header in ${where}` : `checksum does not match in ${where}`)
      }

      const body = bytes.subarray(bodyStart, bodyStart + length)
      const { value: record, problem } = unpackRecord(head.kind, body)
      if (problem !== null) {
        if (i > 0) break
        return corrupt(from, `${problem} in ${run.segment.file.path} at ${position}`)
      }

      unpackedBytes += record.length
      records.push({ offset: head.offset, publisher: head.publisher, sequence: head.sequence, bytes: record })
    }
    return { records }
  }
}

/**
 * How many records of a run, from the index `start` on, one read fetches; at least one. The gaps between them, which
 * have the records of other shards, are read too, if they are small or at most half of the total.
 */
function countNearbyRecords(run: Run, start: number, wantedCount: number): number {
  const countMax = Math.min(run.count - start, wantedCount)
  const startPosition = run.positions[start]!
  let usefulBytes = recordHeadBytes + run.lengths[start]!
  let count = 1
  for (; count < countMax; count++) {
    const next = start + count
    const gapBytes = run.positions[next]! - endPosition(run, next - 1)
    const spanBytes = endPosition(run, next) - startPosition
    usefulBytes += recordHeadBytes + run.lengths[next]!

    const isWasteful = gapBytes > gapBytesMax && usefulBytes * 2 < spanBytes
    if (spanBytes > spanBytesMax || isWasteful) break
  }
  return count
}

/** The position in the file after the body of a run's record. */
function endPosition(run: Run, index: number): number {
  return run.positions[index]! + recordHeadBytes + run.lengths[index]!
}

function corrupt(offset: number, why: string): { failure: LogReadFailure } {
  return { failure: { kind: 'corrupt', offset, why } }
}
