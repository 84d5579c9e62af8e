// Series whose samples change between floats, native histograms and staleness markers: however they are divided into
// appends, all of them are there.
import { describe, expect, it } from 'vitest'
import { silentLogger, type Logger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { decompressors } from '../../src/server/storage/decompressors.ts'
import type { Storage } from '../../src/server/storage/storage.ts'
import { takeOver } from '../../src/storage/data-directory/takeover.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { staleHistogram } from '../../src/storage/tsdb/chunks/histogram.ts'
import { everything } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { histogramRecord, logSegment, samplesRecord, seriesRecord } from '../support/tsdb/prometheus-log.ts'

const startMs = 1_699_999_920_000
const options = { ...smallWorld, chunkRangeMs: 7_200_000, samplesPerChunk: 20 }
const kinds = ['float', 'histogram', 'end'] as const
type Sample = Readonly<{ timeMs: number; kind: (typeof kinds)[number] }>
const histogram = (count: number) => ({ ...staleHistogram, isFloat: false, zeroCount: count, count, sum: count })

const named = (name: string) => labelsFromObject({ __name__: name })

/** Samples of some series, each in the order of time. */
function randomSeries(seed: number): readonly (readonly Sample[])[] {
  const rng = seededRng(seed)
  return Array.from({ length: 5 }, () => {
    let timeMs = startMs
    let kind: Sample['kind'] = 'histogram'
    return Array.from({ length: 60 }, () => {
      if (rng.chance(0.3)) kind = kinds[rng.below(kinds.length)]!
      return { timeMs: (timeMs += 1 + rng.below(100_000)), kind }
    })
  })
}

async function open(): Promise<{ world: StorageWorld; storage: Storage }> {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, options)
  return { world, storage: (await world.open())! }
}

async function append(
  { world, storage }: Awaited<ReturnType<typeof open>>,
  samples: readonly (Sample & { handle: number })[],
) {
  const floats = samples.filter(({ kind }) => kind !== 'histogram')
  const histograms = samples.filter(({ kind }) => kind === 'histogram')
  return await world.run(
    storage.appender.append({
      length: floats.length,
      handles: Uint32Array.from(floats, ({ handle }) => handle),
      values: Float64Array.from(floats, ({ kind }) => (kind === 'end' ? staleNaN : 1)),
      times: Float64Array.from(floats, ({ timeMs }) => timeMs),
      timeMs: 0,
      histograms: histograms.map(({ handle, timeMs }, i) => ({ handle, timeMs, histogram: histogram(i) })),
    }),
  )
}

/** By name: times and kinds. */
async function readAll({ world, storage }: Awaited<ReturnType<typeof open>>): Promise<Record<string, string[]>> {
  const series = (await world.run(storage.workers.requestAll(operations.samples, everything)))!.flat()
  const texts = series.map(({ labels, times, values, histograms }) => {
    const kind = (i: number) => (Number.isNaN(values[i]) ? 'end' : histograms?.[i] ? 'histogram' : 'float')
    return [labels[1]!, Array.from(times, (time, i) => `${time} ${kind(i)}`)]
  })
  return Object.fromEntries(texts)
}

function texts(samples: readonly Sample[]): string[] {
  return samples.map(({ timeMs, kind }) => `${timeMs} ${kind}`)
}

