// Inputs drawn from seeds. Each round has a seed of its own, so a failure is repeated by its number alone:
// SEED=‹number› npx vitest run test/fuzz.
import { it } from 'vitest'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { seededRng, type Rng } from '../../src/core/base/rng.ts'

/** For how long each test draws new inputs, instead of the few rounds that every run has. */
const seconds = Number(process.env['FUZZ'] ?? 0)
/** No input of these sizes is worth more: what takes longer, or more memory, grows faster than its input. */
const roundMsMax = 5_000
const roundBytesMax = 256 << 20

/** SEED, or with FUZZ another one each time. */
export function seedOf(usual: number): number {
  return Number(process.env['SEED'] ?? (seconds > 0 ? Date.now() % 1e9 : usual))
}

/** A quarter of the rounds, four times as many with LONG=1, or as many as take about FUZZ seconds. */
export function roundsOf(rounds: number): number {
  return seconds > 0 ? seconds * 2_000 : process.env['LONG'] === '1' ? rounds * 4 : Math.ceil(rounds / 4)
}

/** Runs `round` with as many seeds as `roundsOf` says, or for FUZZ seconds. */
export function fuzz(name: string, rounds: number, round: (rng: Rng) => void | Promise<void>): void {
  it(name, { timeout: seconds * 1_000 + 60_000 }, async () => {
    const given = process.env['SEED']
    const first = seedOf(1)
    const last = seconds > 0 ? Infinity : given !== undefined ? first : first + roundsOf(rounds) - 1
    const endMs = performance.now() + seconds * 1_000
    for (let seed = first; seed <= last && (seconds === 0 || performance.now() < endMs); seed++) {
      const startMs = performance.now()
      const bytesBefore = process.memoryUsage().arrayBuffers
      try {
        await round(seededRng(seed))
        const tookMs = performance.now() - startMs
        if (tookMs > roundMsMax) throw new Error(`it took ${Math.round(tookMs)} ms`)
        const bytes = process.memoryUsage().arrayBuffers - bytesBefore
        if (bytes > roundBytesMax) throw new Error(`it took ${bytes} bytes of memory`)
      } catch (thrown) {
        throw new Error(`SEED=${seed}: ${messageOf(thrown)}`, { cause: thrown })
      }
    }
  })
}

/**
 * What `read` gives, or null where it refuses the input by an error of the project. Everything else is a fault, and
 * thrown on.
 */
export function readOrRefuse<T>(read: () => T): T | null {
  try {
    return read()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && !thrown.message.startsWith('BUG')) return null
    throw thrown
  }
}

const edges = [0, 1, 0x7f, 0x80, 0xff]

/** A few bytes changed, cut out, doubled, or put in. */
export function damaged(good: Uint8Array, rng: Rng): Uint8Array {
  let bytes = Uint8Array.from(good)
  for (let edits = 1 + rng.below(4); edits > 0; edits--) {
    const at = rng.below(bytes.length + 1)
    const how = rng.below(6)
    if (how === 0) bytes[at] = rng.below(256)
    else if (how === 1) bytes[at]! ^= 1 << rng.below(8)
    else if (how === 2) bytes.fill(edges[rng.below(edges.length)]!, at, at + 1 + rng.below(9))
    else if (how === 3) bytes.copyWithin(at, rng.below(bytes.length + 1), bytes.length)
    else if (how === 4) bytes = bytes.slice(0, at)
    else bytes = Uint8Array.from([...bytes.subarray(0, at), ...noise(rng, 8), ...bytes.subarray(at)])
  }
  return bytes
}

export function noise(rng: Rng, lengthMax: number): Uint8Array {
  return Uint8Array.from({ length: rng.below(lengthMax + 1) }, () => (rng.chance(0.5) ? rng.below(32) : rng.below(256)))
}
