// While the nodes of a hive have different configurations, each polls the others for their inventories: the targets and
// rule groups that they have. While all have the same configuration, only target-comparison.ts asks for them.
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

type Known = Readonly<{ checksum: number | null; inventory: Inventory }>

export class Inventories {
  readonly #own: NodeId
  readonly #bus: Bus
  readonly #items: () => readonly WorkItem[]
  readonly #onChange: () => void
  readonly #known = new Map<NodeId, Known>()
  readonly #polling = new Set<NodeId>()
  #nodes: readonly NodeId[] = []
  /**
   * The snapshot of this node's inventory that other nodes get. This node uses the same snapshot, so that all nodes
   * agree.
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
   * @param isOlder whether a node's version has no inventories.
   */
  poll(nodes: readonly NodeId[], isOlder: (node: NodeId) => boolean): void {
    this.#nodes = nodes
    for (const node of this.#known.keys()) if (!nodes.includes(node)) this.#known.delete(node)
    this.#listing = nodes.includes(this.#own) ? listingOf(this.#items()) : null
    if (this.#listing !== null && this.#listing.checksum !== this.#known.get(this.#own)?.checksum)
      this.#known.set(this.#own, knownOf(this.#listing))
    for (const node of nodes)
      if (node !== this.#own && !this.#polling.has(node)) void this.#refresh(node, isOlder(node))
  }

  async #refresh(node: NodeId, isOlder: boolean): Promise<void> {
    this.#polling.add(node)
    try {
      const known = await (isOlder ? inventoryOfOlder(this.#bus, node, this.of(node)) : this.#request(node))
      if (known === null || !this.#nodes.includes(node)) return
      this.#known.set(node, known)
      this.#onChange()
    } catch (thrown) {
      // The last inventory stays in use until the next poll
      if (!(thrown instanceof PromhiveError)) throw thrown
    } finally {
      this.#polling.delete(node)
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
    const keys = names.get(hashes[i]!)
    if (keys === undefined) names.set(hashes[i]!, [hashes[i + 1]!])
    else keys.push(hashes[i + 1]!)
  }
  return { names, keys: new Set(hashes.filter((_, i) => i % 2 === 1)) }
}
