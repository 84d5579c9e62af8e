// The bytes that the Pushgateway stores, and when they are durable.
import { expect, it, vi } from 'vitest'
import { readPushedText } from '../../../../protocols/exposition/families.ts'
import { readGob } from '../../../../protocols/gob/gob-read.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { compareText } from '../../../../src/core/model/labels.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { groupKey } from '../../../../src/ingest/pushgateway/grouping.ts'
import {
  Persistence,
  readGroups,
  readVersionedGroups,
  writeGroups,
} from '../../../../src/ingest/pushgateway/persistence.ts'
import { PushStore } from '../../../../src/ingest/pushgateway/store.ts'
import { initialVersions } from '../../../../src/ingest/pushgateway/versions.ts'
import { loggerInto } from '../../../support/observed.ts'
import { afterPowerCut, crashesDuring, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

const pushTo = (store, job) =>
  store.push(
    new Map([
      ['a', 'é'],
      ['job', job],
    ]),
    readPushedText(Buffer.from('m 1\n')),
    true,
    2_250,
  )
const pushed = () => pushTo(new PushStore(() => null, true), 'j')

async function start(disk = simulatedDisk(seededRng(1)), isReplicated = false) {
  const store = new PushStore(() => null, true)
  const lines = []
  const openFiles = watchOpenFiles(disk)
  const persistence = new Persistence(store, { disk, path: '/d/f', logger: loggerInto(lines), isReplicated })
  await persistence.open()
  const push = (job, group = pushTo(store, job)) => persistence.changed(group.labels, group)
  return {
    disk,
    persistence,
    lines,
    openFiles,
    push,
    jobs: store.groups
      .map(({ labels }) => labels.get('job'))
      .sort(compareText)
      .join(''),
  }
}

it("writes keys and times as Go's Pushgateway does", () => {
  const bytes = writeGroups([{ ...pushed(), failedMs: 3_000 }], [])
  const [groups, ...rest] = readGob(bytes)
  const times = Array.from([...groups.values()][0].Metrics, ([name, { Timestamp }]) => [
    name,
    Buffer.from(Timestamp).toString('hex'),
  ])
  expect(Object.fromEntries(times)).toEqual({
    m: '010000000e7791f7020ee6b280ffff',
    push_time_seconds: '010000000e7791f7020ee6b280ffff',
    push_failure_time_seconds: '010000000e7791f70300000000ffff',
  })
  expect([Buffer.from(bytes).includes('\x0aa\xff\xc3\xa9\xffjob\xffj', 0, 'latin1'), rest]).toEqual([true, []])
  expect(readGroups(bytes).groups[0].families.get('m').timeMs).toBe(2_250)
})

it.each([
  { name: 'no times', pushedMs: 0, failedMs: 0, families: undefined },
  { name: 'the time of a push', pushedMs: 1_500, failedMs: 0, families: 2 },
  { name: 'the time of a failure', pushedMs: 0, failedMs: 1_500, families: 2 },
])('an empty group has sorted labels, and keeps $name', ({ pushedMs, failedMs, families }) => {
  const bytes = writeGroups(
    [
      {
        labels: new Map([
          ['job', 'j'],
          ['a', '1'],
          ['z', '1'],
        ]),
        families: new Map(),
        pushedMs,
        failedMs,
      },
    ],
    [],
  )
  const [group] = readGroups(bytes).groups
  expect([[...group.labels.keys()], group.pushedMs, group.failedMs]).toEqual([['a', 'job', 'z'], pushedMs, failedMs])
  expect([...readGob(bytes)[0].values()][0].Metrics?.size).toBe(families)
})

it.each([
  ['nothing', () => Buffer.alloc(0)],
  ['a part of a header', (change) => change.subarray(0, 7)],
  ['zeros', () => Buffer.alloc(16)],
  ['a part of a change', (change) => change.subarray(0, -1)],
  ['a damaged change', (change) => change.with(-1, 99)],
])('a journal that ends with %s is cut there durably, and continued', async (_, tailOf) => {
  const { disk, push } = await start()
  await push('a')
  const journal = disk.read('/d/f.journal')
  const tail = tailOf(journal.subarray(4))
  await disk.open('/d/f.journal', 'append').writeSynced([tail], journal.length)
  const next = await start(disk)
  expect(next.lines.map(({ bytes }) => bytes)).toEqual(tail.length === 0 ? [] : [tail.length])
  expect(afterPowerCut(disk).stat('/d/f.journal').sizeBytes).toBe(journal.length)
  await Promise.all([next.push('b'), next.push('c')])
  await next.push('d')
  expect([disk.stat('/d/f.journal').sizeBytes - 4, disk.exists('/d/f')]).toEqual([4 * (journal.length - 4), false])
  expect((await start(afterPowerCut(disk))).jobs).toBe('abcd')
})

it('ignores the journal of a file that another program has replaced', async () => {
  const { disk, push } = await start()
  await push('a')
  disk.write('/d/f', writeGroups([pushed()], []))
  expect((await start(disk)).jobs).toBe('j')
})

it('writes the file only if it is missing or outdated, and loses nothing meanwhile', async () => {
  const { disk, persistence, push, openFiles } = await start()
  const rename = vi.spyOn(disk, 'rename')
  for (let i = 0; i < 2; i++) await persistence.save()
  await push('a')
  expect(rename).toHaveBeenCalledOnce()
  const crashed = await crashesDuring(disk, () => persistence.close())
  expect([rename.mock.calls.length, disk.stat('/d/f.journal').sizeBytes, openFiles()]).toEqual([2, 4, []])
  for (const one of [...crashed, afterPowerCut(disk)]) expect((await start(one)).jobs).toBe('a')
})

it('appends nothing to the old journal after a save that has failed halfway', async () => {
  const { disk, persistence, push } = await start()
  await push('a')
  vi.spyOn(disk, 'syncNames').mockRejectedValueOnce(new Error('broken'))
  await expect(persistence.save()).rejects.toThrow('broken')
  await push('b')
  expect((await start(disk)).jobs).toBe('ab')
})

it('keeps versions in a hive, until the group is changed outside of one', async () => {
  const { disk, persistence, push } = await start(undefined, true)
  const versions = initialVersions(pushed(), 3)
  persistence.versions.set(groupKey(pushed().labels), versions)
  await push('j')
  expect([...(await start(disk, true)).persistence.versions.values()]).toEqual([versions])
  await (await start(disk)).push('j')
  expect((await start(disk, true)).persistence.versions.size).toBe(0)
  const read = (stored) => readVersionedGroups(writeGroups([pushed()], stored))[0].versions
  expect([read([versions]), read([])]).toEqual([versions, initialVersions(pushed(), 0)])
})
