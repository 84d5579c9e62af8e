// Converts query responses into result vectors for rules, with an estimate of each query's cost. The costs decide how
// rules are batched, and how their groups are spread over a hive.
import type { QueryVector } from '../../alerting/rules/querying.ts'
import type { SampleCounts, VectorResponse } from '../shards/shared/query-protocol.ts'

/** Planning a query and sending its requests to the workers take about as long as reading this many series. */
const baseCost = 500
/** Reading this many samples takes about as long as reading one series. */
const samplesPerCost = 100
const batchCostLimit = 500_000
/** A batch gets one unit of cost for this much memory for queries. */
const queryBytesPerCost = 2_048

/** The cost of a query, where reading one series costs 1. */
export function costOf({ series, total: samples }: SampleCounts): number {
  return baseCost + series + samples / samplesPerCost
}

/**
 * The highest total cost of a batch. It keeps the batch well within the memory for queries (`queryBytes`), and so short
 * that it hardly delays its first rule.
 */
export function batchCostMax(queryBytes: number): number {
  return Math.min(batchCostLimit, queryBytes / queryBytesPerCost)
}

/** `lacks` are the warnings about samples that could not be read. */
export function vectorOf({
  labels,
  values,
  histograms,
  warnings,
  lacks,
  completeInstances,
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
    ...(completeInstances && { completeInstances }),
  }
}
