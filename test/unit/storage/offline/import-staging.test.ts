// The parts of an import that work on the disk: the external sort, and its recovery from crashes.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { readExportLines } from '../../../../protocols/remote/export-lines.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { uncovered, type HalfOpenRange } from '../../../../src/core/base/time/ranges.ts'
import { compareLabels } from '../../../../src/core/model/labels.ts'
import { compileMatcher } from '../../../../src/core/model/matching.ts'
import { formatFloatF } from '../../../../src/core/model/number-text.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { Room } from '../../../../src/core/ports/disk-reserve.ts'
import { makeDurableDirectory, type Disk } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { writeState } from '../../../../src/core/ports/state-file.ts'
import { dividingPattern } from '../../../../src/storage/offline/import/divide-selector.ts'
import { writeBlocks } from '../../../../src/storage/offline/import/run-blocks.ts'
import { keyOf, labelsOf, RunBuffer } from '../../../../src/storage/offline/import/runs.ts'
import { Staging } from '../../../../src/storage/offline/import/staging.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { samplesInBlocks, storedSamples } from '../../../support/tsdb/stored-samples.ts'

const directory = '/data/import'
const names = ['c', 'a', 'b']
let ulids = 0

function dependenciesOf(disk: Disk) {
  makeDurableDirectory(disk, directory)
  const room = new Room(disk, directory, 'addition')
  const nothing = () => {}
  const newUlid = () => ulidFrom(0, String(ulids++))
  const callbacks = { onWritten: nothing, prepareBlock: nothing, onBlocks: nothing, onResetsRemoved: nothing }
  return { disk, directory, room, newUlid, ...callbacks, readNeighbours: async () => [] }
}

/** Each series has a sample in each millisecond. The buffer is so small that a window has two runs. */
function runsOf(disk: Disk, { startMs, endMs }: HalfOpenRange, valueAt = (ms: number) => ms): string[] {
  const buffer = new RunBuffer(dependenciesOf(disk), 200)
  const columns = new SampleColumns()
  for (let ms = startMs; ms < endMs; ms++) columns.push(ms, valueAt(ms))
  for (const name of names) buffer.add(['__name__', name], encodeChunks(columns))
  return buffer.finish()
}

/** Reads windows of two milliseconds. With `roundedAt`, their values are rounded ones. */
async function importUntil(
  disk: Disk,
  untilMs: number,
  blockMs: number,
  roundedAt?: (ms: number) => number,
): Promise<void> {
  const staging = new Staging({ dataDirectory: '/data', blockMs, nowMs: 0, purpose: 'import' }, dependenciesOf(disk))
  const readNewest = async ({ endMs }: HalfOpenRange) => {
    const range = { startMs: endMs - 2, endMs }
    const counts = { series: names.length, samples: 2 * names.length }
    return { range, runs: runsOf(disk, range, roundedAt), ...counts, tookMs: 1, isRounded: roundedAt !== undefined }
  }
  for (const range of uncovered({ startMs: 0, endMs: untilMs }, staging.state.imported))
    await staging.import(range, { readNewest }, () => {})
  await staging.finish()
}

async function expectEachSampleOnce(disk: Disk, untilMs: number, path = '/data'): Promise<void> {
  const samples = Array.from({ length: untilMs }, (_, ms) => `${ms}=${ms}`)
  expect(await storedSamples(disk, path)).toEqual(Object.fromEntries(names.map((n) => [`{__name__="${n}"}`, samples])))
  expect(samplesInBlocks(disk, path)).toBe(untilMs * names.length)
}

it('imports each sample once, at whichever operation the machine crashes', async () => {
  const undisturbed = simulatedDisk(seededRng(0))
  await importUntil(undisturbed, 8, 4)
  for (let at = 0; at < undisturbed.operations; at++) {
    const disk = simulatedDisk(seededRng(at))
    disk.stopAt(at)
    await importUntil(disk, 8, 4).catch(() => {})
    disk.crash()
    await importUntil(disk, 8, 4)
    await expectEachSampleOnce(disk, 8)
    expect(disk.list(directory)).toEqual(['state.json'])
  }
})

it('carries a corrected value into all older blocks, at whichever operation the machine crashes', async () => {
  const [higher, lower] = [1234567.8900000001, 1234567.89]
  const importAll = (disk: Disk) => importUntil(disk, 6, 2, (ms) => (ms < 5 ? higher : lower))
  const samples = Array.from({ length: 6 }, (_, ms) => `${ms}=${lower}`)
  const undisturbed = simulatedDisk(seededRng(0))
  await importAll(undisturbed)
  for (let at = 0; at < undisturbed.operations; at++) {
    const disk = simulatedDisk(seededRng(at))
    disk.stopAt(at)
    await importAll(disk).catch(() => {})
    disk.crash()
    await importAll(disk)
    expect(Object.values(await storedSamples(disk, '/data'))).toEqual(names.map(() => samples))
    expect(disk.list(directory)).toEqual(['state.json'])
  }
})

