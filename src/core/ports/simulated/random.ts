// Random numbers from the seed of the simulation, so that a run can be repeated.
import { seededRng } from '../../base/rng.ts'
import type { Random } from '../random.ts'

export function simulatedRandom(seed: number): Random {
  const rng = seededRng(seed)
  return {
    next: rng.next,
    below: rng.below,
    chance: rng.chance,
    fork: rng.fork,
    bytes: (count) => Uint8Array.from({ length: count }, () => rng.below(256)),
  }
}
