import { describe, expect, it } from 'vitest'
import { shardDirectory } from '../../../../../src/storage/shards/shared/shard-files.ts'
import { afterCrashes, crashesDuring, watchOpenFiles } from '../../../../support/storage/disk-checks.ts'
import { applyNext, deletionOf, startParts, timesOf } from '../../../../support/storage/worker-parts.ts'

const directory = shardDirectory('/data', 0)
const range = (from, count) => Array.from({ length: count }, (_, i) => from + i)

/** A worker whose shard has applied one record, with the samples 1 to 40 of the series `a`. */
function started(given = {}) {
  const parts = startParts(undefined, given)
  const { shard, snapshots, disk, clock, sent } = parts
  applyNext(shard, { names: ['a'], samples: range(1, 40).map((timeMs) => [0, timeMs]) })
  const worker = {
    ...parts,
    endings: 0,
    append: (timeMs) => applyNext(shard, { samples: [[0, timeMs]] }),
    start: () => snapshots.start(shard, () => worker.endings++),
    finish: () => clock.advance(100),
    /** Starts a snapshot, and runs it until it has created its file. */
    async begin() {
      worker.start()
      while (!disk.list(directory).some((name) => name.endsWith('.tmp')) && (await clock.step()));
    },
    /** The offsets of the snapshot files; NaN for an unfinished one. */
    files: () =>
      disk
        .list(directory)
        .flatMap((name) => (name.startsWith('snapshot-') ? Number(name.slice('snapshot-'.length)) : [])),
    trims: () => sent.flatMap(({ kind, applied, trimBefore }) => (kind === 'snapshot' ? [[applied, trimBefore]] : [])),
  }
  return worker
}

/** What a start finds on a disk: the applied offset, the number of samples and the number of problems. */
function found(disk) {
  const { shard, logged } = startParts(disk)
  return [shard.applied, timesOf(shard).a?.length ?? 0, logged.length].join()
}

describe.each([
  ['at once', (worker) => worker.snapshots.now(worker.shard)],
  ['in the background', (worker) => (worker.start(), worker.finish())],
])('a snapshot that is written %s', (_, write) => {
  it.each([
    ['in memory', Infinity],
    ['spilled', 128],
  ])('survives a crash once it is reported, with chunks that were %s', async (_, residentBytes) => {
    const worker = started({ residentBytes })
    const openFiles = watchOpenFiles(worker.disk)
    let crashed = []
    worker.sent.push = () => (crashed = afterCrashes(worker.disk))
    await write(worker)
    expect(crashed.map(found)).toEqual(['1,40,0', '1,40,0'])
    expect(openFiles()).toEqual([])
  })

  it('leaves the previous snapshot or the new one, whenever the machine crashes', async () => {
    const worker = started()
    await write(worker)
    for (const timeMs of range(41, 5)) worker.append(timeMs)
    const crashed = await crashesDuring(worker.disk, () => write(worker))
    expect(new Set(crashed.map(found))).toEqual(new Set(['1,40,0', '6,45,0']))
  })

  it('keeps the log and leaves no file if its sync fails, and is not requested again', async () => {
    const worker = started()
    worker.schedule.applied(0, 1e6, 0)
    worker.disk.failing = (verb, path) => (verb === 'sync' && path.includes('/snapshot-') ? 'I/O error' : null)
    await write(worker)
    await worker.clock.advance(10_000)
    expect([worker.files(), worker.trims(), worker.requested]).toEqual([[], [], []])
    expect([worker.snapshots.written, worker.snapshots.failed, worker.logged.length]).toEqual([0, 1, 1])
  })
})

