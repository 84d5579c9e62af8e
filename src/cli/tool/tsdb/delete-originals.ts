// For `tsdb repair-resets`: deletes in a server those samples of which a block has corrected copies, and no others.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { metricName, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { equals, type Matcher } from '../../../core/model/matcher.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { printSelector } from '../../../storage/offline/import/source-api.ts'
import type { BlockMeta } from '../../../storage/tsdb/block/meta.ts'
import { PageCache } from '../../../storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../storage/tsdb/block/reader.ts'
import { secondsText, type ApiClient } from '../api-client.ts'
import { divide, groupSeries, matchersOf } from './series-groups.ts'

/** `samples` does not count staleness markers, like `count_over_time`. */
type Copy = Readonly<{ labels: Labels; samples: number }>
type Original = Readonly<{ selector: string; samples: number }>

const cacheBytes = 16 << 20
/** Series without a name keep their samples, because the server cannot list the labels of only these. */
const anyName = { name: metricNameLabel, kind: '!=', value: '' } as const

/** How many selectors `deleteOriginals` sends for these blocks. */
export function countSelectors(blockPaths: readonly string[], disk: Disk): number {
  return blockPaths.reduce((sum, path) => sum + groupSeries(readCopies(path, disk).copies).length, 0)
}

/** Throws if the server does not accept a selector of this block, which would end a repair after it has begun. */
export async function trySelectors(blockPath: string, api: ApiClient, disk: Disk): Promise<void> {
  const { meta, copies } = readCopies(blockPath, disk)
  // The queries have the same text as the later ones, but a time without samples, so that they cost little
  const beforeEpoch = { ...meta, minTime: meta.minTime - meta.maxTime + 1, maxTime: 1 }
  try {
    for await (const originals of requestsOf(copies, meta, api)) await hasOtherSamples(originals, beforeEpoch, api)
  } catch (thrown) {
    const advice = 'Nothing has changed. If a metric has very many or very long labels, leave it out with --match.'
    throw new PromhiveError('UNAVAILABLE', `cannot select the series: ${messageOf(thrown)}\n${advice}`, {}, thrown)
  }
}

/**
 * Returns false if some series were left alone, because the server has more samples of them than the block. May be
 * repeated, as long as the server has not got the block.
 */
export async function deleteOriginals(blockPath: string, api: ApiClient, disk: Disk): Promise<boolean> {
  const { meta, copies } = readCopies(blockPath, disk)
  let hasDeletedAll = true
  for await (const originals of requestsOf(copies, meta, api)) {
    if (await hasOtherSamples(originals, meta, api)) hasDeletedAll = false
    else await deleteSeries(originals, meta, api)
  }
  return hasDeletedAll
}

function readCopies(blockPath: string, disk: Disk): Readonly<{ meta: BlockMeta; copies: Copy[] }> {
  const block = BlockReader.open(disk, new PageCache(cacheBytes), blockPath)
  try {
    const { meta } = block
    const series = block.select({ matchers: [anyName], startMs: meta.minTime, endMs: meta.maxTime })
    const columns = new SampleColumns()
    const copies = Array.from({ length: series.length }, (_, i) => {
      series.read(i, columns)
      return { labels: series.labels(i), samples: countSamples(columns) }
    })
    return { meta, copies }
  } finally {
    block.close()
  }
}

/** The selectors of each request. Small groups share one. */
async function* requestsOf(copies: readonly Copy[], meta: BlockMeta, api: ApiClient): AsyncIterable<Original[]> {
  const namesByMetric = new Map<string, readonly string[]>()
  for (const groups of divide(groupSeries(copies), (group) => group)) {
    const originals: Original[] = []
    for (const group of groups) {
      const { labels } = group[0]!
      const metric = metricName(labels)
      if (!namesByMetric.has(metric)) namesByMetric.set(metric, await labelNamesOf(labels, meta, api))
      const selector = selectorText(matchersOf(group, namesByMetric.get(metric)!))
      originals.push({ selector, samples: group.reduce((sum, { samples }) => sum + samples, 0) })
    }
    yield originals
  }
}

/** PromQL takes an unescaped replacement character for invalid UTF-8. */
const selectorText = (matchers: readonly Matcher[]): string => printSelector(matchers).replaceAll('\ufffd', '\\ufffd')

/** The names of the labels that series of the same metric have in the server. */
async function labelNamesOf(labels: Labels, meta: BlockMeta, api: ApiClient): Promise<readonly string[]> {
  const selector = selectorText([equals(metricNameLabel, metricName(labels))])
  const { data } = await api.request('POST', '/api/v1/labels', [['match[]', selector], ...timeParameters(meta)])
  return data as string[]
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
