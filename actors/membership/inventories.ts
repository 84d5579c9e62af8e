// While the nodes of a hive have different configurations, each polls the others for their inventories: the targets and
// rule groups that they have. While all have the same configuration, only target-comparison.ts asks for them.
//
// An inventory travels as a listing: for each target or rule group, the hash of its name and then the hash of its key
// (cluster/placement/work-item.ts). The name identifies it across configurations, and the key also covers a target's
// labels. A request has the checksum of the listing that the requester already has. If that listing is still current,
// the response is null.
import type { NodeId } from '../../src/core/model/ids.ts'
import { crc32c } from '../../src/core/base/crc32c.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Bus } from '../../cluster/ports.ts'
import { subjects, type InventoryListing } from '../../protocols/bus/subjects.ts'
import { sendRequest, serve } from '../../cluster/messaging.ts'
import type { Inventory } from '../../cluster/placement/node-facts.ts'
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import { viewDeadlineMs } from './timers.ts'

/** `checksum` is that of the listing. */
type CachedInventory = Readonly<{ checksum: number; inventory: Inventory }>

export class Inventories {
  readonly #localNode: NodeId
  readonly #bus: Bus
  readonly #ownItems: () => readonly WorkItem[]
  readonly #onChange: () => void
  readonly #cached = new Map<NodeId, CachedInventory>()
  /** The nodes to which a request is in progress. */
  readonly #refreshingNodes = new Set<NodeId>()
  #polledNodes: readonly NodeId[] = []
  /**
   * The snapshot of this node's inventory that other nodes get. This node uses the same snapshot, so that all nodes
   * agree. Null unless this node is among the polled ones.
   */
  #ownListing: InventoryListing | null = null
  /** Stops responding to the requests of other nodes. */
  readonly stop: () => void

  /** @param onChange called when another node's inventory has arrived. */
  constructor(localNode: NodeId, bus: Bus, items: () => readonly WorkItem[], onChange: () => void) {
    this.#localNode = localNode
    this.#bus = bus
    this.#ownItems = items
    this.#onChange = onChange
    this.stop = serve(bus, subjects.inventory(localNode), (knownChecksum) => {
      const listing = this.#ownListing ?? encodeListing(items())
      return listing.checksum === knownChecksum ? null : listing
    })
  }

  /** Null if the node is not polled, or has not responded yet. */
  get(node: NodeId): Inventory | null {
    return this.#cached.get(node)?.inventory ?? null
  }

  /** Refreshes the inventories of these nodes, and forgets all others. */
  poll(nodes: readonly NodeId[]): void {
    this.#polledNodes = nodes
    for (const node of this.#cached.keys()) if (!nodes.includes(node)) this.#cached.delete(node)

    this.#ownListing = nodes.includes(this.#localNode) ? encodeListing(this.#ownItems()) : null
    if (this.#ownListing !== null && this.#ownListing.checksum !== this.#cached.get(this.#localNode)?.checksum)
      this.#cached.set(this.#localNode, toCacheEntry(this.#ownListing))

    for (const node of nodes) if (node !== this.#localNode && !this.#refreshingNodes.has(node)) void this.#refresh(node)
  }

  async #refresh(node: NodeId): Promise<void> {
    this.#refreshingNodes.add(node)
    try {
      const changed = await this.#request(node)
      // A later poll may have dropped the node while the request was in progress
      if (changed === null || !this.#polledNodes.includes(node)) return
      this.#cached.set(node, changed)
      this.#onChange()
    } catch (thrown) {
      // The last inventory stays in use until the next poll
      if (!(thrown instanceof PromhiveError)) throw thrown
    } finally {
      this.#refreshingNodes.delete(node)
    }
  }

  /** Null if nothing has changed. */
  async #request(node: NodeId): Promise<CachedInventory | null> {
    const knownChecksum = this.#cached.get(node)?.checksum ?? null
    const listing = await sendRequest(this.#bus, subjects.inventory(node), knownChecksum, viewDeadlineMs)
    return listing === null ? null : toCacheEntry(listing)
  }
}

function encodeListing(items: readonly WorkItem[]): InventoryListing {
  const hashes = Uint32Array.from(items.flatMap(({ nameHash, keyHash }) => [nameHash!, keyHash]))
  return { checksum: crc32c(new Uint8Array(hashes.buffer)), hashes }
}

function toCacheEntry(listing: InventoryListing): CachedInventory {
  return { checksum: listing.checksum, inventory: decodeListing(listing) }
}

/** One name has several keys if targets of a job share a URL. */
export function decodeListing({ hashes }: InventoryListing): Inventory {
  const keysByName = new Map<number, number[]>()
  for (let i = 0; i < hashes.length; i += 2) {
    const nameHash = hashes[i]!
    const keyHash = hashes[i + 1]!
    const keys = keysByName.get(nameHash)
    if (keys === undefined) keysByName.set(nameHash, [keyHash])
    else keys.push(keyHash)
  }
  const keyHashes = hashes.filter((_, i) => i % 2 === 1)
  return { names: keysByName, keys: new Set(keyHashes) }
}
