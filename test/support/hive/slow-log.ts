// A log on a simulated disk whose changes take virtual time, so that a test can see what happens before they end.
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'

/** Appends and closing take 10 ms, and trimming 20 ms. While `refusal` is set, appends end with that outcome. */
export async function slowLog(clock: Clock) {
  const stored = await openEmbeddedLog({ disk: simulatedDisk(seededRng(1)), directory: '/log' })
  const log = {
    refusal: null,
    isClosed: false,
    first: (shard) => stored.first(shard),
    end: (shard) => stored.end(shard),
    read: (shard, from) => stored.read(shard, from),
    append: (shard, record, id) => clock.sleep(10).then(() => log.refusal ?? stored.append(shard, record, id)),
    trim: (shard, before) => clock.sleep(20).then(() => stored.trim(shard, before)),
    close: () => clock.sleep(10).then(() => void (log.isClosed = true)),
  }
  return log
}
