import { EventEmitter } from 'node:events'
import type { ServerResponse } from 'node:http'
import { expect, it } from 'vitest'
import { ResponseMemory, type Progress } from '../../../../src/web/api/edge/response-memory.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'

const mib = 1 << 20
let nowMs = 0
const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs, after: () => ({ cancel: () => {} }) }

class Response extends EventEmitter {
  cut = false
  destroy(): void {
    this.cut = true
    this.emit('close')
  }
}
function world(bytesMax: number) {
  const memory = new ResponseMemory(bytesMax, clock, silentLogger)
  return (bytes: number): { response: Response; progress: Progress | null } => {
    const response = new Response()
    return { response, progress: memory.hold(response as unknown as ServerResponse, bytes) }
  }
}

it('where there is no room the slowest reader makes it, unless all have just begun', () => {
  const hold = world(100 * mib)
  const quick = hold(30 * mib)
  const slow = hold(30 * mib)
  const slower = hold(30 * mib)
  expect(hold(30 * mib).progress).toBeNull()
  nowMs += 6_000
  quick.progress!.takenBytes = 25 * mib
  slow.progress!.takenBytes = 2 * mib
  slower.progress!.takenBytes = mib
  expect(hold(30 * mib).progress).not.toBeNull()
  expect([quick, slow, slower].map(({ response }) => response.cut)).toEqual([false, false, true])
  // the slow one alone would not be enough
  expect(hold(60 * mib).progress).toBeNull()
  expect([quick, slow].map(({ response }) => response.cut)).toEqual([false, false])
})

it('what was sent makes room; small answers and one alone need none', () => {
  const hold = world(10 * mib)
  const whole = hold(50 * mib)
  expect(whole.progress).not.toBeNull()
  expect(hold(2 * mib).progress).toBeNull()
  expect(hold(1000).progress).not.toBeNull()
  whole.response.emit('close')
  expect(hold(2 * mib).progress).not.toBeNull()
})
