// Start times of samples in XOR2 chunks and in histogram chunks with start times. Bit 7 of the header byte says whether
// the first sample has one. Bits 0 to 6 are the index of the sample from which on all samples have one; 0: none has.
// The first value stored is "time of the previous sample − start time"; later ones are changes of this difference.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/st.go.
import { type BitReader, type BitWriter, highHalf } from './bits.ts'
import { putVarbitInt, readVarbitInt } from './varbit.ts'

/**
 * From this sample on, start times are written even if they do not change, because the header has no room for a later
 * index.
 */
const fromMax = 0x7f

export class StartTimes {
  /** Start time of the sample that was read last; 0 = unknown. */
  value = 0
  /** From the header: whether the first sample has a start time. */
  #first = false
  /** From the header: the index from which start times are stored; 0: they are not. */
  #from = 0
  #difference = 0
  reset(header: number): void {
    this.value = 0
    this.#first = (header & 0x80) !== 0
    this.#from = header & 0x7f
    this.#difference = 0
  }
  /** To be called after sample `index` (from 0) has been read. */
  read(reader: BitReader, index: number, time: number, timeBefore: number): void {
    if (index === 0) {
      if (!this.#first) return
      reader.varint64()
      this.value = time - reader.signed()
    } else if (this.#from > 0 && index >= this.#from) {
      const read = readVarbitInt(reader)
      this.#difference = index === this.#from ? read : this.#difference + read
      this.value = timeBefore - this.#difference
    }
  }
}

/** Writes the start times of samples. `header` is the header byte for the samples written so far. */
export class StartTimesWriter {
  header = 0
  /** The start time of the previous sample. */
  #last = 0
  #difference = 0
  /** To be called after sample `index` (from 0) has been written. @param startTime 0 = unknown. */
  put(writer: BitWriter, index: number, time: number, timeBefore: number, startTime: number): void {
    if (index === 0) {
      if (startTime !== 0) {
        writer.varint64(highHalf(time - startTime), (time - startTime) >>> 0)
        this.header = 0x80
      }
    } else {
      const from = this.header & 0x7f
      const difference = timeBefore - startTime
      if (from > 0) {
        putVarbitInt(writer, difference - this.#difference)
        this.#difference = difference
      } else if (startTime !== this.#last || index === fromMax) {
        this.header |= index
        putVarbitInt(writer, difference)
        this.#difference = difference
      }
    }
    this.#last = startTime
  }
}
