// The worst outcome of a power cut, for tests of what must be durable.
import type { SimulatedDisk } from '../../../src/ports/simulated/disk.ts'

/** A copy of the disk that has lost every name and every byte that was not synced. */
export function afterPowerCut(disk: SimulatedDisk): SimulatedDisk {
  const unlucky = { next: () => 0, below: () => 0, chance: () => false, fork: () => unlucky }
  const copy = disk.copy(unlucky)
  copy.crash()
  return copy
}
