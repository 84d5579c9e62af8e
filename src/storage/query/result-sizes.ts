// Measures the result of a query, and cuts it to the number of series that the client has asked for.
import { listBytes } from '../../core/base/query-memory/estimate.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { QueryResult, QueryValue } from '../../promql/engine.ts'
import type { QueryRequest, SampleCounts } from '../shards/shared/query-protocol.ts'

/**
 * Estimates the length of a result's labels as text. Only labels can make a response larger than --query.max-samples
 * allows.
 */
export function labelTextBytes(value: QueryValue): number {
  const textLength = (labels: Labels): number => labels.reduce((sum, text) => sum + text.length, 0)
  // `samples` is the result of a bare range selector. A `matrix` lists the rows that it shows in `order`
  if (value.kind === 'samples') return listBytes(value.series, ({ labels }) => textLength(labels))
  if (value.kind !== 'vector' && value.kind !== 'matrix') return 0

  // `limit` may have left out series, so scale to those that remain
  const { labels, length } = value.vector
  const shownSeries = value.kind === 'matrix' ? value.order.length : length
  return (listBytes(labels, textLength) * shownSeries) / Math.max(1, labels.length)
}

export function sampleCounts({ stats: requested, promql }: QueryRequest, { stats }: QueryResult): SampleCounts {
  const showsSteps = requested === 'all' && promql.perStepStats
  return {
    total: stats.totalQueryableSamples,
    read: stats.samplesRead,
    peak: stats.peakSamples,
    series: stats.seriesTouched,
    perStep: showsSteps ? { total: stats.totalQueryableSamplesPerStep, read: stats.samplesReadPerStep } : null,
  }
}

/** Limits a result to `limit` series; 0 means no limit. */
export function limited(value: QueryValue, limit: number): { value: QueryValue; truncated: boolean } {
  if (limit <= 0) return { value, truncated: false }
  switch (value.kind) {
    case 'vector':
      if (value.vector.length <= limit) break
      return { value: { ...value, vector: { ...value.vector, length: limit } }, truncated: true }
    case 'matrix':
      if (value.order.length <= limit) break
      return { value: { ...value, order: value.order.subarray(0, limit) }, truncated: true }
    case 'samples':
      if (value.series.length <= limit) break
      return { value: { ...value, series: value.series.slice(0, limit) }, truncated: true }
    case 'scalar':
    case 'string':
      break
  }
  return { value, truncated: false }
}
