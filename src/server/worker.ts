// The program of a storage worker on Node's ports. Node's Compute starts it as a thread.
import type { WorkerPort } from '../ports/compute.ts'
import { nodeClock } from '../ports/node/clock.ts'
import { nodeDisk } from '../ports/node/disk.ts'
import { nodeRandom } from '../ports/node/random.ts'
import { inNextTurn } from '../ports/node/turn.ts'
import { startWorker } from '../../actors/storage-shard/worker/worker.ts'
import type { WorkerSetup } from '../../actors/storage-shard/shared/worker-protocol.ts'
import { collectGarbage } from '../ports/node/collect-garbage.ts'

export function worker(port: WorkerPort, setup: unknown): void {
  startWorker(port, setup as WorkerSetup, {
    disk: nodeDisk(),
    clock: nodeClock(),
    random: nodeRandom(),
    nextTurn: inNextTurn,
    collectGarbage,
  })
}