describe('floats, histograms and staleness markers of one series', () => {
  it.each([1, 7, 60])('are all taken, %i samples of each series in an append', async (perAppend) => {
    const series = randomSeries(perAppend)
    const rig = await open()
    const handles = series.map((_, i) => rig.storage.appender.open(named(`s${i}`)))
    for (let from = 0; from < 60; from += perAppend) {
      const part = series.flatMap((list, i) =>
        list.slice(from, from + perAppend).map((sample) => ({ ...sample, handle: handles[i]! })),
      )
      expect(await append(rig, part)).toMatchObject({ appended: part.length, firstError: null })
    }
    expect(await readAll(rig)).toEqual(Object.fromEntries(series.map((list, i) => [`s${i}`, texts(list)])))
    await rig.world.run(rig.storage.close())
  })

  it('are all taken where an append is too long for one record', async () => {
    const rig = await open()
    const handle = rig.storage.appender.open(named('long'))
    const samples = Array.from({ length: 32_000 }, (_, i) => ({
      timeMs: startMs + i,
      kind: kinds[(i % 2) ^ (i % 100 === 99 ? 3 : 0)]!,
      handle,
    }))
    expect(await append(rig, samples)).toMatchObject({ appended: 32_000, firstError: null })
    expect(rig.storage.appender.recordsAppended).toBeGreaterThan(1)
    expect((await readAll(rig))['long']).toEqual(texts(samples))
    await rig.world.run(rig.storage.close())
  })

  it('come whole with the head of a Prometheus, however it marked the end', async () => {
    const rig = await open()
    const at = (i: number): number => startMs + i * 15_000
    const histograms = (ref: number, from: number, to: number) =>
      Array.from({ length: to - from }, (_, i) => histogramRecord(ref, at(from + i), histogram(from + i)))
    const log = logSegment([
      seriesRecord(['ended', 'marked', 'back', 'float'].map((name, i) => [i, named(name)])),
      ...[0, 1, 2].flatMap((ref) => histograms(ref, 0, 50)),
      samplesRecord([[0, at(50), staleNaN], [3, at(0), 1], [3, at(50), staleNaN]]),
      histogramRecord(1, at(50), { ...staleHistogram, isFloat: false, sum: staleNaN }),
      samplesRecord([[2, at(50), 1], [2, at(51), staleNaN]]),
      ...histograms(2, 60, 70),
    ]) // prettier-ignore
    const { disk } = rig.world
    disk.makeDirectory('/data/wal')
    disk.write('/data/wal/00000000', log)
    const warnings: unknown[] = []
    const logger: Logger = { ...silentLogger, warn: (...said) => void warnings.push(said), child: () => logger }
    const taking = takeOver('/data', {
      disk,
      appender: rig.storage.appender,
      decompress: decompressors,
      logger,
      chunkRangeMs: rig.storage.chunkRangeMs,
    })
    expect(await rig.world.run(taking)).toEqual({ series: 4, samples: 166, refused: 0, damages: 0 })
    expect(warnings).toEqual([])
    const said = (from: number, to: number, kind: Sample['kind']) =>
      texts(Array.from({ length: to - from }, (_, i) => ({ timeMs: at(from + i), kind })))
    const ended = [...said(0, 50, 'histogram'), ...said(50, 51, 'end')]
    expect(await readAll(rig)).toEqual({
      ended,
      marked: ended,
      back: [
        ...said(0, 50, 'histogram'),
        ...said(50, 51, 'float'),
        ...said(51, 52, 'end'),
        ...said(60, 70, 'histogram'),
      ],
      float: [...said(0, 1, 'float'), ...said(50, 51, 'end')],
    })
    await rig.world.run(rig.storage.close())
  })

  it('says so where samples of the head of a Prometheus are refused', async () => {
    const rig = await open()
    const handle = rig.storage.appender.open(named('there'))
    await append(rig, [{ timeMs: startMs + 5, kind: 'float', handle }])
    const { disk } = rig.world
    disk.makeDirectory('/data/wal')
    const samples = [[0, startMs + 4, 1], [0, startMs + 5, 2], [0, startMs + 6, 1]] as const // prettier-ignore
    disk.write('/data/wal/00000000', logSegment([seriesRecord([[0, named('there')]]), samplesRecord(samples)]))
    const warnings: unknown[] = []
    const logger: Logger = { ...silentLogger, warn: (fields) => void warnings.push(fields), child: () => logger }
    const taking = takeOver('/data', {
      disk,
      appender: rig.storage.appender,
      decompress: decompressors,
      logger,
      chunkRangeMs: rig.storage.chunkRangeMs,
    })
    expect(await rig.world.run(taking)).toMatchObject({ samples: 3, refused: 2 })
    expect(warnings).toEqual([expect.objectContaining({ refused: 2, first: 'out of order sample' })])
    await rig.world.run(rig.storage.close())
  })
})
