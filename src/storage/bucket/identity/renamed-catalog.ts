// Applies a bucket's lineage (lineage.ts) to its list, so that no other code has to know of changed labels and copies.
//
//                   ─────── shared past ───────┐ copied
//   original        ███████████████████████████████████████      the fork reads the left part as its own, and uploads none of it again
//   fork                                 ░░░░░░████████████      ░ it has uploaded these before the original did: others skip them
//
// The lineage says which external labels are former labels of a server (`presentOf`), and which pasts are shared. In a
// shared past, the server `to` reads the blocks of `from` up to `untilMs` as its own. Its kind is `fork` if `to` is a
// copy that runs beside its original. A partner is the other server of an HA pair. Equal labels are one (interned)
// object, so === compares them.
import { largest } from '../../../core/base/extremes.ts'
import { labelsEqual, type Labels } from '../../../core/model/labels.ts'
import { interned, storedLabelsOf, type HistoryBlock } from '../blocks/description.ts'
import type { Catalog } from '../catalog.ts'
import type { TimeRange } from '../block-choice.ts'
import type { Lineage, SharedPast } from './lineage.ts'
import { allTime, before, difference, intersection, rangeOf, union } from '../ranges.ts'
import { asReplica, kindOf, type HistoryIdentity } from '../sources.ts'

/**
 * Gives blocks and deletions the present labels of the storages that own them. This is the list for changing blocks.
 */
export function renamed(catalog: Catalog, { presentOf }: Lineage): Catalog {
  if (catalog.renames.length === 0) return catalog
  const deletions = catalog.deletions.map((deletion) => ({ ...deletion, owner: presentOf(deletion.owner) }))
  return { ...withBlocks(catalog, (block) => [relabelled(block, presentOf(block.labels))]), deletions }
}

/** The list as one server reads it. @param catalog from `renamed`. */
export function withSharedPast(catalog: Catalog, { shared }: Lineage, identity: HistoryIdentity): Catalog {
  if (shared.length === 0) return catalog
  const pasts = pastsOf(shared, identity)
  // The originals' deletions apply to the inherited blocks only if they were made before the fork
  const sharedBy = pasts.map(({ from, forkedMs }) => ({ labels: from, untilMs: forkedMs }))
  const repeated = repeatedTimes(catalog, shared, identity)
  return withBlocks(catalog, (block) => {
    const range = [rangeOf(block)]
    const past = pasts.find((one) => one.from === block.labels) ?? pastOfPartner(block.labels, pasts, identity)
    const skipped = repeated.get(block.labels) ?? []
    if (past === undefined) return skipped.length === 0 ? [block] : clipped(block, difference(range, skipped))
    const inherited = {
      ...relabelled(block, past.to),
      sharedBy: [{ labels: block.labels, untilMs: past.forkedMs }, ...sharedBy],
    }
    const times = before(past.untilMs + 1)
    return [
      ...clipped(inherited, intersection(range, times)),
      ...clipped(block, difference(range, [...times, ...skipped])),
    ]
  })
}

/**
 * For each other server: the times at which queries skip its blocks, because its original or a copy has the same
 * samples and is preferred. This server comes first, because it also has samples that are not uploaded yet. Next,
 * originals come before their copies.
 */
