// Full chunks of the head, in memory and in files.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { openFilesMax } from '../../../../src/storage/tsdb/head/segments/segment-pool.ts'

it('a file goes with the second snapshot that does not name it', () => {
  const disk = simulatedDisk(seededRng(1))
  const store = new ChunkStore(
    disk,
    () => '/chunks',
    1 << 20,
    () => {},
    64,
  )
  const chunk = (fill: number): Uint8Array => new Uint8Array(40).fill(fill)
  const first = store.add(0, 1, chunk(1), 0, 10, 0)
  const second = store.add(0, 1, chunk(2), 20, 30, first)
  expect(finishSteps(store.save(0)).map(({ file }) => file)).toEqual([0, 1])
  store.snapshotTaken(0)
  store.release(first - 1)
  // the snapshot that was taken names it, and is kept beside the next one
  expect(finishSteps(store.save(0)).map(({ file }) => file)).toEqual([1])
  store.snapshotTaken(0)
  expect(disk.list('/chunks')).toEqual(['00000000', '00000001'])
  // one that takes the place of the newest leaves the one before as it is
  finishSteps(store.save(0))
  store.snapshotTaken(0, true)
  expect(disk.list('/chunks')).toEqual(['00000000', '00000001'])
  finishSteps(store.save(0))
  store.snapshotTaken(0)
  expect(disk.list('/chunks')).toEqual(['00000001'])
  expect(store.data(second - 1)).toEqual(chunk(2))
})

/** A store with room for two segments, filled with random chunks, on a disk that counts. */
function filled(segmentBytes, segments) {
  const rng = seededRng(2)
  const disk = simulatedDisk(rng.fork())
  const seen = { bytesRead: 0, openFiles: 0, syncs: 0, failsSync: false, problems: [] }
  const open = disk.open.bind(disk)
  const read = disk.read.bind(disk)
  const counted = (length) => ((seen.bytesRead += length), length)
  disk.read = (path) => (counted(disk.stat(path).sizeBytes), read(path))
  disk.open = (path, mode) => {
    const file = open(path, mode)
    seen.openFiles++
    return {
      path,
      read: (into, at) => counted(file.read(into, at)),
      write: (bytes, at) => file.write(bytes, at),
      close: () => (seen.openFiles--, file.close()),
      syncNow() {
        seen.syncs++
        if (seen.failsSync) throw new Error('input/output error')
        file.syncNow()
      },
    }
  }
  const newStore = () =>
    new ChunkStore(
      disk,
      () => '/chunks',
      2 * segmentBytes,
      (problem) => seen.problems.push(problem),
      segmentBytes,
    )
  const store = newStore()
  const chunks = []
  for (let total = 0; total < segmentBytes * segments; total += chunks.at(-1).length) {
    chunks.push(Buffer.alloc(2 + rng.below(rng.chance(0.01) ? 9000 : 600), String(rng.next())))
    store.add(0, 1, chunks.at(-1), 0, 1, 0)
  }
  const order = chunks
    .map((_, entry) => [rng.next(), entry])
    .sort((a, b) => a[0] - b[0])
    .map(([, entry]) => entry)
  const wrongIn = (from) =>
    order
      .map((entry) => [entry, from.data(entry)])
      .filter(([entry, data]) => !chunks[entry].equals(data))
      .map(([entry]) => entry)
  const restarted = () => {
    const next = newStore()
    const indexes = new Map(
      finishSteps(store.save(0)).map(({ index, file, used }) => [index, next.adopt(0, file, used)]),
    )
    for (const place of store.places.subarray(0, chunks.length))
      next.restore(indexes.get(place >>> 16), place & 0xffff, 0, 1, 0)
    next.sweep(0)
    return next
  }
  const flipBit = (path, at) =>
    disk.write(
      path,
      read(path).map((byte, i) => (i === at ? byte ^ 1 : byte)),
    )
  return { disk, store, chunks, seen, wrongIn, restarted, flipBit }
}

it('reads nothing while the chunks fit in memory', () => {
  const { store, seen, wrongIn } = filled(64 << 10, 1.5)
  expect(wrongIn(store)).toEqual([])
  expect(seen.bytesRead).toBe(0)
})

it('reads single chunks if there are ten times more, also after a restart, and syncs only for a snapshot', () => {
  const { store, chunks, seen, wrongIn, restarted } = filled(64 << 10, 20)
  expect(seen.syncs).toBe(0)
  expect(wrongIn(store)).toEqual([])
  expect(wrongIn(restarted())).toEqual([])
  expect(wrongIn(store)).toEqual([])
  expect(seen.bytesRead / (3 * chunks.length)).toBeLessThan(4500)
})

