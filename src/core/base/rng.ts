/** Random numbers from a seed. The same seed gives the same sequence on every machine. */
export interface Rng {
  /** Uniform in [0, 1). */
  next(): number
  /** Uniform integer in [0, below). */
  below(below: number): number
  /** True with this probability. */
  chance(probability: number): boolean
  /** A new generator, which does not depend on later numbers of this one. */
  fork(): Rng
}

/**
 * The generator sfc32, PractRand's "small fast counter". It passes the BigCrush tests, and needs only a few additions
 * for each number. Its state is the 32-bit words `a`, `b`, `c` and `counter`; the shifts are those of the original.
 */
export function seededRng(seed: number): Rng {
  // The low half of the seed goes into `a`, and the high half into `c`. The two constants are arbitrary
  let a = seed >>> 0
  let b = 0x9e3779b9
  let c = 0x243f6a88 ^ Math.floor(seed / 2 ** 32)
  let counter = 1
  const step = (): number => {
    const output = (((a + b) | 0) + counter) | 0
    counter = (counter + 1) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = (c << 21) | (c >>> 11)
    c = (c + output) | 0
    return output >>> 0
  }

  // Discards the first numbers, so that similar seeds give unrelated sequences
  for (let i = 0; i < 15; i++) step()
  return {
    // The 53 bits of a float: 32 of one step, and 21 of the next
    next: () => (step() * 2 ** 21 + (step() >>> 11)) / 2 ** 53,
    below: (below) => Math.floor((step() / 2 ** 32) * below),
    chance: (probability) => step() / 2 ** 32 < probability,
    fork: () => seededRng(step() * 2 ** 32 + step()),
  }
}
