// What a server may do in its bucket, as claimant.ts has found out.
import type { Labels } from '../model/labels.ts'

export type Standing = Readonly<{
  /** The external labels that it has in the bucket. They follow the configured ones once these are claimed. */
  labels: Labels
  /**
   * - `unchecked`: the bucket has not been read yet.
   * - `recovering`: it has the last token, but may be a copy of a running server. It uploads samples, but stores no deletions.
   * - `waiting`: for the claim of the server that it replaces to expire.
   * - `refused`: the labels are another server's, until the operator decides.
   */
  state: 'unchecked' | 'held' | 'recovering' | 'waiting' | 'refused'
  /** Whether the bucket's deletions under these labels are meant for its local samples. */
  appliesDeletions: boolean
  /** Whether the configured labels are another server's, even if it still holds its old ones. */
  isRefused: boolean
  /** For the operator; '' if there is none. */
  problem: string
}>

export function holding(labels: Labels): Standing {
  return { labels, state: 'held', appliesDeletions: true, isRefused: false, problem: '' }
}
