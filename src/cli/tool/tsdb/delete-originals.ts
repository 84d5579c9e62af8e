// For `tsdb repair-resets`: deletes in a server those samples of which a block has corrected copies, and no others.
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelPairs, labelValue, metricName, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { equals } from '../../../core/model/matcher.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { printSelector } from '../../../storage/offline/import/source-api.ts'
import type { BlockMeta } from '../../../storage/tsdb/block/meta.ts'
import { PageCache } from '../../../storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../storage/tsdb/block/reader.ts'
import { secondsText, type ApiClient } from '../api-client.ts'

/** `samples` does not count staleness markers, like `count_over_time`. */
type Original = Readonly<{ selector: string; samples: number }>

const seriesPerRequest = 50
const cacheBytes = 16 << 20
/** Series without a name keep their samples, because the server cannot list the labels of only these. */
const anyName = { name: metricNameLabel, kind: '!=', value: '' } as const

/**
 * Returns false if some series were left alone, because the server has more samples of them than the block. May be
 * repeated, as long as the server has not got the block.
 */
export async function deleteOriginals(blockPath: string, api: ApiClient, disk: Disk): Promise<boolean> {
  const block = BlockReader.open(disk, new PageCache(cacheBytes), blockPath)
  try {
    const { meta } = block
    const series = block.select({ matchers: [anyName], startMs: meta.minTime, endMs: meta.maxTime })
    const namesByMetric = new Map<string, readonly string[]>()
    const columns = new SampleColumns()
    const batch: Original[] = []
    let hasDeletedAll = true
    for (let i = 0; i < series.length; i++) {
      const labels = series.labels(i)
      const metric = metricName(labels)
      if (!namesByMetric.has(metric)) namesByMetric.set(metric, await labelNamesOf(labels, meta, api))
      series.read(i, columns)
      batch.push({ selector: exactSelector(labels, namesByMetric.get(metric)!), samples: countSamples(columns) })
      if (batch.length < seriesPerRequest && i < series.length - 1) continue

      const originals = batch.splice(0)
      if (await hasOtherSamples(originals, meta, api)) hasDeletedAll = false
      else await deleteSeries(originals, meta, api)
    }
    return hasDeletedAll
  } finally {
    block.close()
  }
}

/** The names of the labels that series of the same metric have in the server. */
async function labelNamesOf(labels: Labels, meta: BlockMeta, api: ApiClient): Promise<readonly string[]> {
  const selector = printSelector([equals(metricNameLabel, metricName(labels))])
  const { data } = await api.request('POST', '/api/v1/labels', [['match[]', selector], ...timeParameters(meta)])
  return data as string[]
}

/** A selector also matches series with further labels, unless it demands their absence. */
function exactSelector(labels: Labels, metricLabelNames: readonly string[]): string {
  const names = new Set([...labelPairs(labels).map(([name]) => name), ...metricLabelNames])
  return printSelector(Array.from(names, (name) => equals(name, labelValue(labels, name))))
}

function countSamples({ bits, length }: SampleColumns): number {
  let count = 0
  for (let i = 0; i < length; i++) if (!isStaleAt(bits, i)) count++
  return count
}

/** A deletion's range is closed, and that of a block is not. */
function timeParameters({ minTime, maxTime }: BlockMeta): [string, string][] {
  return [
    ['start', secondsText(minTime)],
    ['end', secondsText(maxTime - 1)],
  ]
}

async function deleteSeries(originals: readonly Original[], meta: BlockMeta, api: ApiClient): Promise<void> {
  const selectors = originals.map(({ selector }): [string, string] => ['match[]', selector])
  await api.post('/api/v1/admin/tsdb/delete_series', [...selectors, ...timeParameters(meta)])
}

/** Whether the server has samples that the copies lack: they have arrived since, or their replica was down. */
async function hasOtherSamples(originals: readonly Original[], meta: BlockMeta, api: ApiClient): Promise<boolean> {
  const range = `[${meta.maxTime - meta.minTime}ms]`
  const surpluses = originals.map(({ selector, samples }) => `sum(count_over_time(${selector}${range})) > ${samples}`)
  const { data, warnings } = await api.request('POST', '/api/v1/query', [
    ['query', surpluses.join(' or ')],
    ['time', secondsText(meta.maxTime - 1)],
  ])
  if (warnings.length > 0) throw new PromhiveError('UNAVAILABLE', `the server warns: ${warnings[0]!}`)
  return (data as { result: unknown[] }).result.length > 0
}
