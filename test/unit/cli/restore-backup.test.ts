import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { restoreBackup } from '../../../src/cli/tool/restore-backup.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { afterPowerCut, watchOpenFiles } from '../../support/storage/disk-checks.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

function start() {
  const disk = simulatedDisk(seededRng(1))
  const progress = vi.fn()
  const { ulid } = writeBlock(disk, '/backup', [{ labels: { a: '1' }, samples: [[5, 1]] }])
  return {
    disk,
    ulid,
    progress,
    restore: (to = '/data') => restoreBackup('/backup', to, { disk, progress, nowMs: 1e9 }),
  }
}

it.each([
  ['was interrupted', (disk) => disk.makeDirectory('/backup/incomplete')],
  ['a server has used it', (disk) => disk.makeDirectory('/backup/promhive')],
  ['a server has used it', (disk) => disk.makeDirectory('/backup/wal')],
  ['there is no backup', (disk, ulid) => disk.remove(`/backup/${ulid}`)],
  ['checksum', (disk, ulid) => disk.damage(`/backup/${ulid}/chunks/000001`, 11, Uint8Array.of(9))],
  [
    'sync failed',
    (disk) => (disk.failing = (verb, path) => (verb === 'sync' && path.endsWith('index') ? 'sync failed' : null)),
  ],
])('restores nothing, and says %j', async (message, spoil) => {
  const { disk, ulid, restore } = start()
  spoil(disk, ulid)
  await expect(restore()).rejects.toThrow(message)
  expect(disk.list('/data')).toEqual([])
})

it('copies files durably and in pieces, and reports its progress', async () => {
  const { disk, progress, restore } = start()
  const bytes = Buffer.alloc(2 ** 22 + 3, 'abcdefg')
  const openFiles = watchOpenFiles(disk)
  disk.makeDirectory('/backup/alertmanager')
  disk.write('/backup/alertmanager/alerts', bytes)
  await expect(restore('/backup/data')).rejects.toThrow('must be outside')
  expect([await restore(), bytes.equals(afterPowerCut(disk).read('/data/alertmanager/alerts')), openFiles()]).toEqual([
    1,
    true,
    [],
  ])
  expect(progress.mock.calls.slice(-2).map(([done, total]) => total - done)).toEqual([3, 0])
})
