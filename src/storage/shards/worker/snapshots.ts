// Writes the head snapshots of a storage worker's shards, and notifies the main thread how much of each log can then be
// trimmed. Snapshots are normally background jobs, but are written synchronously when a shard closes or its log
// changes.
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { finishSteps, stepsWhile, type Steps } from '../../../core/base/steps.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { ChunkStore } from '../../tsdb/head/chunk-store.ts'
import type { BlockDeletions } from './block-deletions.ts'
import type { WorkerJobs } from './jobs.ts'
import type { FromWorker } from '../shared/worker-protocol.ts'
import type { Shard } from './shard.ts'
import { moveSnapshotBack, writeSnapshot, type WrittenSnapshot } from '../shared/shard-files.ts'
import type { SnapshotSchedule } from './snapshot-schedule.ts'
import type { Manifests } from './repair/manifests.ts'

export type WorkerSnapshotDependencies = Readonly<{
  disk: Disk
  dataDirectory: string
  clock: Clock
  jobs: WorkerJobs
  /** The files of the head's full chunks, to which snapshots refer. */
  chunks: ChunkStore
  deletions: BlockDeletions
  manifests: Manifests
  /** Decides when snapshots are due, and is notified of each attempt. */
  schedule: SnapshotSchedule
  log: Logger
  send: (message: FromWorker) => void
}>

export class WorkerSnapshots {
  readonly #deps: WorkerSnapshotDependencies
  /**
   * By shard: how far the next snapshot lets the log be trimmed. This is normally the offset of the snapshot before it,
   * so that one damaged snapshot loses nothing.
   */
  readonly #trimmableTo = new Map<number, number>()
  /**
   * By shard: offset of the newest snapshot file. A snapshot with the same offset replaces this file, and the file
   * before stays.
   */
  readonly #newestOffset = new Map<number, number>()
  /** The shards with a snapshot in progress. */
  readonly #running = new Set<number>()
  /** The shards that still have snapshots from before their log lost its end. */
  readonly #regressed = new Set<number>()
  written = 0
  failed = 0

  constructor(deps: WorkerSnapshotDependencies) {
    this.#deps = deps
  }

  /** @param applied offset of the snapshot from which the shard was restored; 0: there was none. */
  opened(shard: number, applied: number): void {
    this.#trimmableTo.set(shard, applied)
    if (applied > 0) this.#newestOffset.set(shard, applied)
    else this.#newestOffset.delete(shard)
  }

  /**
   * Begins a snapshot. `onEnded` is called when it is written, has failed or may not be written now, but not when it
   * is cancelled.
   */
  start(shard: Shard, onEnded: () => void): void {
    this.#running.add(shard.id)
    const done = (): void => {
      const wasRunning = this.#running.delete(shard.id)
      if (wasRunning) onEnded()
    }
    this.#deps.jobs.start(jobName(shard), this.#snapshotSteps(shard), { urgent: true, done })
  }

  /** Cancels the snapshot in progress, if there is one. */
  giveUp(shard: Shard): void {
    const wasRunning = this.#running.delete(shard.id)
    if (wasRunning) this.#deps.jobs.cancel(jobName(shard))
  }

