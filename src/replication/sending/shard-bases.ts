// Keeps what this node needs to take over remote write of one shard at any time (shard-sender.ts).
//
// Records name their series by refs, whose labels earlier records have announced. Reading can therefore only start at a
// base: a snapshot of the mapping from refs to labels at one offset. Bases are files, identified by that offset.
//
// `Sent` is the sending node's progress: how far each endpoint has got in the log. A shard's first log starts at offset
// 1. If NATS loses a log, its replacement starts at a much higher offset.
import type { Membership } from '../../../actors/membership/membership.ts'
import { requestDeadlineMs } from '../../../actors/membership/timers.ts'
import type { SharedLog } from '../../../cluster/ports.ts'
import { logStartOf } from '../../../protocols/bus/cluster-table.ts'
import type { Base, SendToPeer } from '../../../protocols/bus/peer-responses.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { RemoteWriteDependencies } from '../../storage/remote-write/manager.ts'
import type { PositionsFile } from '../../storage/remote-write/positions-file.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import { firstNeededOffset, noOwner, type Sent } from './sent-positions.ts'

export type ShardBasesDependencies = Readonly<{
  shard: ShardId
  membership: Membership
  workers: StorageWorkers
  log: SharedLog
  hiveLog: HiveLog
  file: PositionsFile
  request: SendToPeer
  remoteWrite: Pick<RemoteWriteDependencies, 'clock' | 'logger'>
}>

/**
 * A new base is written when the newest base is this old. The age limits how much of the log a node must read again
 * when it takes over.
 */
export const newBaseAgeMs = 600_000
/** Bases accumulate while a receiver is down. Above this number, a node that stands by removes every second base. */
const basesMax = 12
/** As a needed offset: no record is needed, so any base will do. */
const noRecordNeeded = Infinity

export class ShardBases {
  readonly #deps: ShardBasesDependencies

  constructor(deps: ShardBasesDependencies) {
    this.#deps = deps
  }

  /** Keeps a base from before the first record that the sending node still needs, and the log from there on. */
  async keepUpWith(progress: Sent | null): Promise<void> {
    const { shard, membership, file, hiveLog, workers, remoteWrite } = this.#deps
    const logStart = logStartOf(membership.table.rows[shard]!)
    // In a log that has replaced a lost one, the sender may not have stored its progress yet, and may need all records.
    const isLaterLog = logStart > 1
    const mayNeedWholeLog = progress === null && isLaterLog
    const neededOffset = mayNeedWholeLog ? logStart : firstNeededInLog(progress, logStart)
    await this.ensureBefore(neededOffset, progress?.owner)

    const baseOffsets = file.bases(shard)
    const newestOffset = baseOffsets.at(-1)
    if (newestOffset === undefined) return
    const isOld = remoteWrite.clock.nowMs() - file.baseTakenMs(shard, newestOffset) > newBaseAgeMs
    if (isOld && workers.appliedTo(shard) > newestOffset) await this.#storeCurrent()

    // Of the bases that the sender has passed, only the newest is of use. So the oldest can go while the second oldest
    // is passed too. Without progress, all are kept.
    if (progress !== null) {
      const firstNeeded = firstNeededInLog(progress, logStart)
      while (baseOffsets.length > 1 && baseOffsets[1]! < firstNeeded) {
        const oldestOffset = baseOffsets.shift()!
        file.removeBase(shard, oldestOffset)
      }
    }

    // Thin out the rest, but keep the oldest and the newest.
    if (baseOffsets.length > basesMax)
      for (let i = 1; i < baseOffsets.length - 1; i += 2) file.removeBase(shard, baseOffsets[i]!)
    // Keeps NATS from trimming the records after the oldest base
    hiveLog.keepFrom(shard, baseOffsets[0]! + 1)
  }

  /**
   * Ensures that this node has a base from before the record at `neededOffset`. If all its own bases are newer,
   * fetches one from another node.
   * @param owner the node that sends or last sent the shard, which is asked first.
   */
  async ensureBefore(neededOffset: Offset, owner = noOwner): Promise<void> {
    const { shard, file, hiveLog, log, membership, request, remoteWrite } = this.#deps
    // A base is useless once the log lacks the records that follow it.
    for (const offset of file.bases(shard)) if (offset + 1 < log.first(shard)) file.removeBase(shard, offset)
    if (file.bases(shard).length === 0) await this.#storeCurrent()

    const [oldestOffset] = file.bases(shard)
    const hasEarlierBase = oldestOffset !== undefined && oldestOffset < neededOffset
    if (neededOffset === noRecordNeeded || hasEarlierBase) return

    const { nodes, rows } = membership.table
    const { ready } = rows[shard]!
    // In the order of asking: the sender, the nodes with in-sync replicas (`ready`), and all others
    const candidates = new Set([owner, ...ready, ...nodes.map(({ number }) => number)])
    for (const node of candidates) {
      if (node === noOwner || node === membership.number) continue
      // Try in-sync replicas even if they look dead, because their heartbeats may not have arrived yet.
      const mayRespond = ready.includes(node) || membership.isAlive(node)
      if (!mayRespond) continue

      try {
        const base = await request(node, { kind: 'base', shard, before: neededOffset }, requestDeadlineMs)
        if (base === null) continue
        await file.writeBase(shard, base, remoteWrite.clock.nowMs())
        return hiveLog.keepFrom(shard, base.offset + 1)
      } catch (thrown) {
        remoteWrite.logger.debug(
          { shard, node, err: messageOf(thrown) },
          'A node does not respond with the series that remote write needs',
        )
      }
    }
  }

  /** A base at the last record that the local replica has applied. */
  current(): Promise<Base> {
    const { shard, workers } = this.#deps
    return workers.requestOwner(shard, operations.announced, { shard })
  }

  async #storeCurrent(): Promise<void> {
    const { shard, file, remoteWrite } = this.#deps
    const base = await this.current()
    try {
      await file.writeBase(shard, base, remoteWrite.clock.nowMs())
    } catch (thrown) {
      remoteWrite.logger.error(
        { shard, err: messageOf(thrown) },
        'cannot store the series that remote write needs to continue',
      )
    }
  }
}

/**
 * The first offset that remote write needs of the current log, which starts at `logStart`; `noRecordNeeded` without
 * progress. Earlier offsets belong to lost logs, whose samples are read from storage instead.
 */
export function firstNeededInLog(sent: Sent | null, logStart: Offset): number {
  return sent === null ? noRecordNeeded : Math.max(logStart, firstNeededOffset(sent))
}
