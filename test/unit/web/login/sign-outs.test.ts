import { expect, it } from 'vitest'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { SignOutStore, signOutsMax } from '../../../../src/web/login/sign-outs.ts'

function setUp() {
  const clock = { timeMs: 0, nowMs: () => clock.timeMs, monotonicMs: () => clock.timeMs }
  const disk = simulatedDisk(seededRng(1))
  return { clock, disk, open: () => new SignOutStore({ clock, disk, logger, path: '/data/sign-outs' }) }
}

it('remembers a sign-out until its cookie expires', () => {
  const { clock, open } = setUp()
  open().add('a1', 1_000.5)
  expect([open().has('a1'), open().has('b2')]).toEqual([true, false])
  clock.timeMs = 1_001
  expect(open().has('a1')).toBe(false)
})

it('stores what other nodes send, and skips damaged lines', () => {
  const [first, second] = [setUp(), setUp()]
  const [sender, receiver] = [first.open(), second.open()]
  sender.add('a1', 1_000)
  receiver.merge(Buffer.concat([Buffer.from('\0\0\nb2 x\n'), sender.encode()]))
  sender.broadcast = (data) => receiver.merge(data)
  sender.add('c3', 1_000)
  expect(['a1', 'b2', 'c3'].map((id) => second.open().has(id))).toEqual([true, false, true])
})

it('holds while the disk is full, and is stored afterwards', () => {
  const { clock, disk, open } = setUp()
  const store = open()
  disk.failing = () => 'ENOSPC'
  store.add('a1', 60_000)
  expect(store.has('a1')).toBe(true)
  disk.failing = null
  clock.timeMs = 5_000
  store.has('b2')
  expect(open().has('a1')).toBe(true)
})

it('forgets those that expire first when it is full', () => {
  const store = setUp().open()
  store.merge(Buffer.from(Array.from({ length: signOutsMax }, (_, i) => `${i} ${i + 1}\n`).join('')))
  store.add('ff', 1e6)
  expect(['0', '1', 'ff'].map((id) => store.has(id))).toEqual([false, true, true])
})
