// Dense chunks, Promhive's own encoding of floats (encode.ts), write an integer from 0 to 2^53 − 1 in one of two ways.
// An integer's width is its number of binary digits.
//
//   number            the width in 6 bits, then the digits                 5 → 000011 101
//   code of order k   if the width is at most k: 1, then k digits          k = 2:  1 → 1 01
//                     otherwise: width − k zeros, then the digits                  9 → 00 1001
//
// Numbers are for headers. Codes are a variant of Exp-Golomb codes: short for values of about k bits, and at most twice
// the width for outliers, such as the fall of a counter. Unlike Huffman codes, they need no table in each chunk.
import { PromhiveError } from '../../../../core/base/errors.ts'
import { highHalf, type BitWriter } from '../bits.ts'

export const widthMax = 53
/** The bits in which a number's width is written. */
export const widthBits = 6
/** How many bits one load surely gives: it takes 32 from a byte boundary, of which up to 7 precede the position. */
const peekBits = 25
const wordBytes = 4

export function widthOf(value: number): number {
  return value < 2 ** 32 ? 32 - Math.clz32(value) : 64 - Math.clz32(value / 2 ** 32)
}

/** Maps 0, −1, 1, −2, … to 0, 1, 2, 3, … */
export function toUnsigned(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value
}

/** The inverse of `toUnsigned`. It has no branch, because the signs in a column cannot be predicted. */
export function toSigned(value: number): number {
  const sign = value & 1
  return (value + sign) * (0.5 - sign)
}

/** The length, in bits, of the code for a value of this width. */
export function codeBits(width: number, order: number): number {
  return width <= order ? 1 + order : 2 * width - order
}

export function writeNumber(out: BitWriter, value: number): void {
  out.put(widthOf(value), widthBits)
  writeDigits(out, value, widthOf(value))
}

export function writeCode(out: BitWriter, value: number, order: number): void {
  const width = widthOf(value)
  const length = codeBits(width, order)
  const hasLeadingOne = width <= order
  // Fast path: the code fits into one word
  if (length <= peekBits) return out.put(hasLeadingOne ? value | (1 << order) : value, length)

  if (hasLeadingOne) out.put(1, 1)
  else writeDigits(out, 0, width - order)
  writeDigits(out, value, Math.max(width, order))
}

/** Writes the lowest `count` binary digits of the value. */
function writeDigits(out: BitWriter, value: number, count: number): void {
  out.put64(highHalf(value), value | 0, count)
}

export function damageError(why: string): PromhiveError {
  return new PromhiveError('DECODE', `cannot decode dense chunk: ${why}`)
}

/** Throws DECODE for a read beyond the end. It works on a padded copy, so that it can always load whole words. */
export class CodeReader {
  /** In bits. */
  position = 0
  #end = 0
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)

  reset(chunk: Uint8Array): void {
    if (this.#bytes.length < chunk.length + wordBytes) {
      this.#bytes = new Uint8Array(2 * chunk.length + wordBytes)
      this.#view = new DataView(this.#bytes.buffer)
    }
    this.#bytes.set(chunk)
    this.position = 0
    this.#end = chunk.length * 8
  }

  get remainingBits(): number {
    return this.#end - this.position
  }

  skip(count: number): void {
    if (count > this.#end - this.position) throw damageError('it ends too early')
    this.position = (this.position + count) | 0
  }

  /** Reads 1 to 25 bits. */
  bits(count: number): number {
    const word = this.#peek()
    this.skip(count)
    return word >>> (32 - count)
  }

  number(): number {
    return this.#digits(this.bits(widthBits))
  }

  /** Reads one code. Without leading zeros, it begins with a 1 that is not part of the value, and is skipped. */
  code(order: number): number {
    let zeros = Math.clz32(this.#peek())
    if (zeros < peekBits) this.skip(Math.max(1, zeros))
    else zeros = this.#skipManyZeros()
    return this.#digits(order + zeros)
  }

  /** Reads a code for each index in [from, to). Queries spend most of their decoding time in this loop. */
  codes(order: number, into: Float64Array, from: number, to: number): void {
    const view = this.#view
    const end = this.#end
    let { position } = this
    for (let i = from; i < to; i++) {
      const word = wordAt(view, position)
      const zeros = Math.clz32(word)
      // 1 if the code begins with the 1 that is not part of its value. A branch on this would often be mispredicted
      const marker = word >>> 31
      const length = (2 * zeros + marker + order) | 0
      const next = (position + length) | 0
      if (length <= peekBits && next <= end) {
        // Fast path: the word has the whole code
        into[i] = (word >>> (32 - length)) ^ (marker << order)
        position = next
      } else if (zeros < peekBits && zeros + order <= 2 * peekBits && next <= end) {
        // The word has all leading zeros, and two more loads give the digits
        into[i] = digitsAt(view, position + zeros + marker, zeros + order)
        position = next
      } else {
        // The code is very long, or the chunk ends within it
        this.position = position
        into[i] = this.code(order)
        position = this.position
      }
    }
    this.position = position
  }

  #skipManyZeros(): number {
    let zeros = 0
    // The word is not negative while its first bit is 0
    for (; this.#peek() >= 0 && zeros <= widthMax; zeros++) this.skip(1)
    return zeros
  }

  #digits(count: number): number {
    if (count > widthMax) throw damageError('a number is too long')
    let value = 0
    for (let remaining = count; remaining > 0; remaining -= peekBits) {
      const partBits = Math.min(remaining, peekBits)
      value = value * (1 << partBits) + this.bits(partBits)
    }
    return value
  }

  #peek(): number {
    return wordAt(this.#view, this.position)
  }
}

/** The bits from a position on, beginning at the word's highest bit. */
function wordAt(view: DataView, position: number): number {
  return view.getInt32(position >>> 3) << (position & 7)
}

/** Reads 2 to 50 bits, in two halves. */
function digitsAt(view: DataView, position: number, count: number): number {
  const lowBits = count >>> 1
  const highBits = count - lowBits
  const high = wordAt(view, position) >>> (32 - highBits)
  const low = wordAt(view, position + highBits) >>> (32 - lowBits)
  return high * (1 << lowBits) + low
}
