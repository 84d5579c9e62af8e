// The raw samples of a data directory, for comparisons of imports with their sources.
import { printLabels } from '../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { isStaleAt } from '../../../src/core/model/staleness.ts'
import type { Disk } from '../../../src/core/ports/disk.ts'
import { decompressors } from '../../../src/server/storage/decompressors.ts'
import { readSelector, ToolDatabase } from '../../../src/storage/offline/database.ts'
import { blockNames } from '../../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../../src/storage/tsdb/block/meta.ts'
import { sampleText } from './series-model.ts'

/** For each series, its samples as `time=value`. */
export async function storedSamples(disk: Disk, directory: string): Promise<Record<string, string[]>> {
  const database = await ToolDatabase.open(disk, directory, decompressors)
  const columns = new SampleColumns()
  const stored: Record<string, string[]> = {}
  for (const series of database.select([readSelector('{__name__=~"(?s).*"}')], -Infinity, Infinity)) {
    series.read(columns)
    const { length, times, values, bits, histograms } = columns
    const valueAt = (i: number) => (isStaleAt(bits, i) ? 'stale' : sampleText(histograms?.[i] ?? values[i]!))
    stored[printLabels(series.labels)] = Array.from({ length }, (_, i) => `${times[i]}=${valueAt(i)}`)
  }
  database.close()
  return stored
}

/** Unlike a query, this counts a sample twice if two blocks have it. */
export function samplesInBlocks(disk: Disk, directory: string): number {
  const metas = blockNames(disk, directory).map((ulid) => readMeta(disk, `${directory}/${ulid}`))
  return metas.reduce((sum, { stats }) => sum + stats.numSamples, 0)
}
