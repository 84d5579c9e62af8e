// A shard's decisions, as remote write reads them back from memory and files.
import { expect, it } from 'vitest'
import { DecisionReader } from '../../../../src/storage/remote-write/decision-reader.ts'
import { DecisionJournal } from '../../../../src/storage/shards/worker/ingest/decision-journal.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'

function open() {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/s')
  return { disk, journal: new DecisionJournal(disk, '/s', silentLogger) }
}

it.each([
  ['a gap', () => {}, 'unknown 0221 null unknown 1'],
  ['a trim within a file', ({ journal }) => journal.trim(3), 'unknown 0221 null unknown 1'],
  ['a trim after a file', ({ journal }) => journal.trim(4), 'unknown unknown unknown unknown 1'],
  ['damage', ({ disk }) => disk.damage('/s/decisions-2-3', 6, Uint8Array.of(9)), 'unknown unknown unknown unknown 1'],
  [
    'reused offsets',
    ({ journal }) => (journal.regress(2), journal.add(3, Uint8Array.of(2)), journal.save()),
    'unknown 0221 2 unknown unknown',
  ],
])('%s', async (_, act, expected) => {
  const { disk, journal } = open()
  journal.add(2, Uint8Array.of(0, 2, 2, 1))
  journal.add(3, null)
  journal.add(5, Uint8Array.of(1))
  act({ disk, journal })
  const reader = new DecisionReader(async (_, from) => journal.read(from, 5), 0)
  const found = await Array.fromAsync([1, 2, 3, 4, 5], (offset) => reader.read(offset))
  expect(found.map((one) => String(one).replaceAll(',', '')).join(' ')).toBe(expected)
})

it.each([
  [60_000, []],
  [70_000, ['decisions-1-1']],
])('%i runs are written without a snapshot to %j', (length, files) => {
  const { disk, journal } = open()
  journal.add(
    1,
    Uint8Array.from({ length }, (_, i) => i % 2),
  )
  journal.add(2, null)
  expect(disk.list('/s')).toEqual(files)
})

it('a full disk neither loses decisions nor collects temporary files', () => {
  const { disk, journal } = open()
  for (const offset of [1, 2]) {
    disk.setFree(3)
    journal.add(offset, Uint8Array.of(2))
    expect(() => journal.save()).toThrow('no space')
  }
  disk.setFree(Infinity)
  journal.save()
  expect(disk.list('/s')).toEqual(['decisions-1-2'])
  expect(journal.read(1, 2).records).toHaveLength(2)
})

it.each([
  ['a record', () => {}, ['decisions-1-1', 'decisions-2-2']],
  ['a record and another save', (journal) => journal.save(), ['decisions-1-2']],
])('%s while a save waits for the disk', async (_, act, files) => {
  const { disk, journal } = open()
  journal.add(1, Uint8Array.of(1))
  const steps = journal.saveSteps()
  await steps.next().value()
  journal.add(2, Uint8Array.of(2))
  act(journal)
  for (let step = steps.next(true); !step.done; step = steps.next(true)) await step.value()
  journal.save()
  const reader = new DecisionReader(async (_, from) => journal.read(from, 2), 0)
  expect([disk.list('/s'), String(await reader.read(1)), String(await reader.read(2))]).toEqual([files, '1', '2'])
})
