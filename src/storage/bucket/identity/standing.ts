// What a server may do in its bucket. That depends on the claim: the object in the bucket that says which storage uses
// a set of external labels. claimant.ts checks the claim, and renews it with a token that the data directory keeps.
import { printLabels, type Labels } from '../../../core/model/labels.ts'
import { deletionsPrefix } from '../deletions.ts'
import { labelFlags } from './renames.ts'
import type { Deletion } from '../../../../protocols/bus/history-messages.ts'

export type Standing = Readonly<{
  /** The external labels that the server has in the bucket. They follow the configured ones once these are claimed. */
  labels: Labels
  /**
   * - `unchecked`: the bucket has not been read yet.
   * - `held`: the server holds the claim, and may upload and delete.
   * - `recovering`: it has the last token, but may be a copy of a running server. It uploads samples, but stores no
   *   deletions.
   * - `unclaimed`: no rival is visible, but the claim cannot be read or written. It uploads samples, but destroys
   *   nothing.
   * - `waiting`: for the claim of the server that it replaces to expire.
   * - `refused`: the labels are another server's, until the operator decides.
   */
  state: 'unchecked' | 'held' | 'recovering' | 'unclaimed' | 'waiting' | 'refused'
  /**
   * The bucket's deletions under these labels apply to the local samples if they were made by this time. Null: all
   * apply. −Infinity: none do.
   */
  deletionsUntilMs: number | null
  /** Whether the configured labels are another server's, even if it still holds its old ones. */
  isRefused: boolean
  /** For the operator; null if there is none. */
  problem: string | null
}>

export function holding(labels: Labels): Standing {
  return { labels, state: 'held', deletionsUntilMs: null, isRefused: false, problem: null }
}

export function waiting(labels: Labels, deletionsUntilMs: number): Standing {
  const problem = `the server that had the labels ${printLabels(labels)} may still be running: uploads wait until its claim has expired. If this server does not replace it, give it other external labels`
  return { labels, state: 'waiting', deletionsUntilMs, isRefused: false, problem }
}

/** @param unapplied the other server's deletions that this one would apply. */
export function refusal(labels: Labels, unapplied: readonly Deletion[]): Standing {
  const command = ['promhive tool bucket release', ...labelFlags('label', labels)].join(' ')
  const files = unapplied.map(({ id }) => `${deletionsPrefix}${id}.json`).join(', ')
  const sentences = [
    `another server has used the labels ${printLabels(labels)} in the bucket, so this one writes nothing under them`,
    'If it is a copy or a new server, give it other external labels',
    `If it replaces the other one, stop that and run "${command}" with the --objstore.config-file of this server`,
    ...(files === '' ? [] : [`It may then apply these deletions to its samples, unless you remove them: ${files}`]),
  ]
  return { labels, state: 'refused', deletionsUntilMs: -Infinity, isRefused: true, problem: sentences.join('. ') }
}
