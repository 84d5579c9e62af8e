import { expect, it } from 'vitest'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import {
  directoryOf,
  hasOptionalFile,
  makeDurableDirectory,
  replaceFile,
  replaceFileAsync,
} from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { afterCrashes, crashesDuring, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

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
  expect(contentsOn(await crashesDuring(disk, () => replaceFile(disk, '/a/file', Buffer.from('new'))))).toEqual([
    'old',
    'new',
  ])
  expect(contentsOn(afterCrashes(disk))).toEqual(['new'])
  expect([disk.list('/a'), openFiles()]).toEqual([['file'], []])
})

const replaceAsync = (disk, path, bytes) =>
  replaceFileAsync(disk, { path, draft: `${path}.new` }, (file) => file.write(bytes, 0))

it.each(
  [replaceFile, replaceAsync].flatMap((replace) =>
    ['write', 'sync', 'rename'].map((step) => [replace.name, step, replace]),
  ),
)('%s leaves the old file and no draft if the %s fails', async (_, step, replace) => {
  const disk = simulatedDisk(seededRng(1))
  const openFiles = watchOpenFiles(disk)
  await replace(disk, '/file', Buffer.from('old'))
  disk.onOperation = (operation) => {
    if (operation === step) throw new PromhiveError('STORAGE_FULL', 'no space left')
  }
  await expect(async () => replace(disk, '/file', Buffer.from('new'))).rejects.toThrow('no space left')
  expect([disk.list('/'), Buffer.from(disk.read('/file')).toString(), openFiles()]).toEqual([['file'], 'old', []])
})

it('a draft gets its name only when its content is durable', async () => {
  const disk = simulatedDisk(seededRng(1))
  replaceFile(disk, '/file', Buffer.from('old'))
  await replaceAsync(disk, '/file', Buffer.from('new'))
  expect(afterCrashes(disk).map((crashed) => Buffer.from(crashed.read('/file')).toString())).toEqual(['old', 'new'])
})

it('an optional file counts as missing where access is denied', () => {
  const denied = () => {
    throw new PromhiveError('INTERNAL', 'denied', { errno: 'EACCES' })
  }
  expect([() => true, () => false, denied].map((exists) => hasOptionalFile({ exists }, '/file'))).toEqual([
    true,
    false,
    false,
  ])
})

it('finds the directory of a file', () => {
  expect(['file', '/file', 'a/file', '/a/b/file'].map(directoryOf)).toEqual(['.', '/', 'a', '/a/b'])
})
