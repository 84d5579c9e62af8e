// What queries have cost a node, in the form in which it tells other nodes. A node keeps several tables of totals, each
// of which groups its queries in another way (src/storage/query/costs/).
import type { CostGrouping, CostRange } from '../http/usage/query-costs.ts'

export type CostTableName = CostGrouping | 'panel'
export type CostTableRequest = Readonly<{ table: CostTableName; range: CostRange }>

export type CostEntry = Readonly<{
  /** What the totals belong to; see src/storage/query/costs/keys.ts. */
  key: string
  title: string
  /** The number of queries. */
  queries: number
  /** Their total time. */
  ms: number
  samples: number
  /**
   * A table keeps a bounded number of keys, so this one may have been dropped before. This is the most time that the
   * totals may lack for that reason; 0 if they are exact.
   */
  missedMs: number
}>

/** A list from which entries were dropped has an entry with this key. Its `missedMs` applies to all keys not listed. */
export const unlistedKey = ''
