// Checks the arguments of `bucket rename` against the bucket. A wrong rename takes blocks from their server: its
// queries then count samples twice, and its deletions miss them. Servers record each change of their labels, so the
// bucket usually knows what is meant.
//
// A rename of the kind `same` says that the external labels `from` and `to` are those of one server. The kind `copy`
// says that `to` is a copy of that server, and does not own its blocks.
import { labelPairs, labelsEqual, labelValue, printLabels, type Labels } from '../../../core/model/labels.ts'
import { interned } from '../blocks/description.ts'
import type { Catalog } from '../catalog.ts'
import { familyOfHolder } from './claims.ts'
import { eventualLineage, unlinkedRelatives } from './lineage.ts'
import { renameCommand, type Rename } from './renames.ts'

type Change = Pick<Rename, 'from' | 'to'>

/** Whether anything in the bucket shows that a server has had these labels. */
export function isKnown(labels: Labels, { entries, damaged, deletions, renames, claims }: Catalog): boolean {
  const usedLabels = [
    ...[...entries, ...damaged].map(({ block }) => block.labels),
    ...claims.map((claim) => claim.labels),
    ...deletions.map(({ owner }) => owner),
    ...renames.map(({ to }) => to),
  ]
  return usedLabels.some((used) => labelsEqual(used, labels))
}

/** Why a rename is probably a mistake, in a sentence; null if the bucket has nothing against it. */
export function objectionTo({ from, to, kind }: Change & Pick<Rename, 'kind'>, catalog: Catalog): string | null {
  // No objection if the server or its HA partner has recorded this change
  const changes = catalog.renames.filter((rename) => rename.kind !== 'copy')
  if (leadsTo(from, to, changes) || changes.some((change) => isChangeOfPartner(change, { from, to }))) return null

  // Nor if `to` already reads the old blocks of `from` as its own, or if the two storages have a common origin
  const isShared = eventualLineage(catalog).shared.some(
    (past) => labelsEqual(past.from, from) && labelsEqual(past.to, to),
  )
  if (isShared || unlinkedRelatives(from, catalog).includes(interned(to))) return null

  // Nothing supports the rename. If either label set is in another recorded change, the user probably meant that one
  const related = changes.findLast((change) =>
    [change.from, change.to].some((labels) => labelsEqual(labels, from) || labelsEqual(labels, to)),
  )
  const hint =
    related === undefined ? '' : `. The bucket knows of this change: ${renameCommand(related.from, related.to)}`
  if (!isKnown(to, catalog)) return `no server has used the bucket with exactly the labels ${printLabels(to)}${hint}`

  // A change may lack a record: a backup of release 0.3 does not name its server. So accept the rename if no record
  // contradicts it and it endangers no samples. Accept `--copy` too, because it moves no blocks
  const isPlausible = related === undefined && !mixesDeletions({ from, to }, catalog)
  if (isPlausible || kind === 'copy') return null
  return `no server has changed these labels to ${printLabels(to)}${hint}`
}

/** Whether the two are unrelated storages, of which one would apply the other's deletions to its own disk. */
function mixesDeletions({ from, to }: Change, { claims, deletions }: Catalog): boolean {
  // A storage and its copies have the same family. It is '' if no claim in the bucket names the storage
  const fromFamily = familyOfHolder(from, claims)
  const toFamily = familyOfHolder(to, claims)
  const areUnrelated = fromFamily !== '' && toFamily !== '' && fromFamily !== toFamily
  return areUnrelated && deletions.some(({ owner }) => labelsEqual(owner, from) || labelsEqual(owner, to))
}

/** Whether a chain of changes leads from one label set to the other. */
function leadsTo(from: Labels, to: Labels, changes: readonly Change[]): boolean {
  // Equal label sets are interned as one object. The loop also visits the sets that it adds
  const reached = new Set([interned(from)])
  for (const labels of reached)
    for (const change of changes) if (labelsEqual(change.from, labels)) reached.add(interned(change.to))
  return reached.has(interned(to))
}

/**
 * Whether `wanted` is the change that the other server of an HA pair has recorded; a retired server never records its
 * own. The two may differ only in labels that both leave alone, such as `replica`, and must have one of their old
 * labels in common.
 *
 * For example, {env="a", replica="1"} → {env="b", replica="1"} supports the same change with replica="2".
 */
function isChangeOfPartner(recorded: Change, wanted: Change): boolean {
  const names = [recorded.from, recorded.to, wanted.from, wanted.to].flatMap((labels) =>
    Array.from(labelPairs(labels), ([name]) => name),
  )
  const isSameInBoth = (name: string): boolean =>
    labelValue(recorded.from, name) === labelValue(wanted.from, name) &&
    labelValue(recorded.to, name) === labelValue(wanted.to, name)
  const isUnchanged = (name: string): boolean =>
    [recorded, wanted].every(
      ({ from, to }) => labelValue(from, name) !== '' && labelValue(from, name) === labelValue(to, name),
    )
  return (
    names.every((name) => isSameInBoth(name) || isUnchanged(name)) &&
    [...labelPairs(wanted.from)].some(([name]) => isSameInBoth(name))
  )
}
