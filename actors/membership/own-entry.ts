// Keeps this node's entry in the table up to date: its incarnation, its memory, its protocol number, whether it
// receives writes, its retention rules, and the address and certificate by which others reach it.
//
// The incarnation identifies the current run of the node's process.
import { nodeOf, type ClusterTable, type Incarnation, type StatedRules } from '../../protocols/bus/cluster-table.ts'
import { currentProtocol } from '../../protocols/bus/protocol.ts'
import { headBytesOf, reachedBy, type MembershipOptions, type ReachedBy } from './joining.ts'
import type { Membership } from './membership.ts'
import type { LocalTable } from './local-table.ts'
import { heartbeatEveryMs } from './timers.ts'

type OwnEntryDependencies = Readonly<{
  membership: Pick<Membership, 'number' | 'table' | 'fence'>
  localTable: LocalTable
  /** Null until the storage is open. The entry keeps its previous incarnation until then. */
  incarnation: () => Incarnation | null
}>

export class OwnEntry {
  readonly #options: MembershipOptions
  readonly #deps: OwnEntryDependencies
  /** The node's memory for series; 0 for no limit. */
  readonly #headBytes: number
  #isPublishing = false
  #hasReceivedWrite = false
  #retentionRules: StatedRules | undefined

  constructor(options: MembershipOptions, deps: OwnEntryDependencies) {
    this.#options = options
    this.#deps = deps
    this.#headBytes = headBytesOf(options)
  }

  /**
   * Notes that this node has received remote write or OTLP. The first call starts to publish at once, because a later
   * partition would hide the fact from other nodes.
   */
  noteReceivedWrite(): void {
    if (this.#hasReceivedWrite) return
    this.#hasReceivedWrite = true
    void this.publish()
  }

  /** Publishes a digest of this node's retention rules and their state; undefined if it has none. */
  stateRetentionRules(rules: StatedRules | undefined): void {
    if (isSameRules(rules, this.#retentionRules)) return
    this.#retentionRules = rules
    void this.publish()
  }

  /** Writes the entry if it is outdated. If NATS is unavailable, the next call tries again. */
  async publish(): Promise<void> {
    if (this.#isPublishing) return
    const { membership, localTable } = this.#deps
    const endpoint = reachedBy(this.#options)
    if (this.#neededChange(membership.table, endpoint) === null) return

    this.#isPublishing = true
    await localTable.change((table) => this.#neededChange(table, endpoint), heartbeatEveryMs).catch(() => {})
    this.#isPublishing = false
  }

  /** The change that brings the entry up to date; null if none is needed or allowed. */
  #neededChange(table: ClusterTable, { address, certificate }: ReachedBy): Partial<ClusterTable> | null {
    const { number, fence } = this.#deps.membership
    const entry = nodeOf(table, number)
    // `fence` is set once this process must stop acting as a member
    if (entry === undefined || fence !== null) return null

    const reads = currentProtocol
    const headBytes = this.#headBytes
    const incarnation = this.#deps.incarnation() ?? entry.incarnation
    const receivesWrites = this.#hasReceivedWrite || entry.receivesWrites
    const retentionRules = this.#retentionRules
    const isCurrent =
      entry.address === address &&
      entry.certificate === certificate &&
      entry.reads === reads &&
      entry.headBytes === headBytes &&
      entry.receivesWrites === receivesWrites &&
      isSameRules(entry.retentionRules, retentionRules) &&
      entry.incarnation?.id === incarnation?.id
    if (isCurrent) return null

    const updated = { ...entry, address, certificate, reads, headBytes, receivesWrites, retentionRules, incarnation }
    return { nodes: table.nodes.map((node) => (node === entry ? updated : node)) }
  }
}

function isSameRules(a: StatedRules | undefined, b: StatedRules | undefined): boolean {
  return (
    a?.digest === b?.digest &&
    a?.isInForce === b?.isInForce &&
    a?.isCancelled === b?.isCancelled &&
    a?.hasOtherFile === b?.hasOtherFile
  )
}
