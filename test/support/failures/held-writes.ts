import type { Disk } from '../../../src/core/ports/disk.ts'
import type { SimulatedClock } from '../../../src/core/ports/simulated/clock.ts'

/**
 * While `isHolding`, each `writeSynced` waits until the test lets it run. Affects the files that are opened from now
 * on.
 */
export function holdWrites(disk: Disk, isHolding = true) {
  const held: (() => void)[] = []
  const writes = {
    isHolding,
    /** Runs the oldest write that waits, and all that follows from it. */
    async finishOne(clock: SimulatedClock): Promise<void> {
      await clock.settle()
      held.shift()!()
      await clock.settle()
    },
  }
  const open = disk.open.bind(disk)
  disk.open = (path, mode) => {
    const file = open(path, mode)
    return {
      ...file,
      async writeSynced(parts, position) {
        if (writes.isHolding) await new Promise<void>((run) => held.push(run))
        return file.writeSynced(parts, position)
      },
    }
  }
  return writes
}
