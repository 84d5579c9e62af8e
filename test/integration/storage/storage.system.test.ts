import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { silentLogger, type Logger } from '../../../src/core/base/logger.ts'
import type { AppendResult } from '../../../src/core/model/appender.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { nodeCompute } from '../../../src/core/ports/node/compute.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { nodeRandom } from '../../../src/core/ports/node/random.ts'
import { staleHistogram } from '../../../src/storage/tsdb/chunks/histogram.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'
import { layoutVersion } from '../../../src/storage/data-directory/newer-formats.ts'
import { OwnHead } from '../../../src/storage/offline/head.ts'
import { openStorage, type Storage } from '../../../src/server/storage/storage.ts'
import { variants } from '../../support/long-tests.ts'

const made: string[] = []
afterAll(() => made.forEach((path) => rmSync(path, { recursive: true })))
function directory(): string {
  made.push(mkdtempSync(join(tmpdir(), 'promhive-storage-')))
  return made.at(-1)!
}
const problems: string[] = []
const logger: Logger = {
  ...silentLogger,
  error: (fields, message) => void problems.push(`${message} ${JSON.stringify(fields)}`),
  child: () => logger,
}
function open(dataDirectory: string, workers = 1): Promise<Storage> {
  return openStorage(
    {
      dataDirectory,
      shards: 8,
      workers,
      samplesPerChunk: 120,
      chunkRangeMs: 7_200_000,
      exemplarsMax: 100,
      lockFile: true,
      walSegmentBytes: 128 << 20,
      blocks: {
        retentionMs: 0,
        retentionBytes: 0,
        retentionPercentage: 0,
        maxBlockMs: 7_200_000,
        mergeOverlapping: true,
      },
      outOfOrderTimeWindowMs: 0,
      blockSegmentBytesMax: 512 << 20,
      staleSeriesCompactionThreshold: 0,
    },
    { disk: nodeDisk(), clock: nodeClock(), random: nodeRandom(), compute: nodeCompute(), logger },
  )
}
const everything = {
  matchers: [{ name: '__name__', kind: '=~' as const, value: '.+' }],
  startMs: -1e15,
  endMs: 1e15,
  samplesMax: 1e9,
}
async function count(storage: Storage): Promise<number> {
  const answers = await storage.workers.requestAll(operations.samples, everything)
  return answers.flat().reduce((sum, { times }) => sum + times.length, 0)
}
const base = 1_700_000_000_000

