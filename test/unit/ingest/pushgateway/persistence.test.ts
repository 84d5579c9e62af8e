// The Pushgateway's file when it is damaged, or cannot be written.
import { expect, it } from 'vitest'
import { readPushedText } from '../../../../protocols/exposition/families.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { Persistence } from '../../../../src/ingest/pushgateway/persistence.ts'
import { PushStore } from '../../../../src/ingest/pushgateway/store.ts'

async function start(disk) {
  const store = new PushStore(() => null, true)
  const errors: string[] = []
  const logger = { ...silentLogger, error: (_, text) => void errors.push(text) }
  const persistence = new Persistence(store, { disk, path: '/d/f', logger })
  await persistence.open()
  const push = (job, body = 'a 1\n') => {
    const labels = new Map([['job', job]])
    return persistence.changed(labels, store.push(labels, readPushedText(new TextEncoder().encode(body)), true, 1000))
  }
  return { store, persistence, errors, push, jobs: () => store.groups.map(({ labels }) => labels.get('job')!).sort() }
}

/** A disk with one group in the file and one in the journal. */
async function usedDisk() {
  const disk = simulatedDisk(seededRng(1))
  const { push, persistence } = await start(disk)
  await push('file')
  await persistence.save()
  await push('journal')
  disk.crash()
  return disk
}

it.each([
  ['cut off', (bytes) => bytes.slice(0, -20)],
  ['zeroed', (bytes) => new Uint8Array(bytes.length)],
  ['replaced by text', () => new TextEncoder().encode('a 1\n')],
])('a file that was %s is set aside, and the pushes in the journal survive', async (_, damage) => {
  const disk = await usedDisk()
  const damaged = damage(disk.read('/d/f'))
  disk.write('/d/f', damaged)
  const first = await start(disk)
  expect([first.jobs(), first.errors]).toEqual([['journal'], [expect.stringContaining('damaged')]])
  await first.push('new')
  disk.crash()
  const second = await start(disk)
  expect([second.jobs(), second.errors]).toEqual([['journal', 'new'], []])

  disk.write('/d/f', Uint8Array.of(200))
  await start(disk)
  expect([disk.read('/d/damaged-f'), disk.read('/d/damaged-f.2')]).toEqual([damaged, Uint8Array.of(200)])
})

it('a crash while a damaged file is set aside loses neither the file nor the journal', async () => {
  const before = await usedDisk()
  before.damage('/d/f', 0, Uint8Array.of(200, 200))
  const damaged = before.read('/d/f')
  for (let step = 0; step < 20; step++) {
    const disk = before.copy(seededRng(step))
    disk.stopAt(disk.operations + step)
    await start(disk)
    disk.crash()
    expect([step, (await start(disk)).jobs(), disk.read('/d/damaged-f')]).toEqual([step, ['journal'], damaged])
  }
})

it('starts on a read-only disk, acknowledges no push there, and saves everything once the disk works', async () => {
  const disk = await usedDisk()
  disk.failing = (verb) => (verb === 'read' ? null : 'read-only file system')
  const { jobs, errors, push } = await start(disk)
  expect([jobs(), errors]).toEqual([['file', 'journal'], [expect.stringContaining('cannot be written')]])
  await expect(push('refused')).rejects.toThrow('read-only file system')
  disk.failing = null
  await push('new')
  disk.crash()
  expect((await start(disk)).jobs()).toEqual(['file', 'journal', 'new', 'refused'])
})

it('a metric with the name of a property of all objects survives a restart', async () => {
  const disk = simulatedDisk(seededRng(1))
  await (await start(disk)).push('j', 'constructor 1\n')
  expect([...(await start(disk)).store.groups[0]!.families.keys()]).toEqual(['constructor'])
})

it('a deletion that is only in the journal survives a crash', async () => {
  const disk = await usedDisk()
  const { store, persistence } = await start(disk)
  const labels = new Map([['job', 'file']])
  store.delete(labels)
  await persistence.changed(labels, null)
  disk.crash()
  expect((await start(disk)).jobs()).toEqual(['journal'])
})

it('saves a push whose write has failed with the next one', async () => {
  const disk = await usedDisk()
  const { push, jobs } = await start(disk)
  disk.onOperation = () => {
    throw new Error('no space left')
  }
  await expect(push('failed')).rejects.toThrow('no space left')
  disk.onOperation = null
  await push('next')
  disk.crash()
  expect([jobs(), (await start(disk)).jobs()]).toEqual(Array(2).fill(['failed', 'file', 'journal', 'next']))
})
