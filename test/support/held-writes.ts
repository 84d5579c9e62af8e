import type { SimulatedClock } from '../../src/ports/simulated/clock.ts'
import type { Disk } from '../../src/ports/disk.ts'

/** Makes each `writeSynced` of files that are opened from now on wait until the test lets it run. */
export function holdWrites(disk: Disk) {
  const held: (() => void)[] = []
  const open = disk.open.bind(disk)
  disk.open = (path, mode) => {
    const file = open(path, mode)
    return { ...file, writeSynced: (...write) => new Promise<void>((run) => held.push(run)).then(() => file.writeSynced(...write)) }
  }
  return {
    /** Runs the oldest write that waits, and all that follows from it. */
    async finishOne(clock: SimulatedClock): Promise<void> {
      await clock.settle()
      held.shift()!()
      await clock.settle()
    },
  }
}