describe('storage of one machine', () => {
  it.each(variants([2, 1]))('keeps what was appended over an orderly restart, with %i workers', async (workers) => {
    const path = directory()
    let storage = await open(path, workers)
    const handles = Uint32Array.from({ length: 500 }, (_, i) =>
      storage.appender.open(labelsFromObject({ __name__: 'm', i: String(i) })),
    )
    for (let step = 0; step < 300; step++) {
      const values = Float64Array.from(handles, (_, i) => step * i)
      const result = await storage.appender.append({
        length: 500,
        handles,
        values,
        times: null,
        timeMs: base + step * 15_000,
      })
      expect(result).toMatchObject({ appended: 500, outOfOrder: 0, pending: false })
    }
    expect(await count(storage)).toBe(150_000)
    await storage.close()
    storage = await open(path, workers)
    expect(storage.cleanStart).toBe(true)
    expect(await count(storage)).toBe(150_000)
    await storage.close()
    expect(problems).toEqual([])
  })

  it('tells each caller which of its own samples were refused', async () => {
    const storage = await open(directory())
    const a = storage.appender.open(labelsFromObject({ __name__: 'a' }))
    const b = storage.appender.open(labelsFromObject({ __name__: 'b' }))
    const one = (handle: number, time: number, value: number) =>
      storage.appender.append({
        length: 1,
        handles: Uint32Array.of(handle),
        values: Float64Array.of(value),
        times: null,
        timeMs: time,
      })
    const results = await Promise.all([
      one(a, base, 1),
      one(b, base, 1),
      one(a, base - 5, 1),
      one(b, base + 1, 1),
      one(a, base, 2),
    ])
    expect(results.map(({ appended, outOfOrder, duplicate }) => [appended, outOfOrder, duplicate])).toEqual([
      [1, 0, 0],
      [1, 0, 0],
      [0, 1, 0],
      [1, 0, 0],
      [0, 0, 1],
    ])
    expect(results[2]!.firstError).toBe('out of order sample')
    await storage.close()
  })

  it('cuts blocks when windows pass and answers across head and blocks', async () => {
    const path = directory()
    let storage = await open(path)
    const handles = Uint32Array.from({ length: 50 }, (_, i) =>
      storage.appender.open(labelsFromObject({ __name__: 'm', i: String(i) })),
    )
    const values = new Float64Array(50)
    const start = Math.ceil(base / 7_200_000) * 7_200_000
    let samples = 0
    for (let time = start; time < start + 8 * 3_600_000; time += 60_000) {
      const result = await storage.appender.append({
        length: 50,
        handles,
        values: values.fill(time % 1000),
        times: null,
        timeMs: time,
      })
      samples += result.appended
    }
    expect(samples).toBe(8 * 60 * 50)
    const blocks = (await storage.workers.requestAll(operations.blocks, null)).flat()
    expect(blocks.length).toBeGreaterThanOrEqual(8)
    expect(await count(storage)).toBe(samples)
    await storage.close()
    storage = await open(path)
    expect(await count(storage)).toBe(samples)
    await storage.close()
    expect(problems).toEqual([])
  })

  it('refuses a directory in which a newer version has written, names that version, and changes nothing', async () => {
    const path = directory()
    const storage = await open(path)
    const handles = Uint32Array.of(storage.appender.open(labelsFromObject({ __name__: 'm' })))
    await storage.appender.append({ length: 1, handles, values: Float64Array.of(1), times: null, timeMs: base })
    await storage.close()
    const own = join(path, 'promhive')
    const files = () =>
      Object.fromEntries(
        readdirSync(own, { recursive: true, withFileTypes: true })
          .filter((entry) => entry.isFile())
          .map(({ parentPath, name }) => [join(parentPath, name), readFileSync(join(parentPath, name), 'latin1')]),
      )
    const find = (part) => Object.keys(files()).find((name) => name.includes(part))
    // A newer file differs in more than its version, if only in the checksum
    const version = (value) => (bytes) => void bytes.fill(1, 8, 20).writeUInt32LE(value, 4)
    const json = (value) => () => Buffer.from(JSON.stringify(value))
    const unreleased = 'a build before release 0.1.0 wrote it'
    const withUnreleasedBatch = (bytes) => {
      bytes.writeUInt32LE(1, 4)
      bytes.write('PWB1', bytes.indexOf('PWB2'))
    }
    const rows = [
      [join(own, 'layout.json'), json({ version: layoutVersion + 1, needs: '0.3.0', parts: 3 }), 'Start Promhive 0.3.0 or newer; nothing was changed'],
      [find('snapshot-'), version(4), 'it has version 4 of its format, and this program reads 3. Start the Promhive that wrote it, or a newer one'],
      [find('.log'), version(3), 'has version 3'],
      [join(own, 'takeover.json'), json({ version: 3 }), 'has version 3'],
      [join(own, 'remote-write/places.json'), json({ version: 2 }), 'has version 2'],
      [join(own, 'remote-write/base-0-1'), () => Buffer.from('PRB2 and more'), 'has version 2'],
      [join(own, 'takeover.json'), json({ version: 1 }), unreleased],
      [find('snapshot-'), version(1), unreleased],
      [find('.log'), withUnreleasedBatch, unreleased],
    ] // prettier-ignore
    mkdirSync(join(own, 'remote-write'), { recursive: true })
    for (const [file, change, message] of rows) {
      const before = existsSync(file) ? readFileSync(file) : null
      const bytes = Buffer.from(before ?? '')
      writeFileSync(file, change(bytes) ?? bytes)
      const all = files()
      await expect(open(path)).rejects.toMatchObject({
        code: message === unreleased ? 'CONFIG_INVALID' : 'STORAGE_NEWER',
        message: expect.stringContaining(message),
      })
      expect(() => OwnHead.load(nodeDisk(), path, () => {})).toThrow(message)
      expect(files()).toEqual(all)
      if (before === null) rmSync(file)
      else writeFileSync(file, before)
    }
    const again = await open(path)
    expect(await count(again)).toBe(1)
    await again.close()
    expect(problems).toEqual([])
  })

  it('refuses a directory that another process has locked', async () => {
    const path = directory()
    const storage = await open(path)
    await expect(open(path)).rejects.toThrow(/lock/)
    await storage.close()
  })
})

describe('what was refused', () => {
  it('is told as Prometheus tells it', async () => {
    const storage = await open(directory())
    const name = (text: string): number => storage.appender.open(labelsFromObject({ __name__: text }))
    const put = async (handle: number, timeMs: number, value: number) => {
      const values = Float64Array.of(value)
      return storage.appender.append({ length: 1, handles: Uint32Array.of(handle), values, times: null, timeMs })
    }
    const a = name('a')
    const h = name('h')
    const histogram = { ...staleHistogram, isFloat: false, count: 1, sum: 1, zeroCount: 1 }
    const first = { length: 1, handles: Uint32Array.of(a), values: Float64Array.of(0.1), times: null, timeMs: base }
    await storage.appender.append({ ...first, histograms: [{ handle: h, timeMs: base, histogram }] })
    const rows: [refused: Promise<AppendResult>, firstError: string | null, counts: Partial<AppendResult>][] = [
      [put(a, base, 0.1), null, { appended: 1, duplicate: 0 }],
      [put(a, base, 1e21), `duplicate sample for timestamp ${base}; overrides not allowed: existing 0.1, new value 1e+21`, { duplicate: 1 }],
      [put(h, base, 2), `duplicate sample for timestamp ${base}; overrides not allowed: existing is a histogram, new value 2`, { duplicate: 1 }],
      [put(a, base - 1, 1), 'out of order sample', { outOfOrder: 1 }],
      [put(a, base - 20_000_000, 1), 'out of bounds', { outOfBounds: 1 }],
    ] // prettier-ignore
    for (const [result, firstError, counts] of rows)
      expect(await result).toMatchObject({ firstError, appended: 0, ...counts })
    await storage.close()
  })
})
