// Applies changes of external labels (renames.ts) to a list of the bucket.
import { largest } from '../base/extremes.ts'
import { labelsEqual, withoutLabels, type Labels } from '../model/labels.ts'
import { ulidTimeMs } from '../tsdb/block/ulid.ts'
import { interned, type HistoryBlock } from './blocks/description.ts'
import type { Catalog } from './catalog.ts'
import type { Rename } from './renames.ts'
import { asReplica, type HistoryIdentity } from './sources.ts'

/**
 * Returns a function that gives the present labels of the server that had some labels.
 * @param own labels that are known to be in use. @param trusts whether the unconfirmed renames of a server count.
 * @param applied the ids of the storage's deletions. These do not end a rename: a node of its hive may still have had the old labels.
 */
export function presentLabels(
  catalog: Catalog,
  own: Labels = [],
  trusts: (labels: Labels) => boolean = () => false,
  applied: ReadonlySet<string> = new Set(),
): (labels: Labels) => Labels {
  const uses = { ...catalog, deletions: catalog.deletions.filter(({ id }) => !applied.has(id)) }
  const present = new Map([[interned(own), interned(own)]])
  const presentOf = (given: Labels): Labels => {
    const labels = interned(given)
    if (!present.has(labels)) {
      present.set(labels, labels)
      const renames = renamesOf(labels, uses)
      const isDenied = ({ kind, to, atMs }: Rename): boolean =>
        renames.some((one) => one.kind === 'copy' && presentOf(one.to) === presentOf(to) && (kind !== 'same' || one.atMs >= atMs))
      const valid = renames.filter((rename) => rename.kind !== 'occupied' && !isDenied(rename))
      const chosen = valid.findLast(({ kind }) => kind === 'same') ?? valid.findLast(({ to }) => trusts(presentOf(to)))
      if (chosen !== undefined) present.set(labels, presentOf(chosen.to))
    }
    return present.get(labels)!
  }
  return presentOf
}

/** Gives the blocks and deletions of a list the present labels of their servers. By default, only confirmed renames count. */
export function renamed(catalog: Catalog, presentOf = presentLabels(catalog)): Catalog {
  if (catalog.renames.length === 0) return catalog
  const shown = new Map<HistoryBlock, HistoryBlock>()
  for (const { block } of [...catalog.entries, ...catalog.damaged]) {
    const labels = presentOf(block.labels)
    shown.set(block, labels === block.labels ? block : { ...block, labels, storedLabels: block.labels })
  }
  return {
    ...catalog,
    entries: catalog.entries.map((entry) => ({ ...entry, block: shown.get(entry.block)! })),
    blocks: catalog.blocks.map((block) => shown.get(block)!),
    damaged: catalog.damaged.map((entry) => ({ ...entry, block: shown.get(entry.block)! })),
    deletions: catalog.deletions.map((deletion) => ({ ...deletion, owner: presentOf(deletion.owner) })),
  }
}

/**
 * Returns a test for the labels of a partner, or of another node of this hive, where only one of the two has made a change of labels.
 * Queries then read the same samples as those of two servers.
 */
export function separatedByRename(
  { renames, entries }: Catalog,
  identity: HistoryIdentity,
  isInHive: boolean,
): (labels: Labels) => boolean {
  const groupOf = (labels: Labels): Labels => interned(withoutLabels(labels, new Set(identity.replicaLabels)))
  const links = renames.map((rename) => ({ ...rename, groups: [groupOf(rename.from), groupOf(rename.to)] }))
  const areApart = (groups: readonly Labels[]): boolean =>
    links.some((link) => link.kind === 'copy' && groups.every((group) => link.groups.includes(group)))
  // A new server may have started with the labels of another pair by mistake
  const wasUsed = (labels: Labels): boolean =>
    entries.some(({ block }) => labelsEqual(block.labels, labels)) || renames.some(({ to }) => labelsEqual(to, labels))
  const valid = links.filter(({ kind, from, groups }) => kind !== 'occupied' && wasUsed(from) && !areApart(groups))
  const own = groupOf(identity.externalLabels)
  const linked = new Set([own])
  for (const group of linked) for (const { groups } of valid) if (groups.includes(group)) for (const other of groups) linked.add(other)
  // A single server has one set of labels at a time, so whoever uses the other set is its copy or its original
  const isCopy = (labels: Labels): boolean => !isInHive && labelsEqual(asReplica(labels, identity), identity.externalLabels)
  return (labels) => linked.has(groupOf(labels)) && !areApart([own, groupOf(labels)]) && !isCopy(labels)
}

/** The renames of these labels since a server last took them, oldest first, without those after which they were still used. */
function renamesOf(labels: Labels, { renames, entries, deletions }: Catalog): Rename[] {
  const takenMs = largest(renames.filter(({ to, kind }) => kind !== 'copy' && labelsEqual(to, labels)).map(({ atMs }) => atMs))
  const found = renames.filter(({ from, atMs }) => atMs > takenMs && labelsEqual(from, labels)).sort((a, b) => a.atMs - b.atMs)
  const usedMs = largest([
    ...entries.flatMap(({ block }) => (block.labels === labels ? [block.maxTime] : [])),
    ...deletions.flatMap(({ owner, id }) => (labelsEqual(owner, labels) ? [ulidTimeMs(id)] : [])),
  ])
  // The nodes of a hive record one rename at different times. A later one to other labels must not revive that of a copy.
  const lasting = found.filter(({ kind, untilMs }) => kind !== 'copy' && untilMs >= usedMs)
  return found.filter(({ kind, to }) => kind === 'copy' || lasting.some((one) => labelsEqual(one.to, to)))
}
