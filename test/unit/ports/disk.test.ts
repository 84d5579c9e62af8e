import { expect, it } from 'vitest'
import { PromhiveError } from '../../../src/base/errors.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { directoryOf, hasOptionalFile, makeDurableDirectory, replaceFile } from '../../../src/ports/disk.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { afterCrashes, crashesDuring, watchOpenFiles } from '../../support/storage/disk-checks.ts'

it.each([
  ['/a/b/c', ['/', '/a', '/a/b']],
  ['a/b', ['.', 'a']],
])('the new directory %s survives a crash, and needs no second sync', (path, parents) => {
  const disk = simulatedDisk(seededRng(1))
  // As on a real disk, the empty path names nothing
  const exists = disk.exists.bind(disk)
  disk.exists = (name) => name !== '' && exists(name)
  const synced = []
  disk.onOperation = (operation, name) => operation === 'sync directory' && synced.push(name)
  makeDurableDirectory(disk, path)
  expect(afterCrashes(disk).map((crashed) => crashed.exists(path))).toEqual([true, true])
  makeDurableDirectory(disk, path)
  expect(synced).toEqual(parents)
})

it('a replaced file is old or new after a crash, and new once the call has returned', async () => {
  const disk = simulatedDisk(seededRng(1))
  const openFiles = watchOpenFiles(disk)
  const contentsOn = (disks) => [...new Set(disks.map((crashed) => Buffer.from(crashed.read('/a/file')).toString()))]
  makeDurableDirectory(disk, '/a')
  replaceFile(disk, '/a/file', Buffer.from('old'))
  expect(contentsOn(await crashesDuring(disk, () => replaceFile(disk, '/a/file', Buffer.from('new'))))).toEqual(['old', 'new'])
  expect(contentsOn(afterCrashes(disk))).toEqual(['new'])
  expect([disk.list('/a'), openFiles()]).toEqual([['file'], []])
})

it('an optional file counts as missing where access is denied', () => {
  const denied = () => {
    throw new PromhiveError('INTERNAL', 'denied', { errno: 'EACCES' })
  }
  expect([() => true, () => false, denied].map((exists) => hasOptionalFile({ exists }, '/file'))).toEqual([true, false, false])
})

it('finds the directory of a file', () => {
  expect(['file', '/file', 'a/file', '/a/b/file'].map(directoryOf)).toEqual(['.', '/', 'a', '/a/b'])
})
