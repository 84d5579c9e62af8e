// Extracting a time range from one replica, and installing it in another.
import { expect, it, vi } from 'vitest'
import { PromhiveError } from '../../../../../src/core/base/errors.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../../src/core/base/steps.ts'
import { equals } from '../../../../../src/core/model/matcher.ts'
import { makeDurableDirectory } from '../../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { importKey } from '../../../../../src/storage/shards/worker/block-owners.ts'
import {
  countSamples,
  extractFromForeign,
  extractFromReplica,
  hintsOfAdded,
  install,
  withBlocks,
} from '../../../../../src/storage/shards/worker/repair/repair-blocks.ts'
import { blockHints, newCompaction, readMeta, repairHint } from '../../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../../src/storage/tsdb/block/ulid.ts'
import { afterPowerCut, watchOpenFiles } from '../../../../support/storage/disk-checks.ts'
import { writeBlock } from '../../../../support/tsdb/blocks.ts'

const always = { startMs: 0, endMs: 999 }
const requestFor = (span) => ({ shard: 0, modulus: 1, span, directory: '/out' })
const loss = { id: 'lost', shard: 0, startMs: 0, endMs: 50, ledgerLength: 0, deletions: [] }

/** A worker with one shard, whose head has a sample at 300. */
function start() {
  const disk = simulatedDisk(seededRng(1))
  for (const path of ['/data', '/out']) makeDurableDirectory(disk, path)
  const open = []
  const manifest = { losses: [loss, { id: 'other' }], ledger: [], blocks: [] }
  const shard = { id: 0, modulus: 1, minTime: 300, head: { outOfOrder: { oldestTime: () => Infinity } } }
  const write = (directory, times, { series = 1, ...meta } = {}) => {
    const rows = Array.from({ length: series }, (_, i) => ({
      labels: { i: String(i) },
      samples: times.map((timeMs) => [timeMs, 1]),
    }))
    return writeBlock(disk, directory, rows, {
      ulid: ulidFrom(1, String(times)),
      shard: { shard: 0, generation: 1 },
      ...meta,
    }).ulid
  }
  const addWritten = (ulid) => open.push(BlockReader.open(disk, new PageCache(1 << 20), `/data/${ulid}`))
  const state = {
    ports: { disk },
    setup: { dataDirectory: '/data', shardsTotal: 1, hive: 'h' },
    shards: new Map([[0, shard]]),
    blocks: {
      of: () => open,
      foreign: () => open,
      isOpen: (block) => open.includes(block),
      addWritten,
      arrivals: { addToOverlapping: () => false },
    },
    cuts: { writeHeads: vi.fn(async (directory) => [write(directory, [300])]) },
    scrub: { run: (steps) => Promise.resolve(steps).then(finishSteps) },
    manifests: {
      losses: [],
      of: () => manifest,
      change: (_, change) => Object.assign(manifest, change),
      save: vi.fn(),
    },
    damage: { found: 0, note: () => false, end: vi.fn() },
    compaction: { options: {}, start: vi.fn() },
  }
  return {
    disk,
    state,
    shard,
    open,
    manifest,
    add: (times, meta = {}) => addWritten(write('/data', times, meta)),
    download: () => `/out/${write('/out', [10, 20])}`,
    install: (path, rest = null) => finishSteps(install(state, shard, { id: 'lost', path, rest })),
    count: (span = always) => finishSteps(countSamples(state, shard, span)),
    extracted: () => disk.list('/out').map((name) => readMeta(disk, `/out/${name}`)),
  }
}

it.each([
  { name: 'only own blocks before the head begins', startMs: 0, endMs: 299, ofBlocks: 3, ofHead: 0 },
  { name: 'the head too from its first sample', startMs: 0, endMs: 300, ofBlocks: 3, ofHead: 1 },
  { name: 'both ends of the range', startMs: 150, endMs: 200, ofBlocks: 2, ofHead: 0 },
  { name: 'nothing outside the range', startMs: 101, endMs: 199, ofBlocks: 1, ofHead: 0 },
])('extracts $name', async ({ startMs, endMs, ofBlocks, ofHead }) => {
  const { disk, state, shard, add, count, extracted } = start()
  add([100, 150])
  add([150, 200])
  add([160], { shard: null })
  const openFiles = watchOpenFiles(disk)
  await extractFromReplica(state, shard, requestFor({ startMs, endMs }))
  expect(extracted()).toMatchObject([
    { minTime: Math.max(startMs, 100), maxTime: endMs + 1, stats: { numSamples: ofBlocks + ofHead } },
  ])
  expect([count({ startMs, endMs }), state.cuts.writeHeads.mock.calls.length]).toEqual([ofBlocks, ofHead])
  expect(openFiles().filter((path) => path.startsWith('/out'))).toEqual([])
})

it("returns the shard's losses in the range, from before and after the extraction", async () => {
  const { state, shard } = start()
  state.manifests.losses = [loss, { ...loss, shard: 1 }, { ...loss, startMs: 1000, endMs: 2000 }]
  const lacking = extractFromReplica(state, shard, requestFor(always))
  state.manifests.losses = [{ ...loss, id: 'new' }]
  expect(await lacking).toEqual([loss, { ...loss, id: 'new' }])
})

it.each([
  [[], 1],
  [[blockHints.outOfOrder], 2],
])('a part of a foreign block with the hints %j keeps its name only if its samples are late', (hints, modulus) => {
  const { state, open, add, extracted } = start()
  add([100], { shard: null, series: 16, compaction: newCompaction(ulidFrom(1, '100'), hints) })
  const extract = (key) => finishSteps(extractFromForeign(state, key, { ...requestFor(always), modulus }))
  expect(extract(importKey(open[0].meta))).toEqual([])
  expect(extracted().map(({ ulid, shard }) => [ulid === open[0].meta.ulid, shard.generation])).toEqual([
    [hints.length > 0, modulus],
  ])
  expect(extract('unknown')).toEqual([always])
})

