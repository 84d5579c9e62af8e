// This process as an incarnation of its node: one run, which is numbered by its epoch. Two processes may run as the
// same node, for example on copies of one data directory. Each start therefore chooses a higher epoch, and the process
// with the highest one supersedes the others.
import type { ClusterNode, Incarnation } from '../../protocols/bus/cluster-table.ts'
import { hasLeft } from '../../protocols/http/node-states.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { readEpoch, writeEpoch } from './identity.ts'
import { randomHex, type MembershipDependencies } from './joining.ts'
import { partitionedMs } from './timers.ts'

/** The newest epochs that earlier processes have left behind, and how the last one on this data directory ended. */
type EarlierRuns = Readonly<{ epochInTable: number; epochInReplicas: number; hasEndedCleanly: boolean }>

/** The random id distinguishes two processes that have chosen the same epoch. */
const idBytes = 4

export class OwnIncarnation {
  readonly #directory: string
  readonly #startMs: number
  readonly #deps: MembershipDependencies
  #current: Incarnation | null = null
  /** Whether an earlier process of this node may still be running, on another copy of the data directory. */
  #mayHavePredecessor = false
  /** The epoch that the data directory had before `begin`; 0 in a new one. */
  previousEpoch = 0

  /** @param startMs when this process began to send heartbeats, by the monotonic clock. */
  constructor(directory: string, startMs: number, deps: MembershipDependencies) {
    this.#directory = directory
    this.#startMs = startMs
    this.#deps = deps
  }

  /** Null before `begin`. Until then, this process neither supersedes another nor can be superseded. */
  get current(): Incarnation | null {
    return this.#current
  }

  /**
   * Chooses an epoch above all known ones and the Unix time in seconds. To be called only when the storage is open,
   * because a process that fails to start must not supersede one that is running.
   */
  begin({ epochInTable, epochInReplicas, hasEndedCleanly }: EarlierRuns): void {
    const { disk, clock, random } = this.#deps
    const epochOnDisk = readEpoch(disk, this.#directory)
    this.previousEpoch = epochOnDisk
    const hasRunOnOtherDisk = epochInTable > epochOnDisk
    const mayBeCopyOfRunningNode = epochOnDisk > 0 && !hasEndedCleanly
    if (hasRunOnOtherDisk || mayBeCopyOfRunningNode) this.#mayHavePredecessor = true

    const unixSeconds = Math.floor(clock.nowMs() / 1000)
    const epoch = Math.max(epochOnDisk, epochInTable, epochInReplicas, unixSeconds) + 1
    writeEpoch(disk, this.#directory, epoch)
    this.#current = { epoch, id: randomHex(random, idBytes) }
  }

  /** Whether an earlier process may still answer queries as a shard leader. */
  get mayPredecessorLead(): boolean {
    // Even a predecessor that is cut off from NATS stops leading after `partitionedMs`
    return this.#mayHavePredecessor && this.#deps.clock.monotonicMs() < this.#startMs + partitionedMs
  }

  isOlderThan(epoch: number): boolean {
    return this.#current !== null && epoch > this.#current.epoch
  }

  /** Of two processes with the same epoch, the one in the table wins. */
  isSupersededBy(incarnationInTable: Incarnation): boolean {
    const current = this.#current
    return current !== null && incarnationInTable.epoch >= current.epoch && incarnationInTable.id !== current.id
  }

  /**
   * Explains, from this node's entry in the table, why a newer epoch exists. The cause need not be another process:
   * departed-writers.ts raises the epoch of a drained node that has been gone for long.
   */
  whySuperseded(entry: ClusterNode | undefined): string {
    if (entry?.incarnation !== undefined && this.isSupersededBy(entry.incarnation))
      return 'a newer process has started as this node, probably on a copy of its data directory'
    return hasLeft(entry)
      ? 'this node was drained, and the hive has not heard of it for six hours. It rejoins at its next start'
      : 'the hive no longer accepts its records'
  }

  /** The next start on this directory must get a higher epoch than the superseding process, whatever the clock says. */
  storeSuccessorEpoch(epoch: number): void {
    try {
      writeEpoch(this.#deps.disk, this.#directory, epoch)
    } catch (thrown) {
      this.#deps.logger.warn({ err: messageOf(thrown) }, 'Cannot store the epoch of this node')
    }
  }
}