it('resumes the state of release 0.10', async () => {
  const disk = simulatedDisk(seededRng(0))
  const staged = [{ startMs: 2, endMs: 4 }]
  const state = { startedMs: 0, imported: staged, staged, runs: runsOf(disk, staged[0]), stagedSamples: 6, blocks: [] }
  writeState(disk, `${directory}/state.json`, { shape: (value) => value }, state)
  await importUntil(disk, 4, 2)
  await expectEachSampleOnce(disk, 4)
})

it('merges the runs of many windows into one block', async () => {
  const disk = simulatedDisk(seededRng(0))
  let filesMax = 0
  disk.onOperation = (operation) => {
    if (operation === 'rename') filesMax = Math.max(filesMax, disk.list(directory).length)
  }
  await importUntil(disk, 400, 400)
  expect(filesMax).toBeLessThan(140)
  expect(disk.list('/data')).toHaveLength(2)
  await expectEachSampleOnce(disk, 400)
})

it('begins another block after too many series', async () => {
  const disk = simulatedDisk(seededRng(0))
  const blocks = writeBlocks(runsOf(disk, { startMs: 0, endMs: 5 }), dependenciesOf(disk), { seriesMax: 2 })
  expect(blocks.map(({ stats }) => stats.numSeries)).toEqual([2, 1])
  await expectEachSampleOnce(disk, 5, directory)
})

it('makes no block of a damaged run', () => {
  const disk = simulatedDisk(seededRng(0))
  const runs = runsOf(disk, { startMs: 0, endMs: 5 })
  const path = `${directory}/${runs[0]}`
  disk.write(path, disk.read(path).with(-6, 0x55))
  expect(() => writeBlocks(runs, dependenciesOf(disk))).toThrow('the checksum does not match')
  expect(disk.list(directory)).toEqual(runs.toSorted())
})

const oddText = fc.string({
  unit: fc.constantFrom('\0', '\x01', '\x02', '\n', '.', 'a', 'ÿ', '\uffff', '😀'),
  minLength: 1,
  maxLength: 3,
})

it('sorts keys like their labels', async () => {
  const labels = fc.array(oddText, { minLength: 1, maxLength: 3 })
  const property = fc.property(labels, labels, (a, b) => {
    expect(labelsOf(keyOf(a))).toEqual(a)
    expect(keyOf(a) < keyOf(b)).toBe(compareLabels(a, b) < 0)
  })
  await fc.assert(property, { numRuns: 2000 })
})

it('divides values by a short pattern', async () => {
  expect(dividingPattern(['a.b_x', 'a.b_c', 'a.b_m1', 'a.b_m2', 'a.b_'])).toBe('(?s)a\\x{2e}b_[m-x].*')
  const property = fc.property(fc.uniqueArray(oddText, { minLength: 2 }), (values) => {
    const matcher = compileMatcher({ name: 'a', kind: '=~', value: dividingPattern(values) })
    expect(new Set(values.map((value) => matcher.matches(value)))).toEqual(new Set([true, false]))
  })
  await fc.assert(property)
})

it('reads the numbers of an export exactly', async () => {
  const decimal = fc
    .tuple(fc.maxSafeInteger(), fc.nat(25))
    .map(([digits, decimals]) => Number(`${digits}e-${decimals}`))
  const finite = fc.double({ noNaN: true, noDefaultInfinity: true })
  const property = fc.property(fc.array(fc.oneof(decimal, finite), { minLength: 1 }), (values) => {
    const line = `{"metric":{"a":"b"},"values":[${values.map(formatFloatF).join()}],"timestamps":[${[...values.keys()].join()}]}\n`
    const columns = new SampleColumns(1)
    expect(readExportLines(Buffer.from(`${line}{"met`), columns, () => {})).toBe(line.length)
    expect([...columns.values.subarray(0, columns.length)]).toEqual(values)
  })
  await fc.assert(property, { numRuns: 1000 })
})

it.each([
  '{"metric":{"a":"b"},"values":[1,2],"timestamps":[1]}',
  '{"metric":{"a":"b"},"values":[1],"timestamps":[1,2]}',
  '{"metric":{"a":"b"},"values":[x],"timestamps":[1]}',
  '{"metric":{"a":"b"},"values":[1,,2],"timestamps":[1,2,3]}',
  '{"metric":{"a":1},"values":[1],"timestamps":[1]}',
  '{"metric":null,"values":[1],"timestamps":[1]}',
  '{"metric":{"a":"b"},"values":[1',
])('refuses the line %s', (line) => {
  expect(() => readExportLines(Buffer.from(`${line}\n`), new SampleColumns(), () => {})).toThrow('not a series')
})
