// Blocks and queries for the runs of the build (compile.ts), so that the code of a dashboard's first queries is already compiled.
import { SampleColumns } from '../../model/samples.ts'
import { nodeDisk } from '../../ports/node/disk.ts'
import { newCompaction } from '../../tsdb/block/meta.ts'
import { ulidFrom } from '../../tsdb/block/ulid.ts'
import { BlockWriter } from '../../tsdb/block/writer.ts'
import { encodeChunks } from '../../tsdb/chunks/encode.ts'

const hourMs = 3_600_000

/** Writes two blocks of a small histogram, which end an hour before `nowMs`. */
export function writeExampleBlocks(dataDirectory: string, nowMs: number): void {
  const disk = nodeDisk()
  disk.makeDirectory(dataDirectory)
  for (const minTime of [nowMs - 3 * hourMs, nowMs - 2 * hourMs]) {
    const maxTime = minTime + hourMs
    const writer = new BlockWriter(disk, dataDirectory, ulidFrom(maxTime, 'example'))
    const samples = new SampleColumns()
    for (let time = minTime; time < maxTime; time += 15_000) samples.push(time, time / 1000)
    for (const le of ['+Inf', '1']) writer.add(['__name__', 'x_bucket', 'job', 'example', 'le', le], encodeChunks(samples))
    writer.finish({ minTime, maxTime, compaction: newCompaction(writer.ulid), shard: null })
  }
}

/** Paths of typical requests of a dashboard, which read these blocks. */
export function exampleRequests(nowMs: number): string[] {
  const range = { start: String((nowMs - 2.5 * hourMs) / 1000), end: String(nowMs / 1000) }
  const path = (route: string, parameters: Record<string, string>): string =>
    `/api/v1/${route}?${new URLSearchParams(parameters).toString()}`
  const queries = [
    'histogram_quantile(0.9, sum by (le) (rate(x_bucket{job=~"ex.+"}[5m])))',
    'topk(5, max_over_time(x_bucket{le!="1"}[1h]) / on (job) group_left avg by (job) (x_bucket) * 100)',
  ]
  return [
    ...queries.map((query) => path('query_range', { query, ...range, step: '600' })),
    path('labels', range),
    path('label/le/values', { 'match[]': 'x_bucket', ...range }),
    path('series', { 'match[]': 'x_bucket', ...range }),
  ]
}
