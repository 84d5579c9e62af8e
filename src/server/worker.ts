// The entry point of a storage worker thread, with Node's real adapters. storage/storage-worker.ts refers to it.
import type { WorkerPort } from '../core/ports/compute.ts'
import { nodeClock } from '../core/ports/node/clock.ts'
import { nodeDisk } from '../core/ports/node/disk.ts'
import { nodeRandom } from '../core/ports/node/random.ts'
import { inNextTurn } from '../core/ports/node/turn.ts'
import { startWorker } from '../../actors/storage-shard/worker.ts'
import type { WorkerSetup } from '../storage/shards/shared/worker-protocol.ts'
import { bufferBytes, collectGarbage } from '../core/ports/node/garbage/collect-garbage.ts'
import { cacheBytes, memoryBudget } from '../core/base/memory/memory-budget.ts'
import { limitThreadCaches } from '../core/base/memory/thread-caches.ts'
import { labelTexts } from '../core/model/label-texts.ts'
import { limitDecodedChunks } from '../storage/tsdb/head/decoded-chunks.ts'

/** The largest size of each of the two caches of decoded samples: that for open chunks, and that for full ones. */
const decodedBytesMax = 4 << 20

export function worker(port: WorkerPort, setup: unknown): void {
  limitQueryCaches(setup as WorkerSetup)
  startWorker(port, setup as WorkerSetup, {
    disk: nodeDisk(),
    clock: nodeClock(),
    random: nodeRandom(),
    nextTurn: inNextTurn,
    collectGarbage,
    bufferBytes,
  })
}

/**
 * Limits this thread's caches for queries. The workers share the memory for these caches equally. A worker gives a
 * quarter each to label sets, their texts, open chunks and full chunks.
 */
function limitQueryCaches({ memory = memoryBudget(Infinity), workers = 1 }: WorkerSetup): void {
  const asMuchAsBudgetAllows = Infinity
  const bytesPerWorker = cacheBytes(memory, 'queries', asMuchAsBudgetAllows) / workers
  const bytesPerCache = bytesPerWorker / 4

  labelTexts.bytesMax = Math.min(labelTexts.bytesMax, Math.floor(bytesPerCache))
  limitDecodedChunks(Math.min(decodedBytesMax, bytesPerCache))
  limitThreadCaches(memory, workers)
}
