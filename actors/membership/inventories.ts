// While the nodes of a hive have different configurations, each polls the others for their inventories: the targets and rule groups that
// they have. While all have the same configuration, nothing is sent.
import type { NodeId } from '../../src/model/ids.ts'
import { crc32c } from '../../src/base/crc32c.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import type { Bus } from '../../cluster/ports.ts'
import { groupItem, targetItem, type Inventory, type WorkItem } from '../../cluster/placement/work-owner.ts'
import { channels, statusSubject, type Channel } from '../../protocols/bus/control.ts'
import { viewDeadlineMs } from './timers.ts'

/**
 * Pairs of name hash and key hash, and their checksum. A request has the checksum that the requester knows; if equal, the response is null.
 */
type Listing = Readonly<{ checksum: number; hashes: Uint32Array }>
type Known = Readonly<{ checksum: number | null; inventory: Inventory }>

const subjectOf = (node: NodeId): string => `hive.inventory.${node}`

export class Inventories {
  readonly #own: NodeId
  readonly #bus: Bus
  readonly #items: () => readonly WorkItem[]
  readonly #onChange: () => void
  readonly #known = new Map<NodeId, Known>()
  readonly #polling = new Set<NodeId>()
  #nodes: readonly NodeId[] = []
  /** What other nodes are sent. This node goes by the same snapshot, so that all agree. */
  #listing: Listing | null = null
  readonly stop: () => void

  /** @param onChange called when another node's inventory has arrived. */
  constructor(own: NodeId, bus: Bus, items: () => readonly WorkItem[], onChange: () => void) {
    this.#own = own
    this.#bus = bus
    this.#items = items
    this.#onChange = onChange
    this.stop = bus.subscribe(subjectOf(own), ({ body }, reply) => {
      const listing = this.#listing ?? listingOf(items())
      reply.send({ body: listing.checksum === body ? null : listing })
    })
  }

  /** Null if the node is not polled, or has not responded yet. */
  of(node: NodeId): Inventory | null {
    return this.#known.get(node)?.inventory ?? null
  }

  /** Refreshes the inventories of these nodes, and forgets all others. @param isOlder whether a node's version has no inventories. */
  poll(nodes: readonly NodeId[], isOlder: (node: NodeId) => boolean): void {
    this.#nodes = nodes
    for (const node of this.#known.keys()) if (!nodes.includes(node)) this.#known.delete(node)
    this.#listing = nodes.includes(this.#own) ? listingOf(this.#items()) : null
    if (this.#listing !== null && this.#listing.checksum !== this.#known.get(this.#own)?.checksum)
      this.#known.set(this.#own, knownOf(this.#listing))
    for (const node of nodes) if (node !== this.#own && !this.#polling.has(node)) void this.#refresh(node, isOlder(node))
  }

  async #refresh(node: NodeId, isOlder: boolean): Promise<void> {
    this.#polling.add(node)
    try {
      const known = await (isOlder ? this.#requestRunning(node) : this.#request(node))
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
    const { body } = await this.#bus.request(subjectOf(node), { body: this.#known.get(node)?.checksum ?? null }, viewDeadlineMs)
    return body === null ? null : knownOf(body as Listing)
  }

  /**
   * Builds the inventory of an older node from its status pages. They list only what it runs, which is all that others must leave to it.
   */
  async #requestRunning(node: NodeId): Promise<Known | null> {
    const inventory = new Map<number, null>()
    const add = async <T>({ name }: Channel<null, readonly T[]>, itemOf: (one: T) => WorkItem): Promise<void> => {
      for await (const { body } of this.#bus.stream(statusSubject(node, name), { body: null }, viewDeadlineMs))
        for (const one of body as readonly T[]) inventory.set(itemOf(one).nameHash!, null)
    }
    await add(channels.ruleGroups, groupItem)
    await add(channels.activeTargets, ({ scrapePool, scrapeUrl }) => targetItem(scrapePool, { url: scrapeUrl, key: '' }))
    const before = this.of(node)
    return before?.size === inventory.size && [...inventory.keys()].every((hash) => before.has(hash)) ? null : { checksum: null, inventory }
  }
}

function listingOf(items: readonly WorkItem[]): Listing {
  const hashes = Uint32Array.from(items.flatMap(({ nameHash, keyHash }) => [nameHash!, keyHash]))
  return { checksum: crc32c(new Uint8Array(hashes.buffer)), hashes }
}

function knownOf({ checksum, hashes }: Listing): Known {
  const inventory = new Map<number, number>()
  for (let i = 0; i < hashes.length; i += 2) inventory.set(hashes[i]!, hashes[i + 1]!)
  return { checksum, inventory }
}
