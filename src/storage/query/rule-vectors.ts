// Converts query responses into result vectors for rules, with an estimate of each query's cost. The costs decide how
// rules are batched, and how their groups are spread over a hive.
import type { QueryVector } from '../../alerting/rules/querying.ts'
import type { SampleCounts, VectorResponse } from '../shards/shared/query-protocol.ts'

/**
 * The cost of a query, where reading one series costs 1. Planning the query and sending its leaves take about as long
 * as 500 series, and 100 samples as long as one series.
 */
export function costOf({ series, total }: SampleCounts): number {
  return 500 + series + total / 100
}

/**
 * The highest total cost of a batch. It keeps the batch well within the memory for queries (`queryBytes`), and so short
 * that it hardly delays its first rule.
 */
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
