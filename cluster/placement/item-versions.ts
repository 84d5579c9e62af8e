// Finds the nodes that have an item (a target or rule group) while their configurations differ. Candidates are the
// nodes that take work.
//
// Each item has a key, whose hash selects its slot, and a name. A target's key is its URL and labels, and its name is
// its job and URL. While a change of labels is rolled out, nodes know one target under different keys (its versions).
// They then match the versions by name in each other's inventories (the lists of their items), so that all choose the
// same owner.
import type { NodeFacts } from './node-facts.ts'

type Item = Readonly<{ nameHash: number | null; keyHash: number }>
/** The candidates that have a version of an item, and the key that selects its slot. */
type Placement = Readonly<{ holders: readonly NodeFacts[]; key: number }>

/**
 * @param usesFullKeys whether a candidate of an older release also puts a target's scrape options into its key (a full
 * key), so that all must.
 */
export function placementOf(
  candidates: readonly NodeFacts[],
  item: Item,
  { usesFullKeys }: Readonly<{ usesFullKeys: boolean }>,
): Placement {
  const { nameHash, keyHash } = item
  // Every node has an item without a name, and a node without an inventory is assumed to have every item
  const named = candidates.filter(
    ({ inventory }) => nameHash === null || inventory === null || inventory.names.has(nameHash),
  )
  if (!usesFullKeys) return placementByVersion(named, item)

  // An older node that places by full keys knows only the last key of each name, so all nodes use that key
  const lastKeys = named.flatMap((one) => keysOf(one, nameHash).slice(-1))
  return { holders: named, key: lastKeys[0] ?? keyHash }
}

/**
 * Chooses the key that selects an item's slot. All nodes must use the same version's key, or two nodes could each leave
 * a changed target to the other. A key that no candidate lacks belongs to an unchanged target. The other keys of the
 * name are treated as versions of one target, and the version of the first candidate wins.
 *
 * For example, node 1 has the keys A and B for a name, and node 2 has A and C. A is placed by itself, and both B and C
 * are placed by B.
 * @param named the candidates that have the item's name.
 */
function placementByVersion(named: readonly NodeFacts[], { nameHash, keyHash }: Item): Placement {
  const isChanged = (key: number): boolean => named.some((one) => lacksKey(one, nameHash, key))
  if (!isChanged(keyHash)) return { holders: named, key: keyHash }

  const versions = named.map((one) => keysOf(one, nameHash).find(isChanged))
  const key = versions.find((version) => version !== undefined)
  // No inventory has this version yet, so the first key that any candidate reports for the name selects the slot
  if (key === undefined) return { holders: named, key: named.flatMap((one) => keysOf(one, nameHash)[0] ?? [])[0]! }
  // A candidate that reports no keys is assumed to have the item
  return { holders: named.filter((one, i) => versions[i] !== undefined || keysOf(one, nameHash).length === 0), key }
}

/** Whether a candidate has the name only with other keys. */
export function lacksKey(candidate: NodeFacts, nameHash: number | null, keyHash: number): boolean {
  return keysOf(candidate, nameHash).length > 0 && !candidate.inventory!.keys.has(keyHash)
}

/** The keys that a node has for a name; empty if it lacks the name, reports no keys, or has no inventory. */
function keysOf({ inventory }: NodeFacts, nameHash: number | null): readonly number[] {
  return (nameHash === null ? undefined : inventory?.names.get(nameHash)) ?? []
}
