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
  readonly #newest = new Map<number, number>()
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
    if (applied > 0) this.#newest.set(shard, applied)
    else this.#newest.delete(shard)
  }

  /**
   * Begins a snapshot. `ended` is called when it is written, has failed or may not be written now, but not when it is
   * cancelled.
   */
  start(shard: Shard, ended: () => void): void {
    this.#running.add(shard.id)
    const done = (): void => {
      if (this.#running.delete(shard.id)) ended()
    }
    this.#deps.jobs.start(jobOf(shard), this.#steps(shard), { urgent: true, done })
  }

  /** Cancels the snapshot in progress, if there is one. */
  giveUp(shard: Shard): void {
    if (this.#running.delete(shard.id)) this.#deps.jobs.cancel(jobOf(shard))
  }

  /** Writes a snapshot synchronously, and cancels one in progress. Returns whether it was written. */
  now(shard: Shard): boolean {
    this.giveUp(shard)
    const { written } = this
    finishSteps(this.#steps(shard))
    return this.written > written
  }

  /** Writes a snapshot of the shard's present state, unless there is one. Returns whether there is one now. */
  save(shard: Shard): boolean {
    const isSaved = (): boolean => this.#newest.get(shard.id) === shard.applied
    // After a loss of chunk files, an existing snapshot is rewritten too. It may still refer to these files, so a shard
    // that splits off from it would report a loss that is already repaired.
    if (!isSaved() || this.#deps.chunks.segmentsLost > 0) this.now(shard)
    return isSaved() || shard.applied === 0
  }

  /**
   * Called when the log has lost its records after `last`. Replaces the snapshots that are ahead of the log with a new
   * one. If that cannot be written, the newest is kept under the offset `last`, because no other file has its samples.
   */
  regressed(shard: Shard, last: number): void {
    // the snapshot being written has records that the log has lost
    this.#deps.jobs.cancel(jobOf(shard))
    this.#trimmableTo.set(shard.id, last)
    this.#newest.delete(shard.id)
    this.#regressed.add(shard.id)
    finishSteps(this.#steps(shard))
    if (!this.#regressed.has(shard.id)) return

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

  *#steps(shard: Shard): Steps {
    const { clock, chunks, schedule, log, send } = this.#deps
    if (!this.#mayBegin(shard)) return

    const started = clock.monotonicMs()
    let series: number | null = null
    try {
      const snapshot = yield* this.#write(shard)
      if (snapshot === null) return
      series = snapshot.series
      this.written++
      this.#regressed.delete(shard.id)

      const replacesNewest = this.#newest.get(shard.id) === snapshot.applied
      // Removes the chunk files that neither of the two kept snapshots needs
      chunks.snapshotTaken(shard.id, replacesNewest)
      const ms = Math.round(clock.monotonicMs() - started)
      log.debug({ shard: shard.id, applied: snapshot.applied, bytes: snapshot.bytes, ms }, 'head snapshot written')
      // The older snapshot is still the same, and needs the same part of the log
      if (replacesNewest) return

      send({
        kind: 'snapshot',
        shard: shard.id,
        applied: snapshot.applied,
        trimBefore: this.#trimmableTo.get(shard.id)! + 1,
      })
      this.#trimmableTo.set(shard.id, snapshot.applied)
      this.#newest.set(shard.id, snapshot.applied)
    } catch (thrown) {
      this.failed++
      schedule.failed(shard.id)
      log.error({ shard: shard.id, err: messageOf(thrown) }, 'cannot write a head snapshot: the log is kept')
    } finally {
      schedule.ended(shard.id, series)
    }
  }

  /**
   * Tries to finish deletions and to save the manifest. Returns false if either fails, or while stale series are being
   * written to blocks (`retiring`). A restart replays only the log after the snapshot, so it would never finish such
   * work, nor find a loss of samples that is missing from the manifest, the shard's file that lists such losses.
   */
  #mayBegin(shard: Shard): boolean {
    return shard.retiring === null && this.#deps.deletions.retry(shard.id) && this.#deps.manifests.save(shard.id)
  }

  /** Returns null if the snapshot may not be written now. */
  *#write(shard: Shard): Steps<WrittenSnapshot | null> {
    // These counters grow when samples are deleted or series leave the head, which cancels the steps
    const { deletions, collections } = shard
    const snapshot = yield* stepsWhile(
      this.#begin(shard),
      () => shard.deletions === deletions && shard.collections === collections,
    )
    if (snapshot !== null) return snapshot.value
    // samples or series were removed in the meantime: another snapshot is written, this time without a pause
    return this.#mayBegin(shard) ? finishSteps(this.#begin(shard)) : null
  }

  #begin(shard: Shard): Steps<WrittenSnapshot> {
    const { schedule, disk, dataDirectory } = this.#deps
    // Compression saves four fifths of the file, but is not worth its time if the file is soon replaced
    const packs = !schedule.isShortLived(shard.id)
    schedule.began(shard.id)
    const hasRegressed = this.#regressed.has(shard.id)
    // The list of rejected samples is saved too, because a restart does not replay the records before the snapshot
    return writeSnapshot(disk, dataDirectory, { ...shard.state(), packs, hasRegressed }, shard.decisions?.saveSteps())
  }
}

function jobOf(shard: Shard): string {
  return `snapshot of shard ${shard.id}`
}
