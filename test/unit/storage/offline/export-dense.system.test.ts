// `tsdb export` and `restore-backup` on a mix of dense and plain blocks. test/peers/dense-exits.test.ts has peers.
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { restoreBackup } from '../../../../src/cli/tool/restore-backup.ts'
import { toolPorts } from '../../../../src/cli/tool/tool-io.ts'
import { readableMetas } from '../../../../src/storage/offline/export/block-sources.ts'
import { openOneBlock, readSelector, ToolDatabase } from '../../../../src/storage/offline/database.ts'
import { exportForPrometheus, prepareExport } from '../../../../src/cli/tool/tsdb/export.ts'
import { hasDenseBlocks } from '../../../../src/storage/data-directory/dense-mark.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { decompressors } from '../../../../src/server/storage/decompressors.ts'
import { blockNames, deleteBlock } from '../../../../src/storage/tsdb/block/directory.ts'
import { blockKey } from '../../../../src/storage/tsdb/block/key.ts'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { writeTombstones } from '../../../../src/storage/tsdb/block/tombstones.ts'
import { plainBytes } from '../../../../src/storage/tsdb/compact/plain-size.ts'
import { writeWholeBlock } from '../../../../src/storage/tsdb/compact/whole-blocks.ts'
import { temporaryDirectory } from '../../../support/processes.ts'
import { writeBlock, type Sample } from '../../../support/tsdb/blocks.ts'
import { makeDense, variedRows } from '../../../support/tsdb/dense-directory.ts'

const { disk } = toolPorts
const io = { print() {}, printError() {} }
const rows = variedRows(0, 960)
const later = variedRows(960 * 15_000, 10)
const written = rows.map(({ samples }, i) => [...samples, ...later[i]!.samples])

function mixedSnapshot(denseRows = rows) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  onTestFinished(() => void vi.restoreAllMocks())
  const source = `${path}/source`
  const original = writeBlock(disk, source, denseRows, {
    minTime: 0,
    maxTime: 960 * 15_000,
    shard: { shard: 0, generation: 1 },
  })
  writeBlock(disk, source, later)
  return { path, source, original, dense: makeDense(disk, source, original.ulid) }
}

function damageFirstChunk(block: string): string {
  const file = `${block}/chunks/000001`
  const bytes = readFileSync(file)
  bytes[14]! ^= 1
  writeFileSync(file, bytes)
  return file
}

async function samplesIn(directory: string): Promise<Sample[][]> {
  const database = await ToolDatabase.open(disk, directory, decompressors)
  const columns = new SampleColumns()
  const all = Array.from(database.select([readSelector('m')], -Infinity, Infinity), (series) => {
    series.read(columns)
    return Array.from({ length: columns.length }, (_, i): Sample => [columns.times[i]!, columns.values[i]!])
  })
  database.close()
  return all
}

describe.each(['source', 'other'])('an export to the directory "%s"', (name) => {
  it('has every sample once, also if it is repeated after a failure at any rename', async () => {
    const { rename } = disk
    for (let failing = 1, renames = Infinity; failing <= renames; failing++) {
      const { path, source } = mixedSnapshot()
      const target = `${path}/${name}`
      const spy = vi.spyOn(disk, 'rename').mockImplementation((from, to) => {
        if (spy.mock.calls.length >= failing) throw new Error('interrupted')
        rename(from, to)
      })
      await exportForPrometheus(source, target, io).then(
        () => (renames = failing),
        (thrown) => expect(String(thrown)).toContain('interrupted'),
      )
      spy.mockRestore()
      expect(await samplesIn(source)).toEqual(written)

      await exportForPrometheus(source, target, io)
      expect(await samplesIn(target)).toEqual(written)
      expect(blockNames(disk, target)).toHaveLength(2)
      expect(hasDenseBlocks(disk, target)).toBe(false)
      expect(disk.list(target).join()).not.toContain('promhive')
    }
  })

  it('checks the space before it writes, and needs none for prepared blocks', async () => {
    const { path, source, dense } = mixedSnapshot()
    const target = `${path}/${name}`
    const before = blockNames(disk, target)
    const space = vi.spyOn(disk, 'space').mockReturnValue({ freeBytes: 110_000, totalBytes: 1e6 })
    await expect(exportForPrometheus(source, target, io)).rejects.toMatchObject({ code: 'STORAGE_FULL' })
    expect(() => prepareExport(source, target, io)).toThrow('needs about 1 MB')

    space.mockReturnValue({ freeBytes: 130_000, totalBytes: 1e6 })
    prepareExport(source, target, io)
    expect(blockNames(disk, target)).toEqual(before)
    const [prepared] = blockNames(disk, `${target}/promhive-export`)
    const { ino } = statSync(`${target}/promhive-export/${prepared}/index`)

    space.mockReturnValue({ freeBytes: 10_000, totalBytes: 1e6 })
    await exportForPrometheus(source, target, io)
    expect(statSync(`${target}/${prepared}/index`).ino).toBe(ino)
    expect(disk.exists(`${source}/${dense.ulid}`)).toBe(target !== source)
  })

  it('leaves out samples that were deleted after the preparation', async () => {
    const { path, source, dense } = mixedSnapshot()
    prepareExport(source, `${path}/${name}`, io)
    const block = openOneBlock(disk, source, dense.ulid)
    block.hide(readSelector('m'), 0, 100_000)
    writeTombstones(disk, block.path, block.tombstones)
    block.close()

    await exportForPrometheus(source, `${path}/${name}`, io)
    expect(await samplesIn(`${path}/${name}`)).toEqual(written.map((samples) => samples.slice(7)))
  })

  it('reports a damaged chunk, keeps its block, and exports the rest', async () => {
    const { path, source, dense } = mixedSnapshot()
    const file = damageFirstChunk(`${source}/${dense.ulid}`)

    const printError = vi.fn()
    await exportForPrometheus(source, `${path}/${name}`, { ...io, printError })
    expect(printError).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(file))
    expect(await samplesIn(`${path}/${name}`)).toEqual([later[0]!.samples, ...written.slice(1)])
    expect(disk.list(source).join()).toContain(dense.ulid)
  })
})

