// The facts about a node from which work-owner.ts decides who does what. Every node collects them about all nodes
// (actors/membership/work/work-assigner.ts), and decides by itself; it is called the deciding node below. An item is a
// target or a rule group. Its key selects its slot, a unit of work that the table assigns to a node, and its name
// identifies it even if its labels differ between nodes (work-item.ts).
import type { NodeId } from '../../src/core/model/ids.ts'
import type { WorkItem } from './work-item.ts'

/** The items of one node. */
export type Inventory = Readonly<{
  /** The key hashes for each name hash. There are several if targets of a job share a URL. */
  names: ReadonlyMap<number, readonly number[]>
  /** All key hashes. */
  keys: ReadonlySet<number>
}>

/**
 * Why a node takes no work.
 * - `left`: it was drained.
 * - `down`: it is unresponsive, or shutting down.
 * - `unheard`: no heartbeat has come from it, because the deciding node has started without NATS.
 * - `not-ready`: it is starting, its process must stop acting as a member, or its release is too old.
 * - `wrong-clock`: its clock disagrees with those of the other nodes.
 * - `full`: it can store no samples.
 * - `minority`: it is the deciding node, and waits until it reaches half of the members.
 */
export type Absence = 'left' | 'down' | 'unheard' | 'not-ready' | 'wrong-clock' | 'full' | 'minority'

/** The key hashes of the deciding node's targets that another node has lacked for a while. */
export type MissingTargets = ReadonlySet<number>

/** The facts that hold for any kind of work. */
export type NodeCondition = Readonly<{
  number: NodeId
  /** Undefined if it offers to work. */
  absence?: Absence | undefined
  /** Whether it can store no samples. It still offers to work while no other node can. */
  isFull?: boolean
  /** Whether it has taken no work for longer than a restart lasts. */
  isLongAbsent?: boolean
  /** Whether it is alive, but much slower than the other nodes. */
  isSlow?: boolean
}>

export type NodeFacts = NodeCondition &
  Readonly<{
    name: string
    formerNames?: readonly string[] | undefined
    /** The host in its address. */
    host: string
    missingTargets?: MissingTargets | undefined
    /** Null while all nodes have the same configuration. */
    inventory: Inventory | null
    /**
     * Jobs of which it may not know or reach all targets, or that it leaves to others because its new samples wait
     * behind older ones on its disk.
     */
    failingJobs: readonly string[]
  }>

/** The nodes that take work. Full nodes count only if there are no others, so that rules are still evaluated. */
export function candidatesOf<Node extends NodeCondition>(nodes: readonly Node[]): readonly Node[] {
  const offering = nodes.filter(({ absence }) => absence === undefined)
  return preferring(offering, ({ isFull }) => isFull !== true)
}

/**
 * Whether the planner gives a node slots of work. A node that responds but takes no work keeps its slots: others stand
 * in for it without a change of the table, and it gets the same items back.
 */
export function mayHoldSlots({ absence, isSlow }: NodeCondition): boolean {
  return absence !== 'left' && absence !== 'down' && isSlow !== true
}

/** Whether a node does not know a target, as a comparison of targets has shown. */
export function lacks({ missingTargets }: NodeFacts, { keyHash }: WorkItem): boolean {
  return missingTargets?.has(keyHash) === true
}

/** The nodes that pass the test, or all if none does. */
export function preferring<Node>(nodes: readonly Node[], isPreferred: (node: Node) => boolean): readonly Node[] {
  const preferred = nodes.filter(isPreferred)
  return preferred.length > 0 ? preferred : nodes
}
