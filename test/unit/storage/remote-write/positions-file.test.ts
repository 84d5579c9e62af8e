import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { PositionsFile } from '../../../../src/storage/remote-write/positions-file.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

const directory = '/data/promhive/remote-write'
const at = (offset) => ({ done: [Float64Array.of(offset, 0)], sending: [Float64Array.of(offset, 1)] })
const allAt = (offset) => new Map([['a', at(offset)]])

function open(disk = simulatedDisk(seededRng(1))) {
  const onLost = vi.fn()
  const file = new PositionsFile(disk, '/data', silentLogger, onLost)
  return { disk, file, onLost, openFiles: watchOpenFiles(disk), restarted: () => open(afterPowerCut(disk)) }
}

it('resumes from the newer of the note and the saved progress, after each power cut', async () => {
  let node = open()
  for (const [offset, isNote] of [false, true, false, true].entries()) {
    await (isNote ? node.file.note('a', at(offset)) : node.file.write(allAt(offset)))
    node = node.restarted()
    expect([node.file.read(1), node.file.read(2).size]).toEqual([allAt(offset), 0])
  }
})

it('writes unchanged progress only after its files were removed', async () => {
  const { disk, file, openFiles } = open()
  await file.write(allAt(1))
  const { operations } = disk
  await file.write(allAt(1))
  expect(disk.operations).toBe(operations)
  for (const key of ['a', 'a', 'b']) expect(await file.note(key, at(2))).toBe(true)
  file.forget('b')
  expect([file.read(1), openFiles().length]).toEqual([allAt(2), 2])
  file.clear()
  expect([disk.exists(directory), openFiles()]).toEqual([false, []])
  await file.write(allAt(1))
  expect(file.read(1)).toEqual(allAt(1))
})

it.each([
  ['now-1.json', 0],
  ['places.json', 1],
])('a torn %s is reported as a loss %i times', async (name, count) => {
  const { disk, file, onLost } = open()
  await file.write(allAt(1))
  disk.write(`${directory}/${name}`, Buffer.from('{'))
  expect([file.read(1).size, onLost.mock.calls.length]).toEqual([1 - count, count])
})

it.each([0, 1, 3])('stores a base with %i publishers, and notices damage', async (length) => {
  const publishers = Array.from({ length }, (_, i) => ({
    publisher: i,
    sequence: 7 + i,
    records: [Uint8Array.of(i, 2), Uint8Array.of(3)],
  }))
  const before = open()
  for (const offset of [10, 9]) await before.file.writeBase(1, { offset, publishers }, 500)
  const { disk, file, openFiles } = before.restarted()
  expect([file.bases(0), file.bases(1), file.baseTakenMs(1, 9), openFiles()]).toEqual([[], [9, 10], 500, []])
  expect(file.readBase(1, 9)).toEqual({ offset: 9, publishers })
  file.removeBase(1, 9)
  expect(file.readBase(1, 9)).toBeNull()
  const intact = disk.read(`${directory}/base-1-10`)
  for (const damaged of [intact.with(0, 255), intact.with(8, 255), intact.slice(0, 2)]) {
    disk.write(`${directory}/base-1-10`, damaged)
    expect(file.readBase(1, 10)).toBeNull()
  }
})
