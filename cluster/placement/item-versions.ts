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

export function placementOf(candidates: readonly NodeFacts[], item: Item): Placement {
  const { nameHash } = item
  // Every node has an item without a name, and a node without an inventory is assumed to have every item
  const hasName = ({ inventory }: NodeFacts): boolean =>
    nameHash === null || inventory === null || inventory.names.has(nameHash)
  return placementByVersion(candidates.filter(hasName), item)
}

/**
 * Chooses the key that selects an item's slot. All nodes must use the same version's key, or two nodes could each leave
 * a changed target to the other. A key that no candidate lacks belongs to an unchanged target. The other keys of the
 * name are treated as versions of one target, and the version of the first candidate wins.
 *
 * For example, node 1 has the keys A and B for a name, and node 2 has A and C. A is placed by itself, and both B and C
 * are placed by B.
 * @param nodesWithName the candidates that have the item's name.
 */
function placementByVersion(nodesWithName: readonly NodeFacts[], { nameHash, keyHash }: Item): Placement {
  const isChanged = (key: number): boolean => nodesWithName.some((candidate) => lacksKey(candidate, nameHash, key))
  if (!isChanged(keyHash)) return { holders: nodesWithName, key: keyHash }

  // For each node, its version of the changed target; undefined if it reports none
  const versions = nodesWithName.map((candidate) => keysForName(candidate, nameHash).find(isChanged))
  const key = versions.find((version) => version !== undefined)
  if (key === undefined) {
    // No inventory has this version yet, so the first key that any candidate reports for the name selects the slot
    const [firstReportedKey] = nodesWithName.flatMap((candidate) => keysForName(candidate, nameHash))
    return { holders: nodesWithName, key: firstReportedKey! }
  }

  // A candidate that reports no keys is assumed to have the item
  const holders = nodesWithName.filter(
    (candidate, i) => versions[i] !== undefined || keysForName(candidate, nameHash).length === 0,
  )
  return { holders, key }
}

/** Whether a candidate has the name only with other keys. */
export function lacksKey(candidate: NodeFacts, nameHash: number | null, keyHash: number): boolean {
  return keysForName(candidate, nameHash).length > 0 && !candidate.inventory!.keys.has(keyHash)
}

/** The keys that a node has for a name; empty if it lacks the name, reports no keys, or has no inventory. */
function keysForName({ inventory }: NodeFacts, nameHash: number | null): readonly number[] {
  if (nameHash === null) return []
  return inventory?.names.get(nameHash) ?? []
}
