// Prometheus marks the end of a series with a special NaN, 0x7ff0000000000002, which is a *signalling* NaN.
// JavaScript may set the quiet bit of a NaN whenever the number passes through a register or a plain array.
// So the marker is recognized with and without this bit. Nothing else writes 0x7ff8000000000002: Prometheus' ordinary
// NaN ends in 1, and JavaScript's in 0. Encoders always write the exact marker.

// The upper and the lower 32 bits of the marker, and the quiet bit of the upper half
export const staleHigh = 0x7ff00000
export const staleLow = 2
const quietBit = 0x00080000

/** The staleness marker as a number, for a Float64Array. It must be compared by its bits, never by its value. */
export const staleNaN: number = new Float64Array(Uint32Array.of(staleLow, staleHigh).buffer)[0]!

/**
 * Whether the sample at `index` is the staleness marker.
 * @param bits a Uint32Array over the same buffer as the Float64Array (little-endian).
 */
export function isStaleAt(bits: Uint32Array, index: number): boolean {
  return bits[index * 2] === staleLow && (bits[index * 2 + 1]! & ~quietBit) >>> 0 === staleHigh
}

/** The upper half of the number at `index`. For a staleness marker, the quiet bit is removed. */
export function highAt(bits: Uint32Array, index: number): number {
  return isStaleAt(bits, index) ? staleHigh : bits[index * 2 + 1]!
}

const scratch = new Float64Array(1)
const scratchBits = new Uint32Array(scratch.buffer)

/** Whether a single number is the staleness marker. */
export function isStale(value: number): boolean {
  // Only a NaN differs from itself
  if (value === value) return false
  scratch[0] = value
  return isStaleAt(scratchBits, 0)
}