it('bounds its open files, and leaves neither these nor spilled files behind', () => {
  const { disk, store, chunks, seen, wrongIn } = filled(512, 10 * openFilesMax)
  expect(wrongIn(store)).toEqual([])
  expect(seen.openFiles).toBe(openFilesMax)
  for (const entry of chunks.keys()) store.release(entry)
  expect([seen.openFiles, disk.list('/chunks')]).toEqual([0, []])
})

it.each([0, 2, 255, 256, 4100])(
  'never returns a chunk in which byte %i of the file has changed since it was written',
  (at) => {
    const { disk, store, seen, wrongIn, flipBit } = filled(16 << 10, 4)
    flipBit('/chunks/00000000.tmp', at)
    expect(new Set(wrongIn(store).map((entry) => store.isLost(entry)))).toEqual(new Set([true]))
    expect(seen.problems).toHaveLength(1)
    expect(disk.list('/chunks')).toContain('damaged-00000000')
  },
)

it('finds damage without a read, and writes a file again if its segment is in memory', () => {
  const { disk, store, seen, flipBit } = filled(16 << 10, 4)
  finishSteps(store.save(0))
  const newest = `/chunks/${disk.list('/chunks').at(-1)}`
  const intact = disk.read(newest).slice()
  for (const path of ['/chunks/00000001', newest]) flipBit(path, 5)
  Array.from(store.verify(0))
  expect(seen.problems.map(({ path }) => path)).toEqual(['/chunks/00000001'])
  finishSteps(store.save(0))
  expect(disk.read(newest)).toEqual(intact)
})

it('writes a spilled segment again after a failed sync', () => {
  const { disk, store, seen, wrongIn, restarted } = filled(16 << 10, 4)
  seen.failsSync = true
  expect(() => finishSteps(store.save(0))).toThrow('input/output error')
  expect(disk.list('/chunks')).not.toContain('00000000.tmp')
  seen.failsSync = false
  expect(wrongIn(restarted())).toEqual([])
})

it('removes a segment that was open and without chunks at a restart', () => {
  const { disk, store, chunks, restarted } = filled(64 << 10, 0.5)
  for (const entry of chunks.splice(0).keys()) store.release(entry)
  const next = restarted()
  expect(finishSteps(next.save(0))).toEqual([])
  next.snapshotTaken(0)
  next.snapshotTaken(0)
  expect(disk.list('/chunks')).toEqual([])
})

it('reports a spilled segment at once if a failed sync has lost its bytes, and names it in no snapshot', () => {
  const { store, seen, flipBit } = filled(16 << 10, 4)
  flipBit('/chunks/00000000.tmp', 5)
  seen.failsSync = true
  expect(() => finishSteps(store.save(0))).toThrow()
  seen.failsSync = false
  expect(seen.problems).toHaveLength(1)
  expect(finishSteps(store.save(0)).map(({ file }) => file)).not.toContain(0)
})

it('reports a spilled file that was removed, instead of saving an empty one', () => {
  const { disk, store, seen } = filled(16 << 10, 4)
  disk.remove('/chunks/00000000.tmp')
  finishSteps(store.save(0))
  expect(seen.problems).toHaveLength(1)
  expect(disk.list('/chunks')).not.toContain('00000000')
})

it.each([1, 2, 3])(
  'keeps chunks that are added during and between snapshots, of which some are cancelled (seed %i)',
  (seed) => {
    const rng = seededRng(seed)
    const { store, chunks, seen, restarted } = filled(1024, 0)
    const isIntact = (from) => chunks.every((chunk, entry) => chunk.equals(from.data(entry)))
    let saving = store.save(0)
    for (let step = 0; step < 60; step++) {
      for (let left = rng.below(rng.chance(0.1) ? 20 : 3); left >= 0; left--) {
        chunks.push(Buffer.alloc(2 + rng.below(300), String(rng.next())))
        store.add(0, 1, chunks.at(-1), 0, 1, 0)
      }
      if (rng.chance(0.05)) saving.return()
      for (let left = rng.below(5); left > 0; left--) if (saving.next().done) saving = store.save(0)
      expect(isIntact(store)).toBe(true)
    }
    saving.return()
    expect([isIntact(restarted()), seen.problems]).toEqual([true, []])
  },
)