it('a snapshot in the background goes before a compaction, syncs its file once, and frees its buffer', async () => {
  const { disk, jobs, start, finish, trims } = started()
  jobs.start(
    'compaction',
    range(0, 1000)
      .map(() => undefined)
      .values(),
    { urgent: false },
  )
  const open = disk.open.bind(disk)
  const calls = []
  const buffers = new Set()
  disk.onOperation = (operation, path) => path.includes('/snapshot-') && calls.push(operation)
  disk.open = (path, mode) => {
    const file = open(path, mode)
    return path.includes('/snapshot-')
      ? { ...file, write: (bytes, at) => (buffers.add(bytes.buffer), file.write(bytes, at)) }
      : file
  }
  start()
  await finish()
  // One write has the content, and one the checksum
  expect([trims().length, calls]).toEqual([1, ['create', 'write', 'write', 'sync', 'rename']])
  expect(Array.from(buffers, ({ detached }) => detached)).toEqual([true])
})

it('trims the log only up to the older of two snapshots, also after a restart', () => {
  const worker = started()
  for (const timeMs of [41, 42, 43]) {
    // The second snapshot replaces the first, so it must not count as the older one
    expect([worker.snapshots.now(worker.shard), worker.snapshots.now(worker.shard)]).toEqual([true, true])
    worker.append(timeMs)
  }
  expect(worker.trims()).toEqual([[1, 1], [2, 2], [3, 3]]) // prettier-ignore
  expect(worker.files()).toEqual([2, 3])
  const { shard, snapshots, sent } = startParts(worker.disk)
  snapshots.now(shard)
  applyNext(shard, {})
  snapshots.now(shard)
  expect(sent.slice(1)).toEqual([{ kind: 'snapshot', shard: 0, applied: 4, trimBefore: 4 }])
})

it('removes the files of deleted chunks once neither snapshot needs them', () => {
  const { shard, snapshots, disk, append } = started()
  const hasFirstSegment = () => (snapshots.now(shard), disk.exists(`${directory}/chunks/00000000`))
  snapshots.now(shard)
  applyNext(shard, { deletions: [deletionOf('a', 0, 40)] })
  expect([hasFirstSegment(), hasFirstSegment()]).toEqual([true, true])
  append(41)
  expect(hasFirstSegment()).toBe(false)
})

it('keeps the decisions on the records that a restart does not apply again', () => {
  const { shard, snapshots, disk, append } = started()
  append(5)
  snapshots.now(shard)
  for (const crashed of afterCrashes(disk))
    expect(startParts(crashed).shard.decisions.read(1, 2)).toEqual({ until: 2, records: [[2, [6]]] })
})

it.each([
  [0, []],
  [1e6, [0]],
])('leaves to the schedule only the %i samples that came while it was written', async (samples, requested) => {
  const worker = started()
  worker.schedule.applied(0, 1e6, 0)
  await worker.begin()
  worker.schedule.applied(0, samples, 0)
  await worker.clock.advance(400)
  expect(worker.requested).toEqual(requested)
  await worker.clock.advance(10_000)
  expect([...new Set(worker.requested)]).toEqual(requested)
})

describe('no snapshot is written', () => {
  const failManifest = ({ disk }) => (disk.failing = (_, path) => (path.includes('manifest') ? 'I/O error' : null))
  it.each([
    ['while stale series are being cut', ({ shard }) => (shard.retiring = new Set())],
    ['while a deletion waits for a cut', ({ deletions }) => deletions.apply(0, 1, [deletionOf('a', 0, 1)], 0)],
    [
      'while the manifest cannot be saved',
      (worker) => (failManifest(worker), worker.manifests.change(0, { expiredMs: 1 })),
    ],
  ])('%s', async (_, prevent) => {
    const worker = started({ deletionDependencies: { hasCutsAhead: () => true } })
    await worker.begin()
    prevent(worker)
    worker.shard.dropUnused()
    await worker.finish()
    expect([worker.snapshots.now(worker.shard), worker.snapshots.save(worker.shard)]).toEqual([false, false])
    expect([worker.files(), worker.trims(), worker.endings, worker.snapshots.failed]).toEqual([[], [], 1, 0])
  })
})

