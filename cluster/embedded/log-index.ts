// The in-memory index of the write-ahead log, which finds a shard's record by its offset. Each run covers consecutive
// offsets in one segment, and keeps their file positions and lengths in typed arrays, 8 bytes per record. An offset
// between the shard's first and last one that is in no run was lost to damage.
import { assert } from '../../src/core/base/assert.ts'
import type { DiskFile } from '../../src/core/ports/disk.ts'
import type { SegmentVersion } from './log-format.ts'

export type Segment = {
  readonly number: number
  readonly file: DiskFile
  /** The format of the segment; null if its head is damaged. */
  readonly version: SegmentVersion | null
  /** The number of bytes known to be on disk, which is the position of the next batch. */
  size: number
  /** Last offset per shard with a record in this segment. */
  readonly lastWithin: Map<number, number>
}

const initialRunCapacity = 16

export class Run {
  readonly segment: Segment
  /** The offset of the run's first record. */
  readonly first: number
  count = 0
  positions = new Uint32Array(initialRunCapacity)
  /** The lengths of the records' bodies, without their headers. */
  lengths = new Uint32Array(initialRunCapacity)
  constructor(segment: Segment, first: number) {
    this.segment = segment
    this.first = first
  }
  /** The offset after the run's last record. */
  get end(): number {
    return this.first + this.count
  }
  push(position: number, length: number): void {
    if (this.count === this.positions.length) {
      this.positions = doubled(this.positions)
      this.lengths = doubled(this.lengths)
    }
    this.positions[this.count] = position
    this.lengths[this.count] = length
    this.count++
  }
}

function doubled(array: Uint32Array<ArrayBuffer>): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(array.length * 2)
  larger.set(array)
  return larger
}

export class ShardIndex {
  /** Last durable offset. */
  last = 0
  /** Records before this offset were trimmed: they are no longer needed, but may still be on disk. */
  trimmed = 1
  /** Records before this offset were removed with their segments. */
  base = 1
  readonly runs: Run[] = []
  readonly #shard: number

  constructor(shard: number) {
    this.#shard = shard
  }

  /** The offset of the oldest readable record; `last + 1` if there is none. */
  get first(): number {
    return Math.min(Math.max(this.trimmed, this.base), this.last + 1)
  }

  /** Adds the next record; after a gap, it begins a new run. */
  add(segment: Segment, offset: number, position: number, length: number): void {
    assert(offset > this.last, `offset ${offset} behind ${this.last}`)
    let run = this.runs.at(-1)
    if (run === undefined || run.segment !== segment || run.end !== offset) {
      run = new Run(segment, offset)
      this.runs.push(run)
    }
    run.push(position, length)
    this.last = offset
    segment.lastWithin.set(this.#shard, offset)
  }

  /** The run that holds the offset; null if there is none. */
  find(offset: number): Run | null {
    // Binary search for the last run that begins at or before the offset
    let low = 0
    let high = this.runs.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.runs[middle]!.first <= offset) low = middle + 1
      else high = middle
    }
    const run = this.runs[low - 1]
    return run !== undefined && offset < run.end ? run : null
  }

  /** Forgets the records of a segment that is removed; `base` is the first offset after them. */
  drop(segment: Segment, base: number): void {
    while (this.runs.length > 0 && this.runs[0]!.segment === segment) this.runs.shift()
    this.base = Math.max(this.base, base)
  }
}
