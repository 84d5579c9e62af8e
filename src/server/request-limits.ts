// The options with which the HTTP server of each program limits the memory of its requests.
import type { EdgeOptions } from '../web/api/edge/server.ts'
import { clientBytes } from '../core/base/memory/client-memory.ts'
import { collectGarbage } from '../core/ports/node/garbage/collect-garbage.ts'
import { residentBytes } from '../core/ports/node/resident-memory.ts'

/** While the process uses less than this share of its memory limit, a garbage collection is not worth its pause. */
const collectAboveShare = 0.6

/** @param limitBytes the memory limit of the process; Infinity: none. */
export function requestLimits(limitBytes: number): Pick<EdgeOptions, 'requestBytesMax' | 'collectGarbage'> {
  return {
    requestBytesMax: clientBytes(limitBytes, 'requests'),
    collectGarbage() {
      if (residentBytes() > limitBytes * collectAboveShare) collectGarbage()
    },
  }
}
