// The program of a storage worker on Node's ports. Node's Compute starts it as a thread.
import type { WorkerPort } from '../ports/compute.ts'
import { nodeClock } from '../ports/node/clock.ts'
import { nodeDisk } from '../ports/node/disk.ts'
import { nodeRandom } from '../ports/node/random.ts'
import { inNextTurn } from '../ports/node/turn.ts'
import { startWorker } from '../../actors/storage-shard/worker/worker.ts'
import type { WorkerSetup } from '../../actors/storage-shard/shared/worker-protocol.ts'
import { collectGarbage } from '../ports/node/collect-garbage.ts'
import { cacheBytes, memoryBudget } from '../base/memory-budget.ts'
import { labelTexts } from '../model/label-texts.ts'
import { limitDecodedChunks } from '../tsdb/head/decoded-chunks.ts'

export function worker(port: WorkerPort, setup: unknown): void {
  limitQueryCaches(setup as WorkerSetup)
  startWorker(port, setup as WorkerSetup, {
    disk: nodeDisk(),
    clock: nodeClock(),
    random: nodeRandom(),
    nextTurn: inNextTurn,
    collectGarbage,
  })
}

/** These caches belong to the thread. Half of their share is for label texts, and a quarter each for open and for full chunks. */
function limitQueryCaches({ memory = memoryBudget(Infinity), workers = 1 }: WorkerSetup): void {
  const bytes = cacheBytes(memory, 'queries', workers * 2 * labelTexts.bytesMax) / workers
  labelTexts.bytesMax = Math.floor(bytes / 2)
  limitDecodedChunks(bytes / 4)
}
