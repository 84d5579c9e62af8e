// Turns responses into the vectors of rules, with the costs by which rules are batched and their groups are spread over
// a hive.
import type { QueryVector } from '../../alerting/rules/querying.ts'
import type { SampleCounts, VectorResponse } from '../shards/shared/query-protocol.ts'

/**
 * In series: planning a query and sending its leaves take about as long as 500 of them, and 100 samples as long as one.
 */
export function costOf({ series, total }: SampleCounts): number {
  return 500 + series + total / 100
}

/** Keeps a batch well within the memory for queries, and so short that it hardly delays its first rule. */
export function batchCostMax(queryBytes: number): number {
  return Math.min(500_000, queryBytes / 2_048)
}

export function vectorOf({
  labels,
  values,
  histograms,
  warnings,
  lacks,
  samples,
  canBatch = true,
}: VectorResponse): QueryVector & Readonly<{ cost: number }> {
  return {
    labels,
    values,
    warnings,
    canBatch,
    cost: costOf(samples),
    ...(histograms && { histograms }),
    ...(lacks && { lacks }),
  }
}
