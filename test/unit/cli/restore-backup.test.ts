import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { restoreBackup } from '../../../src/cli/tool/restore-backup.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { refuseBackup } from '../../../src/storage/data-directory/backup-mark.ts'
import { writeOrigin } from '../../../src/storage/shards/shared/origin-file.ts'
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
  ['was interrupted', (disk) => disk.makeDirectory('/backup/promhive-incomplete')],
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

it('leaves nothing that a server takes for whole, wherever it is cut off, and can be repeated', async () => {
  for (let changes = 0, isComplete = false; !isComplete; changes++) {
    const { disk, ulid, restore } = start()
    disk.makeDirectory('/backup/alertmanager')
    disk.write('/backup/alertmanager/silences', Uint8Array.of(1))
    const whole = [ulid, 'alertmanager', 'retention']
    let remaining = changes
    disk.failing = (_verb, path) => (path.startsWith('/data') && remaining-- <= 0 ? 'killed' : null)
    isComplete = await restore().then(Boolean, () => false)
    disk.failing = () => null

    const isRefused = await Promise.try(() => refuseBackup(disk, '/data')).then(
      () => false,
      () => true,
    )
    if (isRefused || disk.list('/data').length === 0) await restore()
    expect(disk.list('/data').filter((name) => name !== 'finished.tmp')).toEqual(whole)
    refuseBackup(disk, '/data')
  }
})

it.each([
  ['only an id', { labels: [], id: 'a' }, []],
  ['labels', { labels: ['a', 'b'] }, ['rule-state']],
])('a server refuses a backup of 0.11 with %s, but not its restored copy', async (_, origin, folders) => {
  const { disk, restore } = start()
  writeOrigin(disk, '/backup', { ...origin, deletions: [] })
  for (const folder of folders) disk.makeDirectory(`/backup/${folder}`)
  expect(() => refuseBackup(disk, '/backup')).toThrow('it is a backup')
  await restore()
  expect(() => refuseBackup(disk, '/data')).not.toThrow()
})

it('a server accepts a snapshot with an origin', () => {
  const { disk } = start()
  writeOrigin(disk, '/backup', { labels: ['a', 'b'], id: 'a', deletions: [] })
  expect(() => refuseBackup(disk, '/backup')).not.toThrow()
})
