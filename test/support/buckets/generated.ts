// A bucket of counters whose samples follow from a formula, so that benchmarks can check answers without trusting any
// reader. Run as a program, it writes the bucket to a directory: node test/support/buckets/generated.ts DIRECTORY
// [DAYS] [SERIES] [BLOCK_HOURS]
import { DirectoryBucket } from '../../../src/storage/bucket/clients/directory.ts'
import { uploadBlock } from '../../../src/storage/bucket/blocks/upload.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../src/storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../../src/storage/tsdb/chunks/encode.ts'

const hourMs = 3_600_000
/** 2025-07-31, a multiple of two weeks, which is the range of the largest blocks. */
export const generatedStartMs = 1_753_920_000_000
export const generatedStepMs = 60_000
export const generatedExternalLabels = { cluster: 'eu' }
/** Number of samples between two resets of a counter that has resets. */
const resetPeriod = 10_007

/** Series are sorted by their number. */
export function generatedLabels(series: number): Record<string, string> {
  return { __name__: 'x', instance: `host-${String(series).padStart(6, '0')}`, job: `job-${series % 10}` }
}

/** Each hundred series are scraped together, at their own offset within the minute. */
export function generatedTimeMs(series: number, sample: number): number {
  return generatedStartMs + sample * generatedStepMs + ((Math.floor(series / 100) * 577) % generatedStepMs)
}

/**
 * An integer counter that grows by 1 to 7 per second on average, with noise. Each eleventh series is reset about once a
 * week.
 */
export function generatedValue(series: number, sample: number): number {
  const perStep = 60 * (1 + (series % 7))
  const age = series % 11 === 0 ? (sample + series) % resetPeriod : sample
  const mixed = Math.imul(Math.imul(series + 1, 0x9e3779b1) ^ sample, 0x85ebca6b)
  return age * perStep + (((mixed ^ (mixed >>> 15)) >>> 1) % perStep)
}

export type GeneratedSize = Readonly<{ days: number; series: number; blockHours: number }>

/** Writes raw blocks as a sidecar would upload them, with chunks of 120 samples. */
export async function generateBucket(
  directory: string,
  { days, series, blockHours }: GeneratedSize,
  replica = '',
): Promise<void> {
  const disk = nodeDisk()
  const drafts = `${directory}.drafts`
  for (const path of [directory, drafts]) disk.makeDirectory(path)
  const bucket = new DirectoryBucket(disk, directory)
  const perBlock = (blockHours * hourMs) / generatedStepMs
  const samples = new SampleColumns()
  for (let first = 0; first < days * 24 * 60; first += perBlock) {
    const minTime = generatedStartMs + first * generatedStepMs
    const maxTime = minTime + blockHours * hourMs
    const ulid = ulidFrom(maxTime, `generated${replica}`)
    const writer = new BlockWriter(disk, drafts, ulid)
    for (let i = 0; i < series; i++) {
      samples.clear()
      for (let k = first; k < first + perBlock; k++) samples.push(generatedTimeMs(i, k), generatedValue(i, k))
      writer.add(labelsFromObject(generatedLabels(i)), encodeChunks(samples))
    }
    const compaction = { level: 1, sources: [ulid], parents: [], deletable: false, failed: false, hints: [] }
    const meta = writer.finish({ minTime, maxTime, compaction, shard: null })!
    const labels = labelsFromObject({ ...generatedExternalLabels, replica })
    await uploadBlock(bucket, disk, `${drafts}/${ulid}`, meta, {
      labels,
      source: 'sidecar',
      resolutionMs: 0,
      nowMs: maxTime,
    })
    disk.remove(`${drafts}/${ulid}`)
  }
  disk.remove(drafts)
}

if (import.meta.main) {
  const [directory, days = '30', series = '10000', blockHours = '48'] = process.argv.slice(2)
  if (directory === undefined) throw new Error('usage: generated.ts DIRECTORY [DAYS] [SERIES] [BLOCK_HOURS]')
  await generateBucket(directory, { days: Number(days), series: Number(series), blockHours: Number(blockHours) })
}
