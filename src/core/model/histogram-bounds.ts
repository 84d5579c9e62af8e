// Bucket boundaries of native histograms.
//
//   exponential schema s in −4 … 8: bucket i is (base^(i−1), base^i] with base = 2^(2^−s);
//     the boundary of i is 2^(i / 2^s)
//   custom buckets (schema −53):    bucket i is (bounds[i−1], bounds[i]], the first from −Inf, the last to +Inf
//
// Source: prometheus model/histogram/generic.go. The fractions of schema 8 are computed once with big integers; lower
// schemas use every 2nd, 4th, … of them. The numbers in Prometheus' own table differ from the nearest doubles by up to
// four units in the last place. Responses show all digits of the boundaries, so the same deviations are applied here.
import { customBucketsSchema } from './histogram.ts'

export const exponentialSchemaMin = -4
export const exponentialSchemaMax = 8
/** Schemas up to this one are reserved for finer buckets, which are merged on arrival or on reading. */
export const reservedSchemaMax = 52

export function isExponentialSchema(schema: number): boolean {
  return schema >= exponentialSchemaMin && schema <= exponentialSchemaMax
}

/**
 * How far each of Prometheus' fractions is below the exact one, in units of 2^-53. There is one digit per fraction: the
 * deviation plus 2.
 */
const deviations =
  '2222223222322222223422333333333322322232233322332233213322332233' +
  '2222223333443243223222322223222222232122324422332333223232443333' +
  '3232334433433233333333434344434422332232334432443344323343443343' +
  '3354334344544454444444555566546533433444435533444354334444654455'

const noDeviation = '2'.charCodeAt(0)

let fractionsOfSchema8: Float64Array | null = null

/** 2^(k/256 − 1) for k = 0 … 255, with Prometheus' deviations. */
function fractions(): Float64Array {
  if (fractionsOfSchema8 !== null) return fractionsOfSchema8

  // `root` and `power` are fixed-point numbers with this many bits after the point
  const bits = 160n
  // Eight square roots of 2 give 2^(1/256)
  let root = 2n << bits
  for (let i = 0; i < 8; i++) root = squareRoot(root << bits)

  const table = new Float64Array(256)
  let power = 1n << bits
  for (let k = 0; k < 256; k++) {
    // Without 40 of its fraction bits, `power` is 2^(k/256) × 2^120. Only `Number` rounds; the other steps are exact
    const nearest = Number(power >> 40n) / 2 ** 121
    const deviation = (deviations.charCodeAt(k) - noDeviation) * 2 ** -53
    table[k] = nearest - deviation
    power = (power * root) >> bits
  }
  fractionsOfSchema8 = table
  return table
}

/** The integer square root by Newton's method, starting from a power of two above it. */
function squareRoot(n: bigint): bigint {
  let estimate = 1n << BigInt((n.toString(2).length >> 1) + 1)
  for (;;) {
    const nextEstimate = (estimate + n / estimate) >> 1n
    if (nextEstimate >= estimate) return estimate
    estimate = nextEstimate
  }
}

/** The range of exponents of doubles that are neither subnormal nor infinite. */
const exponentMin = -1022
const exponentMax = 1023

/**
 * The boundary of an exponential bucket. The last bucket for finite numbers ends at the largest double, the one after
 * it at +Inf.
 */
export function exponentialBound(index: number, schema: number): number {
  if (schema < 0) {
    const exponent = index * 2 ** -schema
    return exponent === exponentMax + 1 ? Number.MAX_VALUE : powerOfTwo(exponent)
  }
  const bucketsPerPower = 2 ** schema
  const power = Math.floor(index / bucketsPerPower)
  const fraction = index - power * bucketsPerPower
  if (fraction === 0 && power === exponentMax + 1) return Number.MAX_VALUE

  const mantissa = fractions()[fraction << (exponentialSchemaMax - schema)]! * 2
  if (power >= exponentMin) return mantissa * 2 ** power
  // A subnormal result is scaled in two steps, so that the power of two does not become 0 first
  return mantissa * 2 ** exponentMin * powerOfTwo(power - exponentMin)
}

function powerOfTwo(exponent: number): number {
  return exponent > exponentMax ? Infinity : 2 ** exponent
}

/**
 * The upper bound of the positive bucket `index`. With custom buckets, −1 gives −Inf, and the number of bounds gives
 * +Inf.
 */
export function bucketBound(index: number, schema: number, customBounds: Float64Array | null): number {
  if (schema !== customBucketsSchema) return exponentialBound(index, schema)
  if (index < 0) return -Infinity
  const count = customBounds === null ? 0 : customBounds.length
  return index >= count ? Infinity : customBounds![index]!
}

/** The bucket of the lower schema `to` that contains the bucket `index` of the schema `from`. */
export function reducedIndex(index: number, from: number, to: number): number {
  return Math.floor((index - 1) / 2 ** (from - to)) + 1
}

// Two views of one double. `words[1]` has its sign, the 11 bits of its exponent, and 20 bits of its mantissa
const double = new Float64Array(1)
const words = new Uint32Array(double.buffer)

/** The exponential bucket for a positive finite number: the lowest one whose boundary is not below the number. */
export function exponentialIndex(value: number, schema: number): number {
  // Like Go's math.Frexp: value = fraction × 2^exponent, with the fraction in [0.5, 1). Such a fraction has the stored
  // exponent 1022. A subnormal number is first multiplied by 2^54, which makes it normal
  const isSubnormal = value < 2 ** -1022
  double[0] = isSubnormal ? value * 2 ** 54 : value
  const storedExponent = (words[1]! >>> 20) & 0x7ff
  const exponent = storedExponent - 1022 - (isSubnormal ? 54 : 0)
  words[1] = (words[1]! & 0xfffff) | (1022 << 20)
  const fraction = double[0]

  if (schema <= 0) {
    const log2RoundedUp = fraction === 0.5 ? exponent - 1 : exponent
    return Math.ceil(log2RoundedUp / 2 ** -schema)
  }

  // Searches the first boundary within this power of two that is not below the fraction
  const boundFractions = fractions()
  let low = 0
  let high = 2 ** schema
  while (low < high) {
    const middle = (low + high) >> 1
    if (boundFractions[middle << (exponentialSchemaMax - schema)]! < fraction) low = middle + 1
    else high = middle
  }
  return low + (exponent - 1) * 2 ** schema
}
