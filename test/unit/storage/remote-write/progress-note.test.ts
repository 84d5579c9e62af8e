import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ProgressNote } from '../../../../src/storage/remote-write/progress-note.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

it('writes the newest note durably to two files in turn, and keeps the last good one after a failure', async () => {
  const disk = simulatedDisk(seededRng(1))
  const openFiles = watchOpenFiles(disk)
  const paths = ['/notes/a', '/notes/b']
  const durable = () => paths.map((path) => Buffer.from(afterPowerCut(disk).read(path)).toString())
  const note = new ProgressNote(disk, paths)
  await Promise.all([note.write('replaced'), note.write('first')])
  await note.write('2nd')
  expect(durable()).toEqual(['first', '2nd  '])
  disk.onOperation = () => {
    throw new Error('no space left')
  }
  await note.write('lost')
  disk.onOperation = null
  await note.write('3rd')
  note.close()
  expect([durable(), openFiles()]).toEqual([['3rd  ', '2nd  '], []])
})