it('keeps the shard, sources and key of a block that it replaces, for a Promhive that returns', async () => {
  const { source, original } = mixedSnapshot()
  await exportForPrometheus(source, source, io)
  const meta = readableMetas(disk, source).find(({ shard }) => shard !== null)!
  expect(meta).toMatchObject({ shard: original.shard, compaction: { sources: [original.ulid] } })
  expect(blockKey(meta)).toBe(blockKey(original))
})

it('keeps an original that was restored beside its damaged dense block', async () => {
  const { source, original, dense } = mixedSnapshot()
  damageFirstChunk(`${source}/${dense.ulid}`)
  writeBlock(disk, source, rows, original)
  await exportForPrometheus(source, source, io)
  expect(await samplesIn(source)).toEqual(written)
})

it('does not claim success while a dense block that it cannot open locks Prometheus out', async () => {
  const { source, dense } = mixedSnapshot()
  writeFileSync(`${source}/${dense.ulid}/index`, '')
  await expect(exportForPrometheus(source, source, io)).rejects.toThrow(`away: ${dense.ulid}`)
})

it.each([0, 1])('completes an export that lacks part %d of a split block', async (lacking) => {
  const { path, original } = mixedSnapshot()
  const [source, target] = [`${path}/parts`, `${path}/target`]
  const compaction = newCompaction(original.ulid)
  for (const part of [rows.slice(0, 2), rows.slice(2)])
    makeDense(disk, source, writeBlock(disk, source, part, { compaction }).ulid)
  await exportForPrometheus(source, target, io)
  deleteBlock(disk, target, blockNames(disk, target)[lacking]!)

  await exportForPrometheus(source, target, io)
  expect(await samplesIn(target)).toEqual(rows.map(({ samples }) => samples))
})

it('names the size limit that the blocks need, if some were dense', async () => {
  const { source } = mixedSnapshot()
  for (const expected of [/^The blocks now take 1 MB.*retention\.size/, /^Prometheus can open/]) {
    const print = vi.fn()
    await exportForPrometheus(source, source, { ...io, print })
    expect(print.mock.lastCall![0]).toMatch(expected)
  }
})

it('says how to keep paging, if the server had an embedded Alertmanager', async () => {
  const { source } = mixedSnapshot()
  const output = async (): Promise<string> => {
    const print = vi.fn()
    await exportForPrometheus(source, source, { ...io, print })
    return print.mock.calls.join('\n')
  }
  expect(await output()).not.toContain('Alertmanager')
  disk.makeDirectory(`${source}/alertmanager`)
  expect(await output()).toMatch(/--storage.path=.*\/alertmanager, and name it under `alerting`/)
})

it('restores dense blocks with the mark that locks older releases out', async () => {
  const { path, source } = mixedSnapshot()
  await restoreBackup(source, `${path}/restored`, { disk, progress() {}, nowMs: 0 })
  expect(await samplesIn(`${path}/restored`)).toEqual(written)
  expect(readFileSync(`${path}/restored/promhive/layout.json`, 'utf8')).toContain('0.8.0')
})

it.each([
  ['constants', rows.slice(0, 1)],
  ['a repeating mix', rows],
])('estimates the plain size of %s within a fifth, and writes no window that does not fit', (_, kinds) => {
  const many = Array.from({ length: 320 }, (_, i) => ({ ...kinds[i % kinds.length]!, labels: { i: `${1000 + i}` } }))
  const { path, source, dense } = mixedSnapshot(many)
  const block = openOneBlock(disk, source, dense.ulid)
  const estimate = finishSteps(plainBytes(disk, [block]))
  block.close()

  const window = { ulid: dense.ulid, startMs: dense.minTime, endMs: dense.maxTime, parts: [dense.ulid] }
  const write = (): void => finishSteps(writeWholeBlock(disk, source, path, window, 1 << 29))
  vi.spyOn(disk, 'space').mockReturnValueOnce({ freeBytes: estimate - 1, totalBytes: 1e9 })
  expect(write).toThrow('needs about')
  expect(disk.list(path)).toEqual(['source'])

  write()
  const plain = openOneBlock(disk, path, dense.ulid)
  expect(Math.abs(estimate / plain.sizeBytes - 1)).toBeLessThan(0.2)
  plain.close()
})
