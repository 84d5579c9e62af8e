// Reads records back from the write-ahead log. Neighbouring records of a shard are fetched with one disk read, and
// every checksum is verified.
//
// A span is the records that one read fetches. The index has runs: consecutive offsets of a shard in one segment file,
// with their positions and lengths.
import { crc32c } from '../../src/core/base/crc32c.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { LogReadFailure, LogRecord } from '../ports.ts'
import { decodeRecordHead, recordHeadBytes, viewOf } from './log-format.ts'
import type { ShardIndex } from './log-index.ts'
import { unpackRecord } from './log-packing.ts'

/** Largest size of one read, unless a single record is larger. */
const spanBytesMax = 512 << 10
/**
 * Labels compress so well that the records of one read can be many times as large. A span ends when they reach this
 * size.
 */
const unpackedBytesMax = 2 << 20
/** Reading across a gap of this size is cheaper than a separate read. */
const gapBytesMax = 4 << 10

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
    if (run === null) return { failure: { kind: 'corrupt', offset: from, why: 'the record is missing' } }
    // The index of the first wanted record within the run
    const start = from - run.first
    const position = run.positions[start]!
    let end = position + recordHeadBytes + run.lengths[start]!
    let count = 1
    // Records of other shards between them are read too, if they are small, or less than half of the total.
    for (let own = end - position; count < Math.min(run.count - start, to - from + 1); count++) {
      const at = start + count
      const gap = run.positions[at]! - end
      const nextEnd = run.positions[at]! + recordHeadBytes + run.lengths[at]!
      own += recordHeadBytes + run.lengths[at]!
      if (nextEnd - position > spanBytesMax || (gap > gapBytesMax && own * 2 < nextEnd - position)) break
      end = nextEnd
    }
    const bytes = new Uint8Array(end - position)
    const view = viewOf(bytes)
    try {
      run.segment.file.read(bytes, position)
    } catch (thrown) {
      return { failure: { kind: 'corrupt', offset: from, why: messageOf(thrown) } }
    }
    const records: LogRecord[] = []
    for (let i = 0, unpackedBytes = 0; i < count && unpackedBytes < unpackedBytesMax; i++) {
      const at = run.positions[start + i]! - position
      const length = run.lengths[start + i]!
      const head = decodeRecordHead(bytes, view, at, bytes.length, position + at)
      const good =
        head !== null &&
        head.shard === shard &&
        head.offset === from + i &&
        head.bodyBytes === length &&
        crc32c(bytes, at + recordHeadBytes, at + recordHeadBytes + length) === head.bodyCrc
      if (!good) {
        if (i > 0) break
        const where = `${run.segment.file.path} at ${position}`
        return {
          failure: {
            kind: 'corrupt',
            offset: from,
            why: head === null ? `bad header in ${where}` : `checksum does not match in ${where}`,
          },
        }
      }
      const body = bytes.subarray(at + recordHeadBytes, at + recordHeadBytes + length)
      const { value: record, problem } = unpackRecord(head.kind, body)
      if (problem !== null) {
        if (i > 0) break
        return {
          failure: { kind: 'corrupt', offset: from, why: `${problem} in ${run.segment.file.path} at ${position}` },
        }
      }
      unpackedBytes += record.length
      records.push({ offset: head.offset, publisher: head.publisher, sequence: head.sequence, bytes: record })
    }
    return { records }
  }
}
