// Stores floats as three columns of integers, without losing a bit. Most values were printed as short decimals:
//
//   value                    mantissa, with exponent 2    corrections of the high and low 32 bits
//   12.34                    1234                         0, 0
//   0.30000000000000004      30                           0, 1
//   NaN                      30, repeated                 whatever turns the bits of 0.3 into those of this NaN
//
// A reader divides the mantissa by 10^exponent, and adds the corrections to the quotient's bits. IEEE 754 defines that
// division exactly, so all machines get the same bits. Values that are not decimals, such as ratios, get mantissas of
// 0, so that their corrections are simply their bits.
//
//   ┌ exponent <5> │ mantissas │ high corrections │ low corrections ┐
import type { SampleColumns } from '../../../../core/model/samples.ts'
import type { BitWriter } from '../bits.ts'
import { damageError, type CodeReader } from './codes.ts'
import { columnLengthMax, integerLimit } from './column-layout.ts'
import { ColumnReader, writeColumn } from './column.ts'

const exponentBits = 5
/** All powers of ten that a float holds exactly. They are parsed, because `**` may be off by a bit. */
const powersOfTen = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`))
/** The number of decimal places that stands for "not a decimal". It is larger than any exponent. */
const notDecimal = powersOfTen.length
const nanosecondsExponent = 9
/** A scaled value counts as an integer if its distance from one is within both of these tolerances. */
const absoluteTolerance = 0.02
const relativeTolerance = 1e-14
/** How many values are examined to find exponents. */
const probesMax = 24

/** The number of decimal places, or null to store bits only. */
export type Exponent = number | null

/** The few exponents that are worth trying. Any exponent is lossless; a poor one only takes more space. */
export function likelyExponents({ values, length: count }: SampleColumns): Set<Exponent> {
  const places: number[] = []
  const stride = Math.ceil(count / probesMax)
  for (let i = 0; i < count; i += stride) if (Number.isFinite(values[i])) places.push(decimalPlaces(values[i]!))
  if (places.length === 0) return new Set([null])

  places.sort((a, b) => a - b)
  const placesMax = places.at(-1)!
  const medianPlaces = places[places.length >> 1]!
  const candidates = [medianPlaces, placesMax]
  // Sums of durations gather rounding errors, which hide that they are nanoseconds
  if (placesMax > nanosecondsExponent) candidates.push(nanosecondsExponent, notDecimal)
  return new Set(candidates.map((exponent) => (exponent < notDecimal ? exponent : null)))
}

/** Ignores rounding errors in the last digits. Returns `notDecimal` if the value is not a decimal. */
function decimalPlaces(value: number): number {
  for (let exponent = 0; exponent < powersOfTen.length; exponent++) {
    const scaled = Math.abs(value) * powersOfTen[exponent]!
    if (scaled >= integerLimit) break
    const distance = Math.abs(scaled - Math.round(scaled))
    if (distance <= Math.min(absoluteTolerance, scaled * relativeTolerance)) return exponent
  }
  return notDecimal
}

const mantissas = new Float64Array(columnLengthMax)
const highCorrections = new Float64Array(columnLengthMax)
const lowCorrections = new Float64Array(columnLengthMax)
/** One float and its two 32-bit words, the lower first. */
const quotient = new Float64Array(1)
const quotientBits = new Uint32Array(quotient.buffer)

export function writeDecimals(
  out: BitWriter,
  { values, bits, length: count }: SampleColumns,
  exponent: Exponent,
): void {
  const power = powersOfTen[exponent ?? 0]!
  let mantissa = 0
  for (let i = 0; i < count; i++) {
    // Adding 0 turns −0 into 0, which is what a reader gets
    const rounded = Math.round(values[i]! * power) + 0
    // A value that gives no usable integer, such as NaN, repeats the previous mantissa
    if (exponent !== null && Math.abs(rounded) < integerLimit) mantissa = rounded
    mantissas[i] = mantissa
    quotient[0] = mantissa / power
    lowCorrections[i] = (bits[2 * i]! - quotientBits[0]!) | 0
    highCorrections[i] = (bits[2 * i + 1]! - quotientBits[1]!) | 0
  }

  out.put(exponent ?? 0, exponentBits)
  for (const column of [mantissas, highCorrections, lowCorrections]) writeColumn(out, column.subarray(0, count))
}

export class DecimalsReader {
  readonly #input: CodeReader
  readonly #mantissas: ColumnReader
  readonly #highCorrections: ColumnReader
  readonly #lowCorrections: ColumnReader
  #exponent = 0

  constructor(input: CodeReader) {
    this.#input = input
    this.#mantissas = new ColumnReader(input)
    this.#highCorrections = new ColumnReader(input)
    this.#lowCorrections = new ColumnReader(input)
  }

  /** Reads the headers, and moves the input to the end of the last column. */
  open(): void {
    this.#exponent = this.#input.bits(exponentBits)
    if (this.#exponent >= powersOfTen.length) throw damageError(`its exponent is ${this.#exponent}`)
    this.#mantissas.open()
    this.#highCorrections.open()
    this.#lowCorrections.open()
  }

  /** Decodes the floats [from, to), and stores them from `intoIndex` on. */
  decode(from: number, to: number, { values, bits }: SampleColumns, intoIndex: number): void {
    const power = powersOfTen[this.#exponent]!
    const { integers } = this.#mantissas
    this.#mantissas.decode(to)
    for (let i = from; i < to; i++) values[intoIndex + i - from] = integers[i]! / power

    // `bits` is the memory of `values`, as two 32-bit words for each float
    const firstLowWord = 2 * intoIndex
    addCorrections(this.#lowCorrections, from, to, bits, firstLowWord)
    addCorrections(this.#highCorrections, from, to, bits, firstLowWord + 1)
  }
}

/** Adds a column to every second word of `bits`: the low halves of the floats, or the high ones. */
function addCorrections(column: ColumnReader, from: number, to: number, bits: Uint32Array, firstWord: number): void {
  if (column.isAllZero) return
  column.decode(to)
  const { integers } = column
  for (let i = from, word = firstWord; i < to; i++, word += 2) bits[word]! += integers[i]! | 0
}
