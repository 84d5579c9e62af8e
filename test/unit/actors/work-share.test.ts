// Work that changes hands: both nodes scrape a target for a moment, and neither evaluates a group.
import { expect, it } from 'vitest'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { OwnWork } from '../../../actors/membership/work/work-share.ts'

const target = { keyHash: 0, nameHash: 7, job: 'pods', isExclusive: false }
const group = { keyHash: 0, nameHash: 8, job: '', isExclusive: true }

/** Three nodes, of which the first has owned everything for a while. */
async function settled() {
  const clock = simulatedClock(1.7e12)
  const works = [1, 2, 3].map((node) => new OwnWork(node, clock))
  const update = (owner, nodes, details = {}, stoppedMs?) => {
    const candidates = nodes.map((number) => ({ number, inventory: null, failingJobs: [], ...details[number] }))
    for (const work of works) work.update({ slots: [owner], nodes: candidates }, stoppedMs)
  }
  const owners = (item) => [1, 2, 3].filter((node) => works[node - 1].isOwn(item))
  update(1, [1, 2, 3])
  await clock.advance(70_000)
  return { clock, works, update, owners }
}

it('hands a target over without a gap, and a group without an overlap', async () => {
  const { clock, works, update, owners } = await settled()
  let notified = 0
  works[1].onChange(() => notified++)
  update(1, [1, 2, 3])
  expect([notified, works[0].isMoving(target), works[0].missedFromMs(target)]).toEqual([0, false, Infinity])
  update(2, [1, 2, 3])
  expect(works[1].missedFromMs(target)).toBe(clock.nowMs())
  await clock.advance(2_999)
  expect([owners(target), owners(group), notified]).toEqual([[1, 2], [], 1])
  await clock.advance(1)
  expect([owners(target), owners(group), notified]).toEqual([[2], [2], 2])
  expect(works[1].isMoving(target)).toBe(true)
  await clock.advance(7_000)
  expect(works[1].isMoving(target)).toBe(false)
})

it('takes the group of an unresponsive node at once, and knows since when it was missed', async () => {
  const { clock, works, update } = await settled()
  const stoppedMs = clock.nowMs() - 8_000
  update(1, [2], {}, (node) => (node === 1 ? stoppedMs : Infinity))
  expect([works[1].isOwn(group), works[1].missedFromMs(group)]).toEqual([true, stoppedMs])
})

it('leaves a job to the nodes that discover it, if there are any', async () => {
  const { clock, update, owners } = await settled()
  const failing = { failingJobs: ['pods'] }
  update(1, [1, 2, 3], { 1: failing, 2: failing })
  await clock.advance(3_000)
  expect([owners(target), owners({ ...target, job: 'other' })]).toEqual([[3], [1]])
  update(1, [1, 2, 3], { 1: failing, 2: failing, 3: failing })
  await clock.advance(3_000)
  expect(owners(target)).toEqual([1])
})

it('leaves an item to the nodes that have it', async () => {
  const { clock, update, owners } = await settled()
  const having = (...names) => ({ inventory: { names: new Map(names.map((name) => [name, [0]])), keys: new Set([0]) } })
  update(1, [1, 2, 3], { 1: having(7), 2: having(7), 3: having(7, 8) })
  await clock.advance(3_000)
  expect([owners(target), owners(group)]).toEqual([[1], [3]])
})

it('expects no scrapes from a previous owner that had stopped, so that a slow target loses none', async () => {
  const { clock, works, update } = await settled()
  update(2, [1, 2, 3])
  expect(works.map((work) => work.mayRunElsewhere(target)).slice(0, 2)).toEqual([true, true])
  await clock.advance(10_000)
  expect(works[1].mayRunElsewhere(target)).toBe(false)

  update(3, [1, 3], {}, (node) => (node === 2 ? clock.nowMs() - 8_000 : Infinity))
  expect([works[2].isMoving(target), works[2].mayRunElsewhere(target)]).toEqual([true, false])
})
