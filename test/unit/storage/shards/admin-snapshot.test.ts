import { expect, it, vi } from 'vitest'
import { orderOthers } from '../../../../src/replication/peers/admin-orders.ts'
import { stateFolders } from '../../../../protocols/http/backup-responses.ts'
import { distinctBlocks } from '../../../../src/cli/tool/backup.ts'
import { Admin } from '../../../../src/server/prometheus/admin.ts'
import { backupIdleMsMax, backupPieceBytes } from '../../../../src/storage/data-directory/backup-files.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../../src/core/ports/simulated/random.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { KnownLosses } from '../../../../src/storage/shards/main/known-losses.ts'
import { afterPowerCut } from '../../../support/storage/disk-checks.ts'

function adminOf(disk, workers, clock = simulatedClock(), more = {}) {
  const appender = { drain: () => Promise.resolve() }
  return new Admin({
    workers: { ...workers, losses: new KnownLosses() },
    holders: { requestAll: async () => [] },
    appender,
    disk,
    clock,
    random: simulatedRandom(1),
    dataDirectory: 'data',
    alertmanagerDirectory: '',
    orderOthers: null,
    ...more,
  })
}

it('gives a snapshot its name when it is whole, and removes what is left of others', async () => {
  const disk = simulatedDisk(seededRng(1))
  let fails = true
  const seen = []
  const workers = {
    snapshotTo: (directory) => {
      seen.push(disk.list('data/snapshots'))
      disk.makeDirectory(`${directory}/01BLOCK`)
      return fails ? Promise.reject(new Error('disk full')) : Promise.resolve([])
    },
  }
  const admin = adminOf(disk, workers)
  await expect(admin.snapshot(false)).rejects.toThrow('disk full')
  expect(disk.list('data/snapshots')).toEqual([])
  disk.makeDirectory('data/snapshots/killed.tmp/01BLOCK')
  fails = false
  const { name } = await admin.snapshot(false)
  expect(seen[1]).toEqual([`${name}.tmp`])
  expect(disk.list('data/snapshots')).toEqual([name])
  expect(disk.list(`data/snapshots/${name}`)).toEqual(['01BLOCK'])
})

it.each([
  ['this release', { stateFolders }, false, ['alertmanager/alerts', 'pushgateway/metrics', 'rule-state/records']],
  ['a release that knows fewer folders', { stateFolders: ['alertmanager'] }, false, ['alertmanager/alerts']],
  ['a drained node', { stateFolders }, true, []],
])('adds the state to a backup for %s', async (_, order, isDrained, paths) => {
  const disk = simulatedDisk(seededRng(1))
  for (const [folder, name] of [['alertmanager', 'alerts'], ['rule-state', 'records']]) {
    disk.makeDirectory(`data/${folder}`)
    disk.write(`data/${folder}/${name}`, Uint8Array.of(1, 7))
  } // prettier-ignore
  const more = { pushedGroups: async () => Uint8Array.of(1), isDrained: () => isDrained }
  const admin = adminOf(disk, { snapshotTo: async () => [] }, simulatedClock(), more)
  const files = await admin.obey({ kind: 'startBackup', name: 'n', withState: true, ...order })
  expect(files.map(({ path }) => path)).toEqual(paths)
})

it('serves a backup in pieces for as long as it is read', async () => {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock()
  const sizes = { same: backupPieceBytes, larger: backupPieceBytes + 1 }
  const snapshotTo = (directory) => {
    disk.makeDirectory(`${directory}/B`)
    for (const [name, bytes] of Object.entries(sizes)) disk.write(`${directory}/B/${name}`, new Uint8Array(bytes))
    return Promise.resolve([])
  }
  const admin = adminOf(disk, { snapshotTo }, clock)
  const { name, parts } = await admin.startBackup()
  expect(parts).toEqual([
    { node: '', files: ['larger', 'same'].map((file) => ({ path: `B/${file}`, bytes: sizes[file] })) },
  ])
  const lengths = []
  for (const [path, position] of [
    ['B/same', 0],
    ['B/same', backupPieceBytes],
    ['B/larger', 0],
    ['B/larger', backupPieceBytes],
  ]) {
    await clock.advance(backupIdleMsMax - 1)
    lengths.push((await admin.readBackup(name, '', path, position)).length)
  }
  expect(lengths).toEqual([backupPieceBytes, 0, backupPieceBytes, 1])
  await expect(admin.readBackup(name, '', '../../lock', 0)).rejects.toThrow('has no file')
  await clock.advance(backupIdleMsMax)
  await expect(admin.readBackup(name, '', 'B/same', 0)).rejects.toThrow('has expired')
  expect([disk.list('data/promhive/backups'), disk.list('data/snapshots')]).toEqual([[], []])
})

