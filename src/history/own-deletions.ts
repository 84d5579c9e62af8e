// Decides what the bucket learns of a storage's deletions (deletions.ts). Every server that has a deletion's labels applies it, also to its
// own disk. Labels that this server once had, or that came with a backup, may be another server's now. So a deletion is only ever stored
// under the present labels, and reaches blocks with earlier ones through a rename (renames.ts), which does not bind their other users.
import { labelsEqual, printLabels, type Labels } from '../model/labels.ts'
import type { Catalog } from './catalog.ts'
import { deletedIn, type Deletion } from './deletions.ts'
import { renameCommand } from './renames.ts'

export type Ownership = Readonly<{
  /** The present external labels of this server. */
  own: Labels
  /** The bucket's list, with the labels as they are stored. */
  listed: Catalog
  /** The present labels of a server, by the renames that hold for reading, and by those that the operator has confirmed. */
  presentOf: (labels: Labels) => Labels
  confirmedOf: (labels: Labels) => Labels
}>

/** Gives a deletion the present labels, if it concerns this server's blocks. An inherited one does only if a rename says so. */
export function withPresentOwner(deletion: Deletion, { own, presentOf }: Ownership): Deletion {
  return deletion.isInherited !== true || labelsEqual(presentOf(deletion.owner), own) ? { ...deletion, owner: own } : deletion
}

/** A deletion as the bucket may have it; null if it must be withheld, because it could delete another server's samples. */
export function publishable(deletion: Deletion, ownership: Ownership): Deletion | null {
  const { own, listed, confirmedOf } = ownership
  if (labelsEqual(confirmedOf(deletion.owner), own)) return { ...deletion, owner: own }
  if (!labelsEqual(withPresentOwner(deletion, ownership).owner, own)) return null
  // Deletions are stored before the first upload with new labels. If these have blocks already, they may have been taken by mistake.
  if ([...listed.entries, ...listed.damaged].some(({ block }) => labelsEqual(block.labels, own))) return null
  // It may have been requested for the servers of another bucket
  return { ...deletion, owner: own, ofAllServers: false }
}

/** Whether a withheld deletion concerns blocks with its earlier labels, and the operator has not said that they are another server's. */
export function awaitsRename(deletion: Deletion, ownership: Ownership): boolean {
  const { own, listed } = ownership
  const { owner } = deletion
  return (
    publishable(deletion, ownership) === null &&
    listed.blocks.some((block) => labelsEqual(block.labels, owner) && deletedIn(block, [deletion]) !== null) &&
    !listed.renames.some(({ kind, from, to }) => kind === 'copy' && labelsEqual(from, owner) && labelsEqual(to, own))
  )
}

export function withheldWarning(from: Labels, to: Labels): string {
  return `deletions that were made with the labels ${printLabels(from)} are in force on this server only. If the blocks with these labels are its own, run "${renameCommand(from, to)}" with the --objstore.config-file of this server, which extends the deletions to all its blocks; if they are another server's, add --copy`
}
