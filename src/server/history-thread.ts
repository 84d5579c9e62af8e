// The entry point of the thread that accesses the object storage bucket (the "history"), with Node's real adapters.
import { nodeClouds } from '../core/ports/node/clouds/clouds.ts'
import type { WorkerPort } from '../core/ports/compute.ts'
import { nodeClock } from '../core/ports/node/clock.ts'
import { collectGarbage } from '../core/ports/node/garbage/collect-garbage.ts'
import { nodeDisk } from '../core/ports/node/disk.ts'
import { nodeHttp } from '../core/ports/node/http/http.ts'
import { nodeKeys } from '../core/ports/node/keys.ts'
import type { HistorySetup } from '../storage/bucket/service/protocol.ts'
import { startHistory } from '../storage/bucket/service/worker.ts'

export function worker(port: WorkerPort, setup: unknown): void {
  const historySetup = setup as HistorySetup
  const http = nodeHttp({ environment: process.env, userAgent: historySetup.userAgent })
  const adapters = {
    clock: nodeClock(),
    disk: nodeDisk(),
    http,
    keys: nodeKeys(),
    clouds: nodeClouds(),
    environment: process.env,
  }
  startHistory(port, historySetup, adapters, collectGarbage)
}