it('takes the largest of the blocks with one name, and refuses paths that leave the directory', () => {
  const part = (node, bytes, path = 'B/index') => ({ node, files: [{ path, bytes }] })
  expect(distinctBlocks({ parts: [part('', 5), part('b', 9), part('c', 7)] }).map(({ node }) => node)).toEqual(['b'])
  for (const path of ['../x/index', 'B/../../x', '/B/index'])
    expect(() => distinctBlocks({ parts: [part('', 1, path)] })).toThrow('no file')
})

it('fails a snapshot during which a shard has moved', async () => {
  const nodes = ['a', 'b'].map((name, number) => ({ name, number, state: 'member' }))
  const membership = { number: 0, isAlive: () => true, table: { nodes, rows: [{ ready: [0] }] } }
  const order = { kind: 'snapshot', name: 'n', skipHead: false }
  expect([...(await orderOthers(order, undefined, membership, { request: () => Promise.resolve(null) }))]).toEqual([
    ['b', null],
  ])
  const moving = { request: () => Promise.resolve((membership.table = { nodes, rows: [{ ready: [1] }] })) }
  await expect(orderOthers(order, undefined, membership, moving)).rejects.toThrow('has just moved')
})

it('backs up without a node that fails, unless no other has its shards', async () => {
  const nodes = ['a', 'b'].map((name, number) => ({ name, number, state: 'member' }))
  const membership = { number: 0, isAlive: () => true, table: { nodes, rows: [{ ready: [0, 1] }] } }
  const works = () => Promise.resolve([])
  const fails = () => Promise.reject(new Error('disk full'))
  const run = (own, request, kind = 'startBackup') =>
    orderOthers({ kind, name: 'n' }, undefined, membership, { request }, own())
  expect((await run(works, fails)).get('b')).toEqual(new Error('disk full'))
  expect((await run(fails, works)).get('b')).toEqual([])
  await expect(run(fails, fails)).rejects.toThrow('complete snapshot: disk full')
  await expect(run(fails, works, 'snapshot')).rejects.toThrow('disk full')
  await expect(adminOf(simulatedDisk(seededRng(1)), { snapshotTo: fails }).startBackup()).rejects.toThrow('disk full')
})

it.each([true, false])(
  'a snapshot is durable, and has the samples that were being appended (skipHead: %s)',
  async (skipHead) => {
    const disk = simulatedDisk(seededRng(1))
    const steps = []
    const appender = { drain: () => new Promise(setImmediate).then(() => steps.push('drained')) }
    const workers = { snapshotTo: async (_, skips) => steps.push(skips) }
    const { name, warnings } = await adminOf(disk, workers, simulatedClock(), { appender }).snapshot(skipHead)
    expect([steps, warnings, afterPowerCut(disk).list('data/snapshots')]).toEqual([['drained', skipHead], [], [name]])
  },
)

it.each([
  { name: 'it is published', pending: false, imports: [], expectedSteps: ['appended', 'freed', 'published'] },
  {
    name: 'imports are announced',
    pending: false,
    imports: ['block'],
    expectedSteps: ['appended', 'freed', 'announced', 'published'],
  },
  {
    name: 'a pending record is applied',
    pending: true,
    imports: [],
    expectedSteps: ['appended', 'freed', 'published', 'applied', 'freed'],
  },
])('a deletion returns after $name', async ({ pending, imports, expectedSteps }) => {
  const steps = []
  const step = (name, result = {}) => vi.fn(() => new Promise(setImmediate).then(() => (steps.push(name), result)))
  const appender = { appendDeletion: step('appended', { pending }), barrier: step('applied') }
  const admin = adminOf(simulatedDisk(seededRng(1)), { requestAll: step('cleaned') }, simulatedClock(1_000), {
    appender,
    onDeleted: () => steps.push('freed'),
    repair: { imports: { presentBlocks: async () => ({ imports }), announce: step('announced') } },
    history: { deleting: { scope: () => ({ newestMs: 2_000 }), publish: step('published') } },
  })
  await admin.deleteSeries([[]], 5, Infinity)
  expect(steps).toEqual(expectedSteps)
  // In the bucket, a deletion must not apply to samples that are written later
  expect(appender.appendDeletion.mock.calls).toMatchObject([
    [{ request: { startMs: 5, endMs: 2_000, ofAllServers: false } }],
  ])
  await admin.cleanTombstones()
  expect(steps.at(-1)).toBe('cleaned')
})