function repeatedTimes(
  { blocks }: Catalog,
  shared: readonly SharedPast[],
  identity: HistoryIdentity,
): Map<Labels, TimeRange[]> {
  const own = interned(identity.externalLabels)
  // A lower `rank` is preferred: this server, and then the others by the number of forks that they descend from
  const relatives = Array.from(new Set(shared.flatMap(({ from, to }) => [from, to])), (labels) => {
    const pasts = pastsOf(shared, { externalLabels: labels, replicaLabels: [] })
    return {
      labels,
      rank: labels === own ? -1 : pasts.filter(({ kind }) => kind === 'fork').length,
      times:
        labels === own
          ? [allTime]
          : union(blocks.flatMap((block) => (block.labels === labels ? [rangeOf(block)] : []))),
      /** By original: the time up to which it has the samples of that one. */
      untilMs: new Map([[labels, Infinity], ...pasts.map(({ from, untilMs }) => [from, untilMs] as const)]),
    }
  }).sort((a, b) => a.rank - b.rank)
  const repeated = relatives.map(({ labels, untilMs }, i) => {
    const times = relatives.slice(0, i).flatMap((preferred) => {
      // Up to this time both have the samples of a common original; not finite if there is none, or no end is known
      const commonMs = largest(
        Array.from(untilMs, ([original, ms]) => Math.min(ms, preferred.untilMs.get(original) ?? -Infinity)),
      )
      // While the original has not been seen, its copy uploads only the samples that the original lacks
      return Number.isFinite(commonMs) ? intersection(preferred.times, before(commonMs + 1)) : []
    })
    return [labels, times] as const
  })
  return new Map(repeated.filter(([labels]) => kindOf(labels, identity) === 'other'))
}

/**
 * The pasts that this server and its partners share, also through earlier copies and changes. `to` is always one of
 * these servers.
 */
export function pastsOf(shared: readonly SharedPast[], identity: HistoryIdentity): SharedPast[] {
  const own = interned(identity.externalLabels)
  // Queries merge the blocks of replicas anyway
  const usable = shared.filter(
    ({ kind, from }) => from !== own && (kind !== 'fork' || kindOf(from, identity) === 'other'),
  )
  const pasts = [
    ...usable.filter(({ to }) => to === own),
    ...usable.filter(({ to }) => kindOf(to, identity) === 'partner'),
  ]
  // Follows chains of copies: the loop also visits the pasts that it adds
  for (const later of pasts)
    for (const past of usable) {
      if (past.to !== later.from || pasts.some(({ from }) => from === past.from)) continue
      const kind = later.kind === 'fork' ? later.kind : past.kind
      const untilMs = Math.min(past.untilMs, later.untilMs)
      const forkedMs = Math.min(past.forkedMs, later.forkedMs)
      pasts.push({
        from: past.from,
        to: later.to,
        kind,
        untilMs,
        forkedMs,
        isRelated: past.isRelated && later.isRelated,
      })
    }
  return pasts
}

/**
 * A copy of one server of an HA pair also inherits the past of that server's partner. Otherwise queries would take the
 * partner's blocks for those of an unrelated server.
 */
function pastOfPartner(
  labels: Labels,
  pasts: readonly SharedPast[],
  identity: HistoryIdentity,
): SharedPast | undefined {
  const past = pasts.find(
    ({ kind, from }) => kind === 'fork' && kindOf(labels, { ...identity, externalLabels: from }) === 'partner',
  )
  const to = interned(asReplica(labels, identity))
  return past === undefined || labelsEqual(to, identity.externalLabels) ? undefined : { ...past, to }
}

function relabelled(block: HistoryBlock, labels: Labels): HistoryBlock {
  return labels === block.labels ? block : { ...block, labels, storedLabels: storedLabelsOf(block) }
}

/** One view of the block for each range, with only that time. */
function clipped(block: HistoryBlock, ranges: readonly TimeRange[]): HistoryBlock[] {
  return ranges.map(({ startMs, endMs }) => ({ ...block, minTime: startMs, maxTime: endMs + 1 }))
}

/** Replaces each block, in all lists of the catalog, by its parts. */
function withBlocks(catalog: Catalog, partsOf: (block: HistoryBlock) => HistoryBlock[]): Catalog {
  const parts = new Map([...catalog.entries, ...catalog.damaged].map(({ block }) => [block, partsOf(block)]))
  const divided = <T extends Readonly<{ block: HistoryBlock }>>(entries: readonly T[]): T[] =>
    entries.flatMap((entry) => parts.get(entry.block)!.map((block) => ({ ...entry, block })))
  return {
    ...catalog,
    entries: divided(catalog.entries).sort((a, b) => a.block.minTime - b.block.minTime),
    blocks: catalog.blocks.flatMap((block) => parts.get(block)!).sort((a, b) => a.minTime - b.minTime),
    damaged: divided(catalog.damaged),
  }
}