describe('a snapshot in progress', () => {
  it.each([
    ['ignores later samples', (worker) => worker.append(41), '1,40,0'],
    [
      'begins again after a deletion',
      ({ shard }) => applyNext(shard, { deletions: [deletionOf('a', 1, 30)] }),
      '2,10,0',
    ],
    ['begins again after series were removed', (worker) => (worker.append(41), worker.shard.dropUnused()), '2,41,0'],
  ])('%s', async (_, meanwhile, expected) => {
    const worker = started()
    await worker.begin()
    meanwhile(worker)
    await worker.finish()
    expect([found(worker.disk), worker.files().length, worker.endings]).toEqual([expected, 1, 1])
  })

  it.each([
    ['giveUp', []],
    ['now', [2]],
  ])('is cancelled by %s, and does not report its end', async (method, files) => {
    const worker = started()
    await worker.begin()
    worker.append(41)
    worker.snapshots[method](worker.shard)
    await worker.finish()
    expect([worker.files(), worker.endings, worker.snapshots.failed]).toEqual([files, 0, 0])
  })
})

it('a snapshot may be cancelled in any of its pauses', () => {
  for (let pauses = 1, isDone = false; !isDone; pauses++) {
    const { shard, snapshots, jobs, disk, append, start, files, logged } = started()
    const openFiles = watchOpenFiles(disk)
    snapshots.now(shard)
    for (const timeMs of [5, 41, 42, 43, 44]) append(timeMs)
    jobs.start = (_, steps) => {
      for (let i = 0; i < pauses; i++) isDone = steps.next().done
      append(6)
      steps.return()
    }
    start()
    for (const crashed of afterCrashes(disk)) expect(['1,40,0', '6,44,0']).toContain(found(crashed))
    snapshots.now(shard)
    expect([files().length, openFiles(), logged]).toEqual([2, [], []])
    for (const crashed of afterCrashes(disk)) {
      const { decisions } = startParts(crashed).shard
      expect(found(crashed)).toBe('7,44,0')
      for (const offset of [2, 7]) expect(decisions.read(offset, 7).records[0]).toEqual([offset, [6]])
    }
  }
})

describe('saving a shard', () => {
  it('writes a snapshot only if the state is new', () => {
    const { shard, snapshots, append } = started()
    const save = () => [snapshots.save(shard), snapshots.written]
    expect([save(), save(), (append(41), save())]).toEqual([[true, 1], [true, 1], [true, 2]]) // prettier-ignore
  })

  it('writes it again after chunks were lost', () => {
    const worker = started()
    worker.snapshots.now(worker.shard)
    worker.disk.remove(`${directory}/chunks/00000000`)
    const { shard, snapshots } = startParts(worker.disk)
    expect(timesOf(shard).a.length).toBeLessThan(40)
    expect([snapshots.save(shard), snapshots.written]).toEqual([true, 1])
  })

  it('needs no snapshot of a shard without records', () => {
    const { shard, snapshots, disk } = startParts()
    disk.setFree(0)
    expect([snapshots.save(shard), snapshots.failed]).toEqual([true, 1])
  })

  it('does not rely on the snapshot of an earlier replica', () => {
    const { shard, snapshots } = started()
    snapshots.save(shard)
    snapshots.opened(0, 0)
    expect([snapshots.save(shard), snapshots.written]).toEqual([true, 2])
  })
})

it.each([
  { name: 'before them', last: 1, files: [1], trim: [1, 2] },
  { name: 'at the older one', last: 2, files: [1, 2], trim: [2, 3] },
])('replaces the snapshots that are ahead of a log which now ends $name', async ({ last, files, trim }) => {
  const worker = started()
  for (const timeMs of [41, 42]) {
    worker.snapshots.now(worker.shard)
    worker.append(timeMs)
  }
  await worker.begin()
  worker.shard.regress(last)
  worker.snapshots.regressed(worker.shard, last)
  await worker.finish()
  expect([worker.files(), worker.trims().slice(2)]).toEqual([files, [trim]])
  expect(afterCrashes(worker.disk).map(found)).toEqual([`${last},42,0`, `${last},42,0`])
})
