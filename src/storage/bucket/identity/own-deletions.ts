// Relates the deletions of a storage to those in the bucket. A storage writes its deletions under the labels whose
// claim it holds (claims.ts).
//
// A deletion's `owner` is the external labels of the server that made it, and its id is a ULID with the time of the
// request. Labels can change: `presentOf` maps former labels to the present ones of the same storage. The ledger is the
// storage's own list of applied deletions.
//
// `lineageOf(catalog, Infinity)` also follows changes of labels that are not final yet. A claim is the bucket's record
// of which storage, by its random `id`, uses some labels.
import { labelsEqual, type Labels } from '../../../core/model/labels.ts'
import { ulidTimeMs } from '../../tsdb/block/ulid.ts'
import type { Catalog } from '../catalog.ts'
import { holdersOf, lastLabelsOf } from './claims.ts'
import type { Origin } from './identity-file.ts'
import { lineageOf, type Lineage, type SharedPast } from './lineage.ts'
import type { Deletion } from '../../../../protocols/bus/history-messages.ts'

/**
 * Gives a deletion of the ledger the present labels. One that came with the samples of another storage stays
 * `isInherited`: it applies only to the past that the two share, and the bucket does not get it.
 */
export function withPresentOwner(deletion: Deletion, own: Labels, { presentOf }: Lineage): Deletion {
  const owner = presentOf(deletion.owner)
  if (labelsEqual(owner, own)) return { ...deletion, owner, isInherited: false }
  // A deletion with other labels may come from another bucket, so it must not reach the other servers in this one
  return { ...deletion, owner: deletion.isInherited === true ? owner : own, ofAllServers: false }
}

/**
 * The bucket's deletions that were made by the origin: the storage from which a backup's blocks come. An origin
 * without an id is recognized only if it has this server's labels.
 */
export function deletionsOfOrigin({ labels, id }: Origin, own: Labels, catalog: Catalog): Deletion[] {
  const { presentOf } = lineageOf(catalog, Infinity)
  const hasOwnLabels = (): boolean => labels.length > 0 && presentOf(labels) === presentOf(own)
  if (!id && !hasOwnLabels()) return []

  const last = id ? lastLabelsOf(id, catalog.claims) : labels
  return last === undefined ? [] : catalog.deletions.filter(({ owner }) => presentOf(owner) === presentOf(last))
}

/**
 * Leaves out the deletions from before their labels passed to an unrelated storage, because these may be another
 * server's.
 */
export function deletionsSinceReuse(deletions: readonly Deletion[], catalog: Catalog): Deletion[] {
  const { presentOf } = lineageOf(catalog, Infinity)
  // When the labels last passed to an unrelated storage; 0 if they never did
  const reusedMsOf = (labels: Labels): number => holdersOf(labels, catalog.claims)[0]?.reusedMs ?? 0
  return deletions.filter(({ id, owner }) => ulidTimeMs(id) > Math.max(reusedMsOf(owner), reusedMsOf(presentOf(owner))))
}

/** The deletions that an original (`from`) had made before its copy first started (`forkedMs`). */
export function deletionsBefore(pasts: readonly SharedPast[], deletions: readonly Deletion[]): Deletion[] {
  return deletions.filter(({ id, owner }) =>
    pasts.some(({ from, forkedMs }) => labelsEqual(from, owner) && ulidTimeMs(id) <= forkedMs),
  )
}