it.each([
  { name: 'links a whole block', samples: 2, links: true },
  { name: 'rewrites a later part', span: { startMs: 101, endMs: 200 }, samples: 1 },
  { name: 'rewrites an earlier part', span: { startMs: 100, endMs: 199 }, samples: 1 },
  { name: 'rewrites a block that gets a deletion meanwhile', deletes: true, samples: 1 },
  { name: 'rewrites a block that it may not link', refuses: true, samples: 2 },
])('the import into a single shard $name', ({ span = always, deletes, refuses, samples, links = false }) => {
  const { disk, state, open, add, extracted } = start()
  add([100, 200], { shard: null })
  const link = vi.spyOn(disk, 'link')
  if (refuses)
    link.mockImplementation(() => {
      throw new PromhiveError('UNAVAILABLE', 'operation not permitted')
    })

  const steps = extractFromForeign(state, importKey(open[0].meta), requestFor(span))
  steps.next()
  if (deletes) open[0].delete([{ name: 'i', kind: '=', value: '0' }], 100, 100)
  finishSteps(steps)
  expect(extracted()).toMatchObject([{ shard: { shard: 0, generation: 1 }, stats: { numSamples: samples } }])
  expect(link.mock.results.some(({ type }) => type === 'return')).toBe(links)
})

it('pauses every 64 series, and leaves nothing behind if it is cancelled', () => {
  const { disk, state, shard, open, add } = start()
  add([100, 2000], { series: 130 })
  expect([...countSamples(state, shard, always)]).toHaveLength(2)
  const steps = extractFromForeign(state, importKey(open[0].meta), requestFor(always))
  steps.next()
  expect(disk.list('/out')).toHaveLength(1)
  steps.return([])
  expect(disk.list('/out')).toEqual([])
})

it('starts over when a block is closed', () => {
  const { state, shard, open, add } = start()
  add([100], { series: 130 })
  add([200])
  const steps = countSamples(state, shard, always)
  steps.next()
  open.shift()
  expect(finishSteps(steps)).toBe(1)
})

it.each([
  { name: 'starts over after new damage', isDamage: true, found: 1, retries: true },
  { name: 'fails after known damage', isDamage: true, found: 0, retries: false },
  { name: 'fails after other errors', isDamage: false, found: 1, retries: false },
])('$name', ({ isDamage, found, retries }) => {
  const { state } = start()
  state.damage.note = () => ((state.damage.found += found), isDamage)
  let attempts = 0
  function* read() {
    yield
    if (++attempts === 1) throw new Error('unreadable')
    return attempts
  }
  const run = () => finishSteps(withBlocks(state, () => [], read))
  if (retries) expect(run()).toBe(2)
  else expect(run).toThrow('unreadable')
})

it('installs a block durably, without the samples that were deleted since, and ends the loss', () => {
  const rig = start()
  rig.manifest.ledger.push({ matchers: [equals('i', '0')], startMs: 20, endMs: 20 })
  const openFiles = watchOpenFiles(rig.disk)
  rig.install(rig.download())
  const meta = readMeta(afterPowerCut(rig.disk), `/data/${rig.open[0].meta.ulid}`)
  expect(meta).toMatchObject({ shard: { hive: 'h' }, compaction: { hints: [blockHints.outOfOrder, repairHint] } })
  expect([rig.count(), openFiles().filter((path) => path.startsWith('/out'))]).toEqual([1, []])
  const { damage, manifests, compaction } = rig.state
  expect([damage.end, manifests.save, compaction.start].map(({ mock }) => mock.calls)).toEqual([[[loss]], [[0]], [[]]])
})

it('narrows a loss that is repaired in part', () => {
  const rig = start()
  rig.install(null, { startMs: 30, endMs: 40 })
  expect(rig.manifest.losses).toEqual([{ ...loss, startMs: 30, endMs: 40 }, { id: 'other' }])
})

it.each([
  ['loss', (rig) => rig.manifest.losses.shift()],
  ['shard', (rig) => rig.state.shards.clear()],
])('installs nothing once the %s is gone', (_, remove) => {
  const rig = start()
  remove(rig)
  rig.install(rig.download())
  expect([rig.disk.list('/data'), rig.state.manifests.save.mock.calls]).toEqual([[], []])
})

it('refuses a damaged download', () => {
  const rig = start()
  const path = rig.download()
  rig.disk.damage(`${path}/chunks/000001`, 11, Uint8Array.of(0xff))
  expect(() => rig.install(path)).toThrow('checksum')
})

it.each([
  ['nothing', () => {}, true],
  ['a directory', (rig, ulid) => rig.disk.makeDirectory(`/data/${ulid}`), false],
  ['the manifest', (rig, ulid) => rig.manifest.blocks.push({ source: ulid }), false],
  ['a compacted block', (rig, ulid) => rig.add([1], { compaction: newCompaction(ulid) }), false],
])('replicas choose the same name, unless it is taken: by %s', (_, take, isSame) => {
  const first = start()
  const second = start()
  first.install(first.download())
  take(second, first.open[0].meta.ulid)
  second.install(second.download())
  expect(second.open.at(-1).meta.ulid === first.open[0].meta.ulid).toBe(isSame)
})

it.each([false, true])('an import is marked as a repair if overlapping blocks are merged: %s', (mergeOverlapping) => {
  expect(hintsOfAdded({ compaction: { options: { mergeOverlapping } } }, { isImport: true }).includes(repairHint)).toBe(
    mergeOverlapping,
  )
})
