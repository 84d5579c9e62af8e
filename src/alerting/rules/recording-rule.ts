import { PromhiveError } from '../../core/base/errors.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import type { Labels } from '../../core/model/labels.ts'
import { labelsKey, metricNameLabel } from '../../core/model/labels.ts'
import { metricTypeLabel, metricUnitLabel, type Metadata } from '../../core/model/metadata.ts'
import type { RulePairs } from './options.ts'
import type { QueryVector } from './querying.ts'
import { plainMetadata, recordedMetadata, type MetadataRule } from './recorded-metadata.ts'
import type { RuleSamples } from './samples.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'

/**
 * Converts a query's result to the samples of a recording rule: sets the rule's name and labels, and keeps the rest.
 * Labels for type and unit describe the recorded series, not the series that it is calculated from.
 * Throws PromhiveError PROMQL_EXECUTION where two samples end up with the same labels,
 * or where there are more than `limit` (0 = any number).
 * The returned `metadata` is that of the last sample; null if there is none.
 */
export function recordSamples(
  name: string,
  labels: RulePairs,
  vector: QueryVector,
  limit: number,
  metadataRule: MetadataRule = plainMetadata,
): RuleSamples & Readonly<{ metadata: Metadata | null }> {
  const histograms: readonly (Histogram | null)[] | null = vector.histograms ?? null
  // The changes to each sample's labels. An empty value removes a label, here the input's type and unit.
  const own = mergePairs(labels, [metricNameLabel, name, metricTypeLabel, '', metricUnitLabel, ''])
  const out: Labels[] = []
  let metadata: Metadata | null = null
  let changes = own
  for (let i = 0; i < vector.labels.length; i++) {
    // Metadata can differ between samples only if it is derived from the expression (`keepsSeries` is not null)
    if (metadata === null || metadataRule.keepsSeries !== null) {
      const next = recordedMetadata(metadataRule, vector.labels[i]!, histograms?.[i] ?? null)
      if (metadataRule.isLabelled && (metadata?.type !== next.type || metadata.unit !== next.unit)) {
        const type = next.type === 'unknown' ? '' : next.type
        changes = mergePairs(own, [metricTypeLabel, type, metricUnitLabel, next.unit])
      }
      metadata = next
    }
    out.push(overrideLabels(vector.labels[i]!, changes))
  }
  if (out.length > 1 && new Set(out.map(labelsKey)).size < out.length) {
    throw new PromhiveError(
      'PROMQL_EXECUTION',
      'vector contains metrics with the same labelset after applying rule labels',
      { rule: name },
    )
  }
  if (limit > 0 && out.length > limit) {
    throw new PromhiveError('PROMQL_EXECUTION', `exceeded limit of ${limit} with ${out.length} series`, { rule: name })
  }
  return { labels: out, values: vector.values, histograms, metadata }
}
