// The download and the restore of a backup, on a disk that loses what was not synced.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { fillDirectory } from '../../../src/cli/backup/fill-directory.ts'
import { backUp } from '../../../src/cli/tool/backup.ts'
import { restoreBackup } from '../../../src/cli/tool/restore-backup.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { afterPowerCut, watchOpenFiles } from '../../support/storage/disk-checks.ts'

const files = { 'alertmanager/silences': 'abc', 'origin/server.json': '{}' }
const listed = Object.entries(files).map(([path, { length }]) => ({ path, bytes: length }))
const durableIn = (disk, directory) =>
  listed.map(({ path }) => Buffer.from(afterPowerCut(disk).read(`${directory}/${path}`)).toString())

/** Two nodes list this state, and send it two bytes at a time. */
function setUp(state = listed) {
  const disk = simulatedDisk(seededRng(1))
  const requests = []
  const reported = []
  const client = {
    async request(_method, path) {
      await new Promise(setImmediate)
      requests.push(path.split('/').at(-1))
      return { data: { name: 'b', parts: ['', 'other'].map((node) => ({ node, files: [], state })) } }
    },
    download: async (_, { path, position }) => Buffer.from(files[path].slice(Number(position), Number(position) + 2)),
  }
  const progress = (done, total) => void reported.push(`${done}/${total}`)
  return { disk, client, progress, nowMs: 0, requests, reported, openFiles: watchOpenFiles(disk) }
}

it('a backup and its restore are durable when they return', async () => {
  const deps = setUp()
  const { disk, reported } = deps
  expect(await backUp('/backup', deps)).toEqual({ blocks: [], skipped: [] })
  expect([durableIn(disk, '/backup'), disk.list('/backup')]).toEqual([
    ['abcabc', '{}'],
    ['BACKUP.txt', 'alertmanager', 'origin'],
  ])
  expect([deps.requests, reported.splice(0).at(-1)]).toEqual([['start', 'end'], '10/10'])
  expect(await restoreBackup('/backup', '/data', deps)).toBe(0)
  expect([durableIn(disk, '/data'), reported.length, reported.at(-1), deps.openFiles()]).toEqual([
    ['abcabc', '{}'],
    2,
    '8/8',
    [],
  ])
})

it.each([
  [{ path: 'alertmanager/silences', bytes: 4 }, 'it ends after 3 of 4 bytes'],
  [{ path: '../silences', bytes: 3 }, 'outside the backup'],
])('a failed backup is ended, and leaves nothing: %j', async (file, message) => {
  const deps = setUp([file, listed[1]])
  await expect(backUp('/backup', deps)).rejects.toThrow(message)
  expect([deps.requests, afterPowerCut(deps.disk).list('/backup'), deps.openFiles()]).toEqual([
    ['start', 'end'],
    [],
    [],
  ])
})

it('repeats a download that has failed', async () => {
  const deps = setUp()
  const { download } = deps.client
  deps.client.download = () => ((deps.client.download = download), Promise.reject(new Error('reset')))
  await backUp('/backup', deps)
  expect(durableIn(deps.disk, '/backup')).toEqual(['abcabc', '{}'])
})

it('fills a new volume, also after an interruption, but no directory with other files', async () => {
  const { disk } = setUp()
  for (const path of ['lost+found', 'promhive-incomplete/old']) disk.makeDirectory(`/volume/${path}`)
  const fill = () => fillDirectory(disk, '/volume', 'write', async (to) => disk.write(`${to}/new`, Uint8Array.of(1)))
  await fill()
  expect(['new', 'old', 'promhive-incomplete'].map((name) => disk.exists(`/volume/${name}`))).toEqual([
    true,
    false,
    false,
  ])
  await expect(fill()).rejects.toThrow('cannot write to /volume: it is not empty')
})

it("keeps a user's folder with the name incomplete", async () => {
  const { disk } = setUp()
  disk.makeDirectory('/downloads/incomplete/film')
  await expect(fillDirectory(disk, '/downloads', 'write', async () => {})).rejects.toThrow('it is not empty')
  expect(disk.exists('/downloads/incomplete/film')).toBe(true)
})

it.each([
  ['alertmanager', '/backup/data', 'must be outside of it'],
  ['incomplete', '/data', 'was interrupted'],
  ['promhive', '/data', 'a server has used it'],
  ['wal', '/data', 'a server has used it'],
  ['other', '/data', 'there is no backup'],
])('refuses to restore a directory with %s to %s', async (name, destination, message) => {
  const deps = setUp()
  deps.disk.makeDirectory(`/backup/${name}`)
  await expect(restoreBackup('/backup', destination, deps)).rejects.toThrow(message)
})
