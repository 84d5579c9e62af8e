// Estimates the size and duration of an import from another server, by reading a few probes that are spread over its
// time, and making blocks of them. A probe consists of windows: ranges of time that are read at once. Each window
// leaves its series in sorted temporary files, the runs.
import { appendAll } from '../../../core/base/append-all.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { listNumbered } from '../../../core/ports/foreign-files.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { writeBlocks, type RunBlockDependencies } from './run-blocks.ts'
import { removeRuns } from './runs.ts'
import { divideRange, lengthMs, totalMs, type TimeRange } from './time-ranges.ts'
import type { Window, WindowReader } from './windows.ts'

export type Estimate = Readonly<{ samples: number; diskBytes: number; durationMs: number }>
type Dependencies = RunBlockDependencies & Readonly<{ clock: Clock; onWindow(window: Window): void }>

const probes = 4
/** A probe covers a tenth of the time that it stands for, unless it reaches one of these limits. */
const probeMsMin = 30 * 60_000
const probeSamplesMax = 10e6
const probeWindowsMax = 16

export async function estimateImport(
  ranges: readonly TimeRange[],
  blockMs: number,
  reader: WindowReader,
  deps: Dependencies,
): Promise<Estimate> {
  const { clock } = deps
  const estimate = { samples: 0, diskBytes: 0, durationMs: 0 }
  // The ranges share the probes in proportion to their lengths, and each part gets one probe
  const parts = ranges.flatMap((range) => divideRange(range, Math.ceil((probes * lengthMs(range)) / totalMs(ranges))))
  const runs: string[] = []
  let readSamples = 0
  for (const part of parts) {
    const windows = await probe(part, reader, deps)
    const samples = windows.reduce((sum, window) => sum + window.samples, 0)
    estimate.samples += Math.round((samples * lengthMs(part)) / totalMs(windows.map(({ range }) => range)))
    // An import soon reads long windows, which take the least time for their length
    const tookPerMs = smallest(windows.map(({ range, tookMs }) => tookMs / lengthMs(range)))
    if (samples > 0) estimate.durationMs += tookPerMs * lengthMs(part)
    readSamples += samples
    for (const window of windows) appendAll(runs, window.runs)
  }

  // Chunks grow with the samples. The index and the time to write it are mostly needed once for each block
  const blocks = Math.ceil(totalMs(ranges) / blockMs)
  const startedMs = clock.monotonicMs()
  for (const { ulid } of writeBlocks(runs, deps)) {
    const sizeOf = (name: string): number => deps.disk.stat(`${deps.directory}/${ulid}/${name}`).sizeBytes
    const segments = listNumbered(deps.disk, `${deps.directory}/${ulid}/chunks`)
    const chunkBytes = segments.reduce((sum, name) => sum + sizeOf(`chunks/${name}`), 0)
    estimate.diskBytes += (chunkBytes * estimate.samples) / readSamples + sizeOf('index') * blocks
  }
  estimate.durationMs += (clock.monotonicMs() - startedMs) * blocks
  removeRuns(runs, deps)
  return estimate
}

/** Reads the end of a range, in growing windows: the time of a short one is mostly the overhead of its requests. */
async function probe(range: TimeRange, reader: WindowReader, deps: Dependencies): Promise<Window[]> {
  const probeMs = Math.min(lengthMs(range), Math.max(Math.round(lengthMs(range) / 10), probeMsMin))
  const windows: Window[] = []
  for (
    let readMs = 0, samples = 0;
    readMs < probeMs && samples < probeSamplesMax && windows.length < probeWindowsMax;
  ) {
    const nextMs = Math.min(probeMs, Math.max(probeMsMin, 4 * readMs))
    const window = await reader.readNewest({ startMs: range.endMs - nextMs, endMs: range.endMs - readMs })
    deps.onWindow(window)
    windows.push(window)
    readMs += lengthMs(window.range)
    samples += window.samples
  }
  return windows
}
