// Finds the targets of this node that other nodes lack, for example because a script writes the files of `file_sd` on
// only one machine. The nodes that know such a target then share it (cluster/placement/work-owner.ts).
//
// Heartbeats carry a checksum of each node's targets. A round is one call of `compare`. A node's inventory, the hashes
// of its targets' keys (URL and labels), is fetched only if its checksum has differed from this node's for two rounds,
// and then at most once per round, however quickly the targets change.
import { sendRequest } from '../../../cluster/messaging.ts'
import type { Inventory, MissingTargets } from '../../../cluster/placement/node-facts.ts'
import type { WorkItem } from '../../../cluster/placement/work-item.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import type { NodeId } from '../../../src/core/model/ids.ts'
import { decodeListing } from '../inventories.ts'
import { viewDeadlineMs } from '../timers.ts'

export const compareEveryMs = 10_000
/**
 * A target counts as missing when this many successive inventories lack it. Nodes discover a removal at different
 * times, and the last one would otherwise take the target over, and report it as down.
 */
const confirmationsMin = 3

/** `checksum` is that of the node's targets. `isConfiguredAlike` says that it has this node's configuration. */
export type ComparedNode = Readonly<{ number: NodeId; checksum: number; isConfiguredAlike: boolean }>

export class TargetComparison {
  /** The checksum of this node's targets at the last round. */
  checksum = 0
  readonly #bus: Bus
  readonly #differences = new Map<NodeId, Difference>()

  constructor(bus: Bus) {
    this.#bus = bus
  }

  /**
   * The targets of this node that another node lacks. The set stays the same object until its content changes. It is
   * kept while that node is down, so that its restart does not give it targets that it lacks.
   */
  missingOn(node: NodeId): MissingTargets | undefined {
    return this.#differences.get(node)?.missing
  }

  /** To be called every `compareEveryMs`, with this node's targets and the other nodes that take work. */
  async compare(targets: readonly WorkItem[], others: readonly ComparedNode[]): Promise<void> {
    // A sum does not depend on the order of the targets. `>>> 0` keeps it to 32 bits
    this.checksum = targets.reduce((sum, { keyHash }) => (sum + keyHash) >>> 0, 0)
    await Promise.all(others.map((node) => this.#compareWith(node, targets)))
  }

  async #compareWith(node: ComparedNode, targets: readonly WorkItem[]): Promise<void> {
    if (node.checksum === this.checksum) {
      this.#differences.delete(node.number)
      return
    }

    const difference = this.#differences.getOrInsertComputed(node.number, () => new Difference())

    const inputs = [this.checksum, node.checksum, node.isConfiguredAlike].join()
    const isUnchanged = inputs === difference.confirmedInputs
    difference.rounds++
    // Nodes discover a change at slightly different times, so most differences last only one round
    const isFirstRound = difference.rounds === 1
    if (isFirstRound || isUnchanged) return

    try {
      // A request without a known checksum always gets a listing, which is the encoded inventory
      const knownChecksum = null
      const listing = await sendRequest(this.#bus, subjects.inventory(node.number), knownChecksum, viewDeadlineMs)
      const isConfirmed = difference.update(targets, decodeListing(listing!), node)
      difference.confirmedInputs = isConfirmed ? inputs : null
    } catch (thrown) {
      // The last result stays in use until the next round
      if (!(thrown instanceof PromhiveError)) throw thrown
    }
  }
}

/** Whether a target has a local address, such as localhost:9100, or names its node in a label. */
function isTiedToMachine({ local, nodeLabel }: WorkItem): boolean {
  return local !== undefined || nodeLabel !== undefined
}

/** What one other node lacks. */
class Difference {
  /** The key hashes of the targets whose absence is confirmed. */
  missing: MissingTargets | undefined
  /** The number of successive rounds with different checksums. */
  rounds = 0
  /** The inputs of the last comparison, if it left no target unconfirmed. The same inputs need no new inventory. */
  confirmedInputs: string | null = null
  /** By key hash: the number of successive inventories that lacked the target. */
  #confirmations = new Map<number, number>()

  /** Returns false while a target awaits confirmation. */
  update(targets: readonly WorkItem[], { keys }: Inventory, node: ComparedNode): boolean {
    // While configurations differ, the polls of inventories.ts show who has a target. Only targets that are tied to a
    // machine are compared here then, and those that the node already lacked before.
    const isCompared = (target: WorkItem): boolean =>
      node.isConfiguredAlike || isTiedToMachine(target) || this.#confirmations.has(target.keyHash)
    const lacking = targets.filter((target) => !keys.has(target.keyHash) && isCompared(target))

    const previousCounts = this.#confirmations
    this.#confirmations = new Map(lacking.map(({ keyHash }) => [keyHash, (previousCounts.get(keyHash) ?? 0) + 1]))

    const confirmed = lacking.filter(({ keyHash }) => this.#confirmations.get(keyHash)! >= confirmationsMin)
    const missing = new Set(confirmed.map(({ keyHash }) => keyHash))

    const hasChanged = missing.symmetricDifference(this.missing ?? new Set()).size > 0
    if (hasChanged) this.missing = missing
    return confirmed.length === lacking.length
  }
}