  /** Writes a snapshot synchronously, and cancels one in progress. Returns whether it was written. */
  now(shard: Shard): boolean {
    this.giveUp(shard)
    const writtenBefore = this.written
    finishSteps(this.#snapshotSteps(shard))
    return this.written > writtenBefore
  }

  /** Writes a snapshot of the shard's present state, unless there is one. Returns whether there is one now. */
  save(shard: Shard): boolean {
    const isSaved = (): boolean => this.#newestOffset.get(shard.id) === shard.applied
    // After a loss of chunk files, an existing snapshot is rewritten too, because it may still refer to these files. A
    // split starts the new shard from this snapshot, and that shard would report a loss that is already repaired.
    if (!isSaved() || this.#deps.chunks.segmentsLost > 0) this.now(shard)
    const hasNoRecords = shard.applied === 0
    return isSaved() || hasNoRecords
  }

  /**
   * Called when the log has lost its records after `last`. Replaces the snapshots that are ahead of the log with a new
   * one. If that cannot be written, the newest is kept under the offset `last`, because no other file has its samples.
   */
  regressed(shard: Shard, last: number): void {
    // the snapshot being written has records that the log has lost
    this.#deps.jobs.cancel(jobName(shard))
    this.#trimmableTo.set(shard.id, last)
    this.#newestOffset.delete(shard.id)
    this.#regressed.add(shard.id)
    finishSteps(this.#snapshotSteps(shard))
    const isReplaced = !this.#regressed.has(shard.id)
    if (isReplaced) return

    const { disk, dataDirectory, log } = this.#deps
    try {
      moveSnapshotBack(disk, dataDirectory, shard.id, last)
    } catch (thrown) {
      log.error(
        { shard: shard.id, err: messageOf(thrown) },
        'cannot rename a head snapshot: a restart before the next one loses new samples',
      )
    }
  }

  *#snapshotSteps(shard: Shard): Steps {
    const { clock, chunks, schedule, log, send } = this.#deps
    const isReady = this.#prepare(shard)
    if (!isReady) return

    const startMs = clock.monotonicMs()
    let series: number | null = null
    try {
      const snapshot = yield* this.#write(shard)
      if (snapshot === null) return
      series = snapshot.series
      this.written++
      this.#regressed.delete(shard.id)

      const replacesNewest = this.#newestOffset.get(shard.id) === snapshot.applied
      // Removes the chunk files that neither of the two kept snapshots needs
      chunks.snapshotTaken(shard.id, replacesNewest)
      const ms = Math.round(clock.monotonicMs() - startMs)
      log.debug({ shard: shard.id, applied: snapshot.applied, bytes: snapshot.bytes, ms }, 'head snapshot written')
      // The snapshot before the newest one has not changed, so the log cannot be trimmed further
      if (replacesNewest) return

      send({
        kind: 'snapshot',
        shard: shard.id,
        applied: snapshot.applied,
        trimBefore: this.#trimmableTo.get(shard.id)! + 1,
      })
      this.#trimmableTo.set(shard.id, snapshot.applied)
      this.#newestOffset.set(shard.id, snapshot.applied)
    } catch (thrown) {
      this.failed++
      schedule.failed(shard.id)
      log.error({ shard: shard.id, err: messageOf(thrown) }, 'cannot write a head snapshot: the log is kept')
    } finally {
      schedule.ended(shard.id, series)
    }
  }

  /**
   * Finishes the work that must be durable before a snapshot, and returns whether none is left. A restart replays only
   * the log after the snapshot, so it would never repeat this work.
   */
  #prepare(shard: Shard): boolean {
    const isWritingStaleSeries = shard.retiring !== null
    if (isWritingStaleSeries) return false

    const areDeletionsDone = this.#deps.deletions.retry(shard.id)
    if (!areDeletionsDone) return false

    // The manifest is the shard's file that lists known losses of samples
    return this.#deps.manifests.save(shard.id)
  }

  /** Returns null if the snapshot may not be written now. */
  *#write(shard: Shard): Steps<WrittenSnapshot | null> {
    // These counters grow when samples are deleted or series leave the head, which cancels the steps
    const { deletions, removals } = shard
    const snapshot = yield* stepsWhile(
      this.#beginWriting(shard),
      () => shard.deletions === deletions && shard.removals === removals,
    )
    if (snapshot !== null) return snapshot.value

    // samples or series were removed in the meantime: another snapshot is written, this time without a pause
    const isReady = this.#prepare(shard)
    return isReady ? finishSteps(this.#beginWriting(shard)) : null
  }

  #beginWriting(shard: Shard): Steps<WrittenSnapshot> {
    const { schedule, disk, dataDirectory } = this.#deps
    // Compression saves four fifths of the file, but is not worth its time if the file is soon replaced
    const packs = !schedule.isShortLived(shard.id)
    schedule.began(shard.id)
    const hasRegressed = this.#regressed.has(shard.id)
    // The list of rejected samples is saved too, because a restart does not replay the records before the snapshot
    return writeSnapshot(disk, dataDirectory, { ...shard.state(), packs, hasRegressed }, shard.decisions?.saveSteps())
  }
}

function jobName(shard: Shard): string {
  return `snapshot of shard ${shard.id}`
}
