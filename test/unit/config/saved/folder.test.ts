import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { DocumentFolder } from '../../../../src/config/saved/folder.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { afterPowerCut } from '../../../support/storage/disk-checks.ts'

function open({ disk = simulatedDisk(seededRng(1)), nowMs = 1, ...kind } = {}) {
  const deps = { disk, clock: { nowMs: () => nowMs }, logger: silentLogger }
  const folder = new DocumentFolder({ noun: 'note', pathOf: (uid) => `team/${uid}`, ...kind }, '/notes', deps)
  const save = (text, author = '') => folder.save('a', 'team/a', text && Buffer.from(text), author)
  const durable = (crashed = afterPowerCut(disk)) =>
    crashed.exists('/notes/team/a') ? String(Buffer.from(crashed.read('/notes/team/a'))) : null
  const mergeFrom = ({ folder: { history } }) => {
    const versions = folder.history.lacking('a', history.versions('a'))
    folder.merge(
      'a',
      versions,
      new Map(versions.flatMap(({ hash }) => (hash === '' ? [] : [[hash, history.read('a', hash)]]))),
    )
  }
  return { disk, folder, save, durable, mergeFrom }
}

it('saves and deletes durably, also on a node that merges the change', () => {
  const first = open()
  const second = open()
  second.folder.onChange = vi.fn()
  for (const text of ['one', 'two', null]) {
    first.save(text)
    second.mergeFrom(first)
    expect([first.durable(), second.durable(), second.folder.files()]).toEqual([text, text, text ? ['team/a'] : []])
  }
  expect([
    second.folder.current('a'),
    second.folder.conflictOf('a'),
    second.folder.history.versions('a').length,
  ]).toEqual([null, undefined, 3])
  expect(second.folder.onChange).toHaveBeenCalledTimes(3)
})

it('keeps a text that was edited on the disk', () => {
  const { disk, folder, save } = open()
  save('one')
  disk.write('/notes/team/a', Buffer.from('edited'))
  save('two')
  const edits = folder.history.versions('a').filter(({ isFromFile }) => isFromFile)
  expect(edits.map(({ hash }) => String(Buffer.from(folder.history.read('a', hash))))).toEqual(['edited'])
})

it('writes a file again that a full disk has kept from following its history', () => {
  const first = open()
  const second = open()
  first.save('one')
  second.disk.failing = (_, path) => (path.includes('/team/') ? 'full' : null)
  expect(() => second.mergeFrom(first)).toThrow('full')
  second.disk.failing = null
  second.folder.repair()
  expect(second.durable()).toBe('one')
})

it('uses the file if the history has lost the text, unless the file differs', () => {
  const { disk, folder, save } = open()
  save('one')
  disk.remove(folder.history.directoryOf('a'))
  expect(String(Buffer.from(folder.current('a')))).toBe('one')
  disk.write('/notes/team/a', Buffer.from('edited'))
  expect(folder.current('a')).toBeNull()
})

it('names both sides of a conflict', () => {
  const first = open()
  const second = open({ nowMs: 2 })
  first.save('one')
  second.mergeFrom(first)
  first.save(null)
  second.save('two', 'dora')
  first.mergeFrom(second)
  expect(first.folder.conflictOf('a')).toMatch(/It shows a save by dora, but not a deletion$/)
})

it.each([true, undefined])('makes files private only if they have secrets: %s', (hasSecrets) => {
  const { disk, folder, save } = open({ hasSecrets })
  disk.makePrivate = vi.fn()
  save('one')
  expect(disk.makePrivate.mock.calls.flat()).toEqual(
    hasSecrets ? ['/notes', '/notes/team/a', folder.history.directoryOf('a')] : [],
  )
})
