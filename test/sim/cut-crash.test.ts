// A replay finds blocks by their names, and drops their samples from the head. It cuts at other moments than the first
// run, and may repeat deletions. Whichever step of the cuts a crash follows, the samples must be those of a plain Set.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { isLong } from '../support/long-tests.ts'
import { DrivenWorker } from '../support/storage/driven-worker.ts'

/** Stops before the snapshot that follows the cut. */
async function cutFirstWindow(worker) {
  worker.write(0, 1650)
  for (let steps = 0; steps < 100; steps++) {
    await worker.work(1)
    worker.request('status')
    if (worker.response.body.minTime > 1000) return
  }
  expect.unreachable('the window is not cut')
}

const cases = {
  'a late sample that is in order in the replay, where its series has left the head': (worker) => {
    worker.end(1, 1150)
    worker.cutStale()
    worker.write(1, 1124)
    worker.write(1, 2801)
  },
  'a series that only the replay finds stale, because it cuts its late samples sooner': async (worker) => {
    await cutFirstWindow(worker)
    worker.write(1, 3900)
    worker.write(1, 3800)
    worker.end(1, 3910)
    worker.end(2, 3920)
    worker.write(0, 4100)
    worker.cutStale()
  },
  'a sample after a deletion, while several windows wait': (worker) => {
    worker.write(0, 1650)
    worker.delete(0, 500, 5000)
    worker.write(0, 1700)
    worker.write(0, 3300)
  },
  'a sample after a deletion, while stale series wait': (worker) => {
    worker.end(1, 200)
    worker.cutStale()
    worker.delete(0, 0, 5000)
    worker.write(0, 300)
    worker.write(0, 1900)
  },
  'a sample after a deletion, while stale series wait behind windows': (worker) => {
    worker.end(1, 1650)
    worker.cutStale()
    worker.delete(0, 500, 5000)
    worker.write(0, 1700)
    worker.write(0, 3300)
  },
  'a series that ends after a deletion': (worker) => {
    worker.write(1, 1650)
    worker.delete(1, 0, 5000)
    worker.write(1, 1700)
    worker.end(1, 1800)
    worker.cutStale()
  },
  'a late sample after a deletion that interrupts the cut of late samples': async (worker) => {
    worker.write(0, 50)
    worker.write(0, 1650)
    await worker.work(2)
    worker.write(0, 3300)
    worker.delete(0, 0, 90)
    worker.write(0, 60)
  },
}

it.each(Object.keys(cases))('a crash after any step keeps %s', async (name) => {
  for (let steps = 0, isSaved = false; !isSaved; steps++) {
    expect(steps).toBeLessThan(200)
    const worker = new DrivenWorker()
    worker.write(0, 100)
    await cases[name](worker)
    await worker.work(steps)
    isSaved = worker.disk.list('/data/promhive/shards/0').some((file) => file.startsWith('snapshot-'))
    worker.restart()
    worker.replay()
    await worker.work(200)
    expect(worker.stored(), `after step ${steps}`).toEqual(worker.wanted)
    expect(worker.errors).toEqual([])
  }
})

it('deleted samples stay deleted if a replay that cuts other stale series crashes too', async () => {
  const worker = new DrivenWorker()
  for (const ref of [1, 2]) {
    worker.write(ref, 100)
    worker.end(ref, 200)
    // The second request is ignored, because the first cut still runs
    worker.cutStale()
  }
  await worker.work(200)
  worker.delete(2, 0, 5000)
  worker.restart()
  worker.replay(8)
  worker.restart()
  worker.replay()
  expect(worker.stored()).toEqual(worker.wanted)
})

/** Calls of the worker's methods. No two samples have the same time. */
function randomEvents(rng) {
  const used = new Set()
  const unused = (timeMs) => (used.has(timeMs) ? unused(timeMs + 1) : used.add(timeMs) && timeMs)
  let nowMs = 100
  const draws = [
    (ref) => ['write', ref, unused((nowMs += rng.below(200)))],
    (ref) => ['write', ref, unused((nowMs += rng.below(1500)))],
    (ref) => ['write', ref, unused(Math.max(1, nowMs - rng.below(rng.chance(0.5) ? 300 : 2000)))],
    (ref) => ['end', ref, unused((nowMs += 10))],
    (ref) => ['delete', ref, rng.below(nowMs), nowMs + rng.below(2000)],
    () => ['cutStale'],
    () => (rng.chance(0.6) ? ['work', rng.below(40)] : ['crashTwice', rng.below(15), rng.below(30)]),
  ]
  return [
    ...Array.from({ length: 16 }, () => draws[rng.below(draws.length)](rng.below(2))),
    ['work', rng.below(80)],
    ['crashTwice', rng.below(15), rng.below(30)],
  ]
}

async function expectRight(events, what) {
  const worker = new DrivenWorker()
  for (const [method, ...values] of events) await worker[method](...values)
  await worker.work(300)
  expect([...worker.stored()].sort(), what).toEqual([...worker.wanted].sort())
  expect(worker.errors, what).toEqual([])
}

it('keeps the right samples through random records, steps and crashes', { timeout: 600_000 }, async () => {
  for (let seed = 1; seed <= (isLong ? 3000 : 200); seed++)
    await expectRight(randomEvents(seededRng(seed)), `seed ${seed}`)
})
