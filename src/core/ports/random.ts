import type { Rng } from '../base/rng.ts'

/** Random numbers. node/random.ts has a seed from the operating system, simulated/random.ts that of the simulation. */
export interface Random extends Rng {
  /** Random bytes. With Node's adapter they are unpredictable. */
  bytes(count: number): Uint8Array
}

/** A UUID of version 4. */
export function randomId(random: Random): string {
  const bytes = random.bytes(16)
  // Sets the bits for the version and the variant
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  return Buffer.from(bytes)
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5')
}
