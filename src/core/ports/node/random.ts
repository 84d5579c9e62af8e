// Random numbers. The generator is that of src/core/base/rng.ts, seeded by `Math.random`, which V8 seeds from the
// operating system. `bytes` come from node:crypto.
import { seededRng, type Rng } from '../../base/rng.ts'
import type { Random } from '../random.ts'

export function nodeRandom(): Random {
  // node:crypto takes many milliseconds to load, and a start does not need it
  const bytes = (count: number): Buffer => process.getBuiltinModule('node:crypto').randomBytes(count)
  let seeded: Rng | null = null
  const rng = (): Rng => {
    seeded ??= seededRng(Math.floor(Math.random() * 2 ** 53))
    return seeded
  }
  return {
    next: () => rng().next(),
    below: (n) => rng().below(n),
    chance: (probability) => rng().chance(probability),
    fork: () => rng().fork(),
    bytes: (count) => new Uint8Array(bytes(count)),
  }
}
