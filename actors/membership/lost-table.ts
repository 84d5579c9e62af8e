// Restores the hive's table when this node's NATS servers do not have it. Either NATS has lost its data, or the hive
// has moved to other servers, so the node counts as partitioned and queries the other members by HTTP. If none of them
// is connected to servers with the table, this node writes its saved table to NATS. The write also replaces the table
// of a younger hive of the same name, whose nodes then join this one.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { smallest } from '../../src/core/base/extremes.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { isOlder } from '../../protocols/bus/cluster-table.ts'
import { revisionsAhead, type LocalTable } from './local-table.ts'
import { heartbeatsPerTableRead, unresponsiveMs } from './timers.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

/** What the other members have said about their connection to NATS. */
export type OtherMembers = Readonly<{
  /** The number of members whose NATS servers have the table. */
  connectedToNats: number
  /** The members that did not respond by HTTP. */
  unresponsive: readonly NodeId[]
  /**
   * For each member whose NATS servers lack the table, the members whose heartbeats it receives. Each such group is on
   * one NATS cluster.
   */
  groups: readonly (readonly NodeId[])[]
}>

/** Queries all other members by HTTP, and adopts the newest table among theirs. */
export type FindOthers = () => Promise<OtherMembers>

type LostTableDependencies = Readonly<{
  clock: Clock
  logger: Logger
  /** Whether the table is expected to be missing, because NATS moves to new servers. */
  isNatsMoving: () => boolean
}>

/** How long unresponsive members delay a restore, since they may be connected to servers that have the table. */
const restoreDelayMsMax = 3 * unresponsiveMs

/** A deadline with which a change of the table is not retried when NATS is unavailable. */
const noRetryMs = 0

export class LostTable {
  readonly #localNode: NodeId
  /** The time of each member's last heartbeat that arrived while the table was missing. */
  readonly #heartbeatArrivalsMs = new Map<number, number>()
  readonly #localTable: LocalTable
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #isNatsMoving: () => boolean
  /** Counts the polls while NATS has the table. Only every few of them read it. */
  #pollsWithTable = 0
  #isPolling = false
  #hasWarned = false
  /** When a restore last seemed unnecessary: NATS had the table, or the hive seemed to be on other servers. */
  #lostSinceMs: number

  constructor(localNode: NodeId, localTable: LocalTable, { clock, logger, isNatsMoving }: LostTableDependencies) {
    this.#localNode = localNode
    this.#localTable = localTable
    this.#clock = clock
    this.#logger = logger
    this.#isNatsMoving = isNatsMoving
    this.#lostSinceMs = clock.monotonicMs()
  }

  noteHeartbeat(node: NodeId): void {
    this.#heartbeatArrivalsMs.set(node, this.#clock.monotonicMs())
  }

  /** The members that are connected to the same NATS servers as this node. */
  get nodesOnSameServers(): number[] {
    const sinceMs = this.#clock.monotonicMs() - unresponsiveMs
    const recent = [...this.#heartbeatArrivalsMs].filter(([, arrivedMs]) => arrivedMs > sinceMs)
    return recent.map(([node]) => node).sort((a, b) => a - b)
  }

  /**
   * To be called with every heartbeat. Rejects only because of a bug.
   * @param findOthers null until this node can send requests to the others. The table is not restored before then.
   */
  async poll(findOthers: FindOthers | null): Promise<void> {
    if (this.#isPolling) return

    // While NATS has the table, an occasional read is enough to notice its loss
    if (!this.#localTable.isMissing) {
      this.#pollsWithTable++
      if (this.#pollsWithTable % heartbeatsPerTableRead !== 0) return
    }

    this.#isPolling = true
    try {
      await this.#readAndRepair(findOthers)
    } catch (thrown) {
      // If NATS did not respond, a later poll tries again.
      if (!(thrown instanceof PromhiveError)) throw thrown
    } finally {
      this.#isPolling = false
    }
  }

  async #readAndRepair(findOthers: FindOthers | null): Promise<void> {
    const localTable = this.#localTable
    const ownTable = localTable.table!
    const inNats = await localTable.refresh()
    if (inNats !== null) {
      this.#lostSinceMs = this.#clock.monotonicMs()
      this.#hasWarned = false

      const lacksShards = inNats.rows.length < ownTable.rows.length
      const lacksLatestChanges = inNats.revision < ownTable.revision || lacksShards
      // An empty change writes this node's newer table back. If that fails, a later poll tries again.
      if (lacksLatestChanges) await localTable.change(() => ({}), noRetryMs)
      return
    }

    if (!this.#hasWarned && !this.#isNatsMoving())
      this.#logger.warn(
        { hive: ownTable.hive },
        'These NATS servers do not have the table of the hive: asking the other members whether the hive has moved',
      )
    this.#hasWarned = true
    if (findOthers === null) return

    const others = await findOthers()
    if (this.#isHiveElsewhere(others)) this.#lostSinceMs = this.#clock.monotonicMs()
    else if (this.#isRestoreDue(others)) await this.#restore()
  }

  #isHiveElsewhere({ connectedToNats, groups }: OtherMembers): boolean {
    // If the members are spread over several NATS clusters without a table, only the largest group restores it.
    const ownGroup = this.nodesOnSameServers
    return connectedToNats > 0 || groups.some((group) => !group.includes(this.#localNode) && outranks(group, ownGroup))
  }

  #isRestoreDue({ unresponsive }: OtherMembers): boolean {
    const lostForMs = this.#clock.monotonicMs() - this.#lostSinceMs
    const waitsForUnresponsive = unresponsive.length > 0 && lostForMs < restoreDelayMsMax
    // Until its own heartbeats come back, this node cannot know who else is in its group
    const hearsOwnHeartbeats = this.nodesOnSameServers.includes(this.#localNode)
    return hearsOwnHeartbeats && !waitsForUnresponsive
  }

  async #restore(): Promise<void> {
    const localTable = this.#localTable
    // Another node may have restored the table meanwhile.
    if (!localTable.isMissing) return

    // NATS may have the table of another hive with the same name. Only the older hive may replace the other's table.
    const table = localTable.table!
    const { otherHiveTable } = localTable
    if (otherHiveTable !== null && !isOlder(table, otherHiveTable)) return

    // The revision leaps ahead, so that the restored table wins over any later change to the old one
    const wasWritten = await localTable.create({ ...table, revision: table.revision + revisionsAhead })
    if (!wasWritten) return

    if (this.#isNatsMoving())
      this.#logger.info({ hive: table.hive }, 'Wrote the table of the hive to the new NATS servers')
    else this.#logger.warn({ hive: table.hive }, 'NATS has lost the table of the hive: restoring it from this node')
  }
}

/** The larger group wins, and the lowest node number breaks a tie. */
function outranks(group: readonly number[], other: readonly number[]): boolean {
  return group.length === other.length ? smallest(group) < smallest(other) : group.length > other.length
}
