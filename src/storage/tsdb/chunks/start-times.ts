// Reads and writes the start times of samples, in XOR2 chunks and in histogram chunks with start times. 0 is unknown.
//
// Bit 7 of the header byte says whether the first sample has a start time, which is stored as its distance from the
// sample's time. The following samples have the same one, up to the index in bits 0 to 6. From there on, each sample
// stores its own: first as "time of the previous sample − start time", and then as the change of this difference.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/st.go.
import { storableStartTime } from '../../../core/model/samples.ts'
import { type BitReader, type BitWriter, highHalf } from './bits.ts'
import { putVarbitInt, readVarbitInt } from './varbit.ts'

/**
 * From this sample on, start times are written even if they do not change, because the header has no room for a later
 * index.
 */
const firstIndexMax = 0x7f
/** The two parts of the header byte. */
const hasFirstBit = 0x80
const firstIndexMask = 0x7f
/** The index in the header if no sample after the first stores a start time. */
const noneStored = 0

export class StartTimes {
  /** Start time of the sample that was read last. */
  value = 0
  /** From the header: whether the first sample has a start time. */
  #hasFirst = false
  /** From the header: the index from which start times are stored. */
  #firstStoredIndex = noneStored
  #difference = 0

  reset(header: number): void {
    this.value = 0
    this.#hasFirst = (header & hasFirstBit) !== 0
    this.#firstStoredIndex = header & firstIndexMask
    this.#difference = 0
  }

  /** To be called after sample `index` (from 0) has been read. */
  read(reader: BitReader, index: number, time: number, timeBefore: number): void {
    if (index === 0) {
      if (!this.#hasFirst) return
      reader.varint64()
      // Not `reader.signed()`, which throws beyond 2^53: other writers store any start time
      const distance = reader.high * 2 ** 32 + (reader.low >>> 0)
      this.value = storableStartTime(time - distance)
    } else if (this.#firstStoredIndex !== noneStored && index >= this.#firstStoredIndex) {
      const stored = readVarbitInt(reader)
      this.#difference = index === this.#firstStoredIndex ? stored : this.#difference + stored
      this.value = storableStartTime(timeBefore - this.#difference)
    }
  }
}

/** Writes the start times of samples. `header` is the header byte for the samples written so far. */
export class StartTimesWriter {
  header = 0
  #previousStartTime = 0
  #difference = 0
  /** To be called after sample `index` (from 0) has been written. */
  put(writer: BitWriter, index: number, time: number, timeBefore: number, givenStartTime: number): void {
    const startTime = storableStartTime(givenStartTime)
    if (index === 0) {
      if (startTime !== 0) {
        const distance = time - startTime
        writer.varint64(highHalf(distance), distance >>> 0)
        this.header = hasFirstBit
      }
    } else {
      const firstStoredIndex = this.header & firstIndexMask
      const difference = timeBefore - startTime
      if (firstStoredIndex !== noneStored) {
        putVarbitInt(writer, difference - this.#difference)
        this.#difference = difference
      } else if (startTime !== this.#previousStartTime || index === firstIndexMax) {
        this.header |= index
        putVarbitInt(writer, difference)
        this.#difference = difference
      }
    }
    this.#previousStartTime = startTime
  }
}
