// Records which nodes of a hive were drained (removed from it), for the replication of pushed groups. Members do not
// keep tombstones for a drained node, so if it returns, it may have groups that were deleted meanwhile. It must then
// reconcile: replace its groups by those of a member. Revisions of the hive's table order drains and reconciliations.
//
//   current ──a table lists the node as left──▶ drained ──a later table lists it as a member──▶ outdated ──reconciled──▶ current
//
// Only a current node gives its groups to others. The table alone cannot decide this: a node that was drained and
// restored while it was frozen never sees itself as left. So every node records the drains that it has seen, and sends
// them with its requests and responses.
import { hasLeft } from '../../../protocols/http/node-states.ts'
import type { Drains } from '../../../protocols/bus/peer-message.ts'
import type { ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { count, list, object, withDefault } from '../../core/base/shape.ts'
import type { NodeId } from '../../core/model/ids.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'

export type PushgatewayMembership = Readonly<{
  number: NodeId
  /** Whether this node was not a member before it started. */
  wasDrained: boolean
  table: Readonly<{ revision: number; nodes: readonly Pick<ClusterNode, 'number' | 'name' | 'state'>[] }>
}>
export type DrainRecordDependencies = Readonly<{
  membership: PushgatewayMembership
  disk: Disk
  path: string
  logger: Logger
}>

const fileFormat = {
  shape: object({
    drains: list(object({ node: count, revision: count })),
    reconciled: count,
    unsharedFrom: withDefault<number | undefined>(count, undefined),
  }),
}

/** No change has a lower version. */
const lowestVersion = 0

export class DrainRecord {
  readonly #deps: DrainRecordDependencies
  /** By node: the newest revision of the table that is known to list it as left. */
  readonly #drains = new Map<NodeId, number>()
  /** This node's groups are not outdated by drains up to this revision of the table. */
  #reconciledRevision = 0
  #unsharedFrom: number | undefined
  #needsWrite = false
  #hasWriteFailed = false

  constructor(deps: DrainRecordDependencies) {
    this.#deps = deps
    const { membership, disk, path, logger } = deps
    const { value: stored, problem } = readState(disk, path, fileFormat)
    if (problem !== null)
      logger.warn({ file: path, err: problem }, 'The record of drained nodes is damaged: starting a new one')

    if (stored !== null) {
      for (const { node, revision } of stored.drains) this.#drains.set(node, revision)
      this.#reconciledRevision = stored.reconciled
      this.#unsharedFrom = stored.unsharedFrom
    } else if (!membership.wasDrained) {
      // The groups may come from a single server or a backup, so assume that no member has any of them
      this.#unsharedFrom = lowestVersion
    }

    // The node has just rejoined, so its drain is recorded at the revision before the current one
    if (membership.wasDrained) this.learn([{ node: membership.number, revision: membership.table.revision - 1 }])
  }

  /**
   * All known drains. Like the queries below, it first records those in the current table, which may write the file.
   */
  get drains(): Drains {
    this.learn()
    return this.#toList()
  }

  /** Adds the drains that another node knows, and those in this node's table. */
  learn(drains: Drains = []): void {
    const { nodes, revision: currentRevision } = this.#deps.membership.table
    const drainsInTable = nodes.filter(hasLeft).map(({ number }) => ({ node: number, revision: currentRevision }))
    for (const { node, revision } of [...drains, ...drainsInTable]) {
      const knownRevision = this.#drains.get(node) ?? 0
      if (revision <= knownRevision) continue
      this.#drains.set(node, revision)
      this.#needsWrite = true
    }
    this.#writeIfChanged()
  }

  /** Whether a node is not a member, according to this node's table or a newer one. */
  isDrained(node: NodeId): boolean {
    this.learn()
    const drainRevision = this.#drains.get(node) ?? 0
    return drainRevision >= this.#deps.membership.table.revision
  }

  /** Whether this node may have groups that were deleted while it was drained. */
  get isOutdated(): boolean {
    return this.wasDrainedSince(this.#reconciledRevision)
  }

  /** Whether this node was drained in a table that is at least as new as this revision. */
  wasDrainedSince(revision: number): boolean {
    this.learn()
    const drainRevision = this.#drains.get(this.#deps.membership.number)
    return drainRevision !== undefined && drainRevision >= revision
  }

  /** Records that this node has compared its groups with those that the members had at this revision of the table. */
  markReconciled(revision: number): void {
    if (!this.isOutdated) return
    this.#reconciledRevision = revision
    this.#needsWrite = true
    this.#writeIfChanged()
  }

  /**
   * The lowest version of a change that this node has acknowledged although no member has stored it; undefined if there
   * is none.
   */
  get unsharedFrom(): number | undefined {
    return this.#unsharedFrom
  }

  set unsharedFrom(version: number | undefined) {
    if (version !== this.#unsharedFrom) this.#needsWrite = true
    this.#unsharedFrom = version
    this.#writeIfChanged()
  }

  #toList(): Drains {
    return Array.from(this.#drains, ([node, revision]) => ({ node, revision }))
  }

  /**
   * A node with a full disk must still serve the newest groups, so a failed write does not throw. It is retried later.
   */
  #writeIfChanged(): void {
    if (!this.#needsWrite) return
    const { disk, path, logger } = this.#deps
    try {
      writeState(disk, path, fileFormat, {
        drains: [...this.#toList()],
        reconciled: this.#reconciledRevision,
        unsharedFrom: this.#unsharedFrom,
      })
      this.#needsWrite = false
      this.#hasWriteFailed = false
    } catch (thrown) {
      if (!this.#hasWriteFailed)
        logger.warn({ file: path, err: messageOf(thrown) }, 'Cannot write the record of drained nodes')
      this.#hasWriteFailed = true
    }
  }
}
