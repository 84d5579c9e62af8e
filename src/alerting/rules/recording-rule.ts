import { PromhiveError } from '../../core/base/errors.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import type { Labels } from '../../core/model/labels.ts'
import { labelsKey, metricNameLabel } from '../../core/model/labels.ts'
import { metricTypeLabel, metricUnitLabel, type Metadata } from '../../core/model/metadata.ts'
import type { RulePairs } from './options.ts'
import type { QueryVector } from './querying.ts'
import { derivesMetadata, plainMetadata, recordedMetadata, type MetadataRule } from './recorded-metadata.ts'
import type { RuleSamples } from './samples.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'

/** As the new value of a label, this removes the label. */
const removed = ''

/**
 * Converts a query's result to the samples of a recording rule: sets the rule's name and labels, and keeps the rest.
 * Labels for type and unit describe the recorded series, not the series that it is calculated from.
 * Throws PromhiveError PROMQL_EXECUTION where two samples end up with the same labels,
 * or where there are more than `limit` (0 = any number).
 * @param metadataRule determines the metadata (type, unit and help text) of each recorded series.
 * @returns the samples, and one `metadata` for the rule as a whole: that of its last sample, or null without samples.
 */
export function recordSamples(
  name: string,
  labels: RulePairs,
  vector: QueryVector,
  limit: number,
  metadataRule: MetadataRule = plainMetadata,
): RuleSamples & Readonly<{ metadata: Metadata | null }> {
  const histograms: readonly (Histogram | null)[] | null = vector.histograms ?? null
  // The changes to each sample's labels, as `[name, value, …]`
  const ruleChanges = mergePairs(labels, [metricNameLabel, name, metricTypeLabel, removed, metricUnitLabel, removed])
  // Derived metadata can differ between samples. Otherwise it comes from the rule's file, and is the same for all
  const canMetadataVary = derivesMetadata(metadataRule)
  const addsTypeAndUnitLabels = metadataRule.isLabelled

  const recorded: Labels[] = []
  let lastMetadata: Metadata | null = null
  let changes = ruleChanges
  for (let i = 0; i < vector.labels.length; i++) {
    if (lastMetadata === null || canMetadataVary) {
      const metadata = recordedMetadata(metadataRule, vector.labels[i]!, histograms?.[i] ?? null)
      // The previous sample's `changes` are reused as long as the type and the unit stay the same
      if (addsTypeAndUnitLabels && !hasSameTypeAndUnit(lastMetadata, metadata)) {
        const type = metadata.type === 'unknown' ? removed : metadata.type
        changes = mergePairs(ruleChanges, [metricTypeLabel, type, metricUnitLabel, metadata.unit])
      }
      lastMetadata = metadata
    }
    recorded.push(overrideLabels(vector.labels[i]!, changes))
  }

  const hasDuplicates = recorded.length > 1 && new Set(recorded.map(labelsKey)).size < recorded.length
  if (hasDuplicates) {
    throw new PromhiveError(
      'PROMQL_EXECUTION',
      'vector contains metrics with the same labelset after applying rule labels',
      { rule: name },
    )
  }
  if (limit > 0 && recorded.length > limit) {
    throw new PromhiveError('PROMQL_EXECUTION', `exceeded limit of ${limit} with ${recorded.length} series`, {
      rule: name,
    })
  }
  return { labels: recorded, values: vector.values, histograms, metadata: lastMetadata }
}

function hasSameTypeAndUnit(previous: Metadata | null, next: Metadata): boolean {
  return previous !== null && previous.type === next.type && previous.unit === next.unit
}
