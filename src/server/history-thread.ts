// The program of the thread that reads the bucket: the history on Node's ports.
import type { WorkerPort } from '../ports/compute.ts'
import { nodeClock } from '../ports/node/clock.ts'
import { collectGarbage } from '../ports/node/collect-garbage.ts'
import { nodeDisk } from '../ports/node/disk.ts'
import { nodeHttp } from '../ports/node/http/http.ts'
import { nodeKeys } from '../ports/node/keys.ts'
import type { HistorySetup } from '../history/service/protocol.ts'
import { startHistory } from '../history/service/worker.ts'

export function worker(port: WorkerPort, setup: unknown): void {
  const history = setup as HistorySetup
  const http = nodeHttp({ environment: process.env, userAgent: history.userAgent })
  startHistory(
    port,
    history,
    { clock: nodeClock(), disk: nodeDisk(), http, keys: nodeKeys(), environment: process.env },
    collectGarbage,
  )
}
