import { expect, test } from 'vitest'
import { cellCount, lastWorkOf, noteIdle, shareProgress } from '../../../../src/core/base/thread/progress.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { noteWork } from '../../../../src/core/base/thread/work.ts'
import { nodeDisk } from '../../../../src/core/ports/node/disk.ts'
import { StallMeter, type ThreadState } from '../../../../src/core/ports/node/stalls/stall-meter.ts'
import { threadView } from '../../../../src/core/ports/node/stalls/thread-state.ts'

type Seen = Readonly<{ state: ThreadState; progress?: number; isInDiskCall?: boolean }>

/** The result of the last of eleven checks, a second apart. */
function stuckMs(seenAt: (second: number) => Seen): number {
  let seen: Seen
  const view = {
    progress: () => seen.progress ?? 0,
    isInDiskCall: () => seen.isInDiskCall === true,
    state: () => seen.state,
  }
  const meter = new StallMeter(view, 1_000)
  return Array.from({ length: 11 }, (_, second) => ((seen = seenAt(second)), meter.check())).at(-1)
}

const sleeping = { kind: 'sleeping', cpuMs: 50_000 } as const
const running = (cpuMs: number) => ({ kind: 'running', cpuMs: 50_000 + cpuMs }) as const

test.each<[string, number, (second: number) => Seen]>([
  ['an endless loop', 9_000, (second) => ({ state: running(second * 1_000) })],
  ['a deadlock', 10_000, () => ({ state: sleeping })],
  ['a system without /proc', 10_000, () => ({ state: { kind: 'unknown' } })],
  ['a starved thread', 90, (second) => ({ state: running(second * 10) })],
  ['long work with progress', 0, (second) => ({ state: running(second * 1_000), progress: second })],
  ['progress after a long sleep', 2_000, (second) => ({ state: sleeping, progress: Number(second >= 8) })],
  ['a slow sync', 0, () => ({ state: sleeping, isInDiskCall: true })],
  ['swapping', 0, () => ({ state: { kind: 'blocked', cpuMs: 50_000 } })],
  ['no free file descriptor', 0, () => ({ state: { kind: 'unreadable' } })],
])('%s counts %i ms', (_, expected, seenAt) => expect(stuckMs(seenAt)).toBe(expected))

test('steps and calls of the disk, also failed ones, are progress', () => {
  const cells = new Int32Array(cellCount)
  shareProgress(cells)
  const view = threadView(cells)
  finishSteps([undefined, undefined].values())
  expect(view.progress()).toBe(2)
  expect(() => nodeDisk().read(`${import.meta.filename}.absent`)).toThrow()
  expect([view.progress(), view.isInDiskCall()]).toEqual([3, false])
})

test('work is published without the query of its URL, and within the cells', () => {
  const cells = new Int32Array(cellCount)
  shareProgress(cells)
  noteWork('request', '/api/v1/query?token=secret')
  expect(lastWorkOf(cells)).toBe('request /api/v1/query')
  noteWork('scrape', 'x'.repeat(1_000))
  expect(lastWorkOf(cells)).toMatch(/^scrape x{100,200}$/)
  noteIdle()
  expect(lastWorkOf(cells)).toBeNull()
})
