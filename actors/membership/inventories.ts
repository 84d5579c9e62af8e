// While the nodes of a hive have different configurations, each polls the others for their inventories: the targets and
// rule groups that they have. While all have the same configuration, only target-comparison.ts asks for them.
//
// An inventory travels as a listing: for each target or rule group, the hash of its name and then the hash of its key
// (cluster/placement/work-item.ts). A request has the checksum of the last listing, which is not sent again.
import type { NodeId } from '../../src/model/ids.ts'
import { crc32c } from '../../src/base/crc32c.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { Bus } from '../../cluster/ports.ts'
import { subjects, type InventoryListing } from '../../protocols/bus/subjects.ts'
import { sendRequest, serve } from '../../cluster/messaging.ts'
import type { Inventory } from '../../cluster/placement/node-facts.ts'
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import { inventoryOfOlder } from './older-nodes.ts'
import { viewDeadlineMs } from './timers.ts'

/** `checksum` is that of the listing; null for a node of release 0.1, which sends no listings. */
type Known = Readonly<{ checksum: number | null; inventory: Inventory }>

export class Inventories {
  readonly #own: NodeId
  readonly #bus: Bus
  readonly #items: () => readonly WorkItem[]
  readonly #onChange: () => void
  readonly #known = new Map<NodeId, Known>()
  readonly #awaitedNodes = new Set<NodeId>()
  #polledNodes: readonly NodeId[] = []
  /**
   * The snapshot of this node's inventory that other nodes get. This node uses the same snapshot, so that all nodes
   * agree. Null unless this node is among the polled ones.
   */
  #listing: InventoryListing | null = null
  readonly stop: () => void

  /** @param onChange called when another node's inventory has arrived. */
  constructor(own: NodeId, bus: Bus, items: () => readonly WorkItem[], onChange: () => void) {
    this.#own = own
    this.#bus = bus
    this.#items = items
    this.#onChange = onChange
    this.stop = serve(bus, subjects.inventory(own), (knownChecksum) => {
      const listing = this.#listing ?? listingOf(items())
      return listing.checksum === knownChecksum ? null : listing
    })
  }

  /** Null if the node is not polled, or has not responded yet. */
  of(node: NodeId): Inventory | null {
    return this.#known.get(node)?.inventory ?? null
  }

  /**
   * Refreshes the inventories of these nodes, and forgets all others.
   * @param sendsNoListing true for nodes of release 0.1, whose inventories are built from their status pages.
   */
  poll(nodes: readonly NodeId[], sendsNoListing: (node: NodeId) => boolean): void {
    this.#polledNodes = nodes
    for (const node of this.#known.keys()) if (!nodes.includes(node)) this.#known.delete(node)

    this.#listing = nodes.includes(this.#own) ? listingOf(this.#items()) : null
    if (this.#listing !== null && this.#listing.checksum !== this.#known.get(this.#own)?.checksum)
      this.#known.set(this.#own, knownOf(this.#listing))

    for (const node of nodes)
      if (node !== this.#own && !this.#awaitedNodes.has(node)) void this.#refresh(node, sendsNoListing(node))
  }

  async #refresh(node: NodeId, sendsNoListing: boolean): Promise<void> {
    this.#awaitedNodes.add(node)
    try {
      const known = await (sendsNoListing ? inventoryOfOlder(this.#bus, node, this.of(node)) : this.#request(node))
      if (known === null || !this.#polledNodes.includes(node)) return
      this.#known.set(node, known)
      this.#onChange()
    } catch (thrown) {
      // The last inventory stays in use until the next poll
      if (!(thrown instanceof PromhiveError)) throw thrown
    } finally {
      this.#awaitedNodes.delete(node)
    }
  }

  /** Null if nothing has changed. */
  async #request(node: NodeId): Promise<Known | null> {
    const listing = await sendRequest(
      this.#bus,
      subjects.inventory(node),
      this.#known.get(node)?.checksum ?? null,
      viewDeadlineMs,
    )
    return listing === null ? null : knownOf(listing)
  }
}

function listingOf(items: readonly WorkItem[]): InventoryListing {
  const hashes = Uint32Array.from(items.flatMap(({ nameHash, keyHash }) => [nameHash!, keyHash]))
  return { checksum: crc32c(new Uint8Array(hashes.buffer)), hashes }
}

function knownOf(listing: InventoryListing): Known {
  return { checksum: listing.checksum, inventory: inventoryOf(listing) }
}

export function inventoryOf({ hashes }: InventoryListing): Inventory {
  const names = new Map<number, number[]>()
  for (let i = 0; i < hashes.length; i += 2) {
    const nameHash = hashes[i]!
    const keyHash = hashes[i + 1]!
    const keys = names.get(nameHash)
    if (keys === undefined) names.set(nameHash, [keyHash])
    else keys.push(keyHash)
  }
  return { names, keys: new Set(hashes.filter((_, i) => i % 2 === 1)) }
}
