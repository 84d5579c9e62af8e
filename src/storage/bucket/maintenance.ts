// Maintains this server's part of the bucket, or all of it, one job at a time: merges blocks, downsamples them, and
// removes those that were merged or are too old. Samples of other servers are deleted only with `deletesOthers`.
//
// If a job fails because of its blocks, these are checked, and damaged ones get a damage mark. If none is damaged, the
// job is tried three times, an hour apart, while other jobs continue. Then the responsible blocks are marked, so that
// neither this compactor nor that of Thanos tries them again. A failure of the bucket or of the disk pauses all jobs.
// Removals need more rights than the rest, so they pause separately.
//
// Blocks are maintained in groups with the same external labels. A job's `parents` are its input blocks. A block is
// removed in two steps: it gets a deletion mark, and its files are removed after the delete delay, when all readers
// have seen the mark. Both steps wait until its successors, the blocks that take its place, have passed a check
// (successors.ts).
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { labelsEqual, labelsKey, printLabels, type Labels } from '../../core/model/labels.ts'
import { readDeletionMark, stayingBlocks, type Catalog, type CatalogEntry } from './catalog.ts'
import {
  abandonedAfterMs,
  defaultDeleteDelayMs,
  markForNoCompaction,
  markForNoDownsampling,
  marks,
} from './blocks/marks.ts'
import {
  blockGroups,
  blockOfOtherCompactor,
  dueJobs,
  overlappingRuns,
  type BlockGroup,
  type CompactionJob,
} from './compaction-plan.ts'
import { compactHistory, hasRoomFor, type CompactorDependencies } from './compactor.ts'
import { confirmedAfterMs, retentionTimeMs } from '../tsdb/compact/retention-time.ts'
import { overlaps } from './overview.ts'
import { removeBlocks, removePartialBlock, type FromBucket } from './blocks/remove.ts'
import { checkBlock, forgetChecks } from './blocks/check.ts'
import { downsampledFrom, mergedSuccessorsOf, SuccessorChecks } from './successors.ts'
import { keepAll, Resolutions, type HistoryRetention } from './downsampling/resolutions.ts'
import { storedLabelsOf } from './blocks/description.ts'
import { isPatch } from './blocks/patches.ts'

const pauseMs = hourMs
const triesMax = 3
/** A run begins no further check of a successor after this time, because uploads wait for its end. */
const checkingMsMax = 60_000
/**
 * A range of another server is complete this long after its end, even without a newer block. Otherwise the last blocks
 * of a retired server would never be downsampled, and so retention would never remove them.
 */
const retiredAfterMs = 48 * hourMs

export type MaintenanceOptions = Readonly<{
  /**
   * `auto`: the blocks of this server, unless another compactor makes blocks of its samples. `on`: the blocks of all
   * servers.
   */
  compacts: 'auto' | 'on' | 'off'
  /** Default: forever. */
  retention?: HistoryRetention
  /** Whether blocks of the same time are merged, which cannot be undone. Default: false. */
  mergesOverlapping?: boolean
  /** Whether `retention` and `mergesOverlapping` also apply to other servers. Default: false. */
  deletesOthers?: boolean
  /** How long marked blocks stay. Default: two days. */
  deleteDelayMs?: number
}>

/** Numbers of blocks that are not compacted, because they overlap or have a mark that forbids it. */
export type HaltedBlocks = Readonly<{ overlapping: number; marked: number }>

export class Maintenance {
  readonly #options: MaintenanceOptions
  readonly #deps: CompactorDependencies & FromBucket
  /** On the monotonic clock. */
  readonly #startedMs: number
  /** All work is paused until then, on the monotonic clock. */
  #pausedUntilMs = -Infinity
  /** By ULID: until when jobs with this block are skipped, and why. */
  readonly #pausedBlocks = new Map<string, Readonly<{ untilMs: number; why: string }>>()
  /** By ULID: the number of failed jobs for which the block was to blame. */
  readonly #failedTries = new Map<string, number>()
  /** The damaged blocks that were made again. */
  readonly #rewritten = new Set<string>()
  /** The ULIDs of blocks that replace others, and have passed their check. */
  #verifiedSuccessors = new Set<string>()
  /** Half uploaded blocks, and since when they have been seen. */
  #partialSinceMs: ReadonlyMap<string, number> = new Map()
  /** Problems that were already logged. */
  #loggedProblems: ReadonlySet<string> = new Set()
  /** Why the last piece of work failed; null if it did not. */
  trouble: string | null = null
  /** Why blocks could not be marked or removed, and when that is tried again; null if they could. */
  cleanupFailure: Readonly<{ why: string; untilMs: number }> | null = null
  /** For the status: the numbers of finished jobs, and of failures of all kinds. */
  done = 0
  failed = 0

  constructor(options: MaintenanceOptions, deps: CompactorDependencies & FromBucket) {
    this.#options = options
    this.#deps = deps
    this.#startedMs = deps.clock.monotonicMs()
  }

  /**
   * Removes what is due, and runs at most one job. Throws as the bucket and the disk do.
   * @param labels this server's external labels, as in the other public methods.
   * @returns whether the bucket has changed, so that the caller has to list it again.
   */
  async run(catalog: Catalog, labels: Labels): Promise<boolean> {
    if (this.#options.compacts === 'off') return false
    const { clock, logger } = this.#deps

    const problems = [
      ...this.problems(catalog, labels),
      ...overlaps(this.#queriedEntries(catalog, labels).map(({ block }) => block)),
    ]
    for (const problem of problems)
      if (!this.#loggedProblems.has(problem)) logger.warn({ problem }, 'blocks in the bucket are not compacted')
    this.#loggedProblems = new Set(problems)

    if (clock.monotonicMs() < this.#pausedUntilMs) return false
    this.trouble = null
    const isCleanupPauseOver = clock.monotonicMs() >= (this.cleanupFailure?.untilMs ?? Infinity)
    if (isCleanupPauseOver) this.cleanupFailure = null
    if (this.#otherCompactor(catalog, labels) !== null) return false

    try {
      return await this.#cleanUpAndRunJob(catalog, labels)
    } catch (thrown) {
      this.#pausedUntilMs = clock.monotonicMs() + pauseMs
      this.trouble = messageOf(thrown)
      this.failed++
      throw thrown
    }
  }

  /** Cleans up all groups, and then runs the first due job that is not paused and fits on the disk. */
  async #cleanUpAndRunJob(catalog: Catalog, labels: Labels): Promise<boolean> {
    const { clock } = this.#deps
    const {
      retention = keepAll,
      deleteDelayMs = defaultDeleteDelayMs,
      mergesOverlapping = false,
      deletesOthers = false,
    } = this.#options

    // Runs a step that marks or removes blocks. Null while removals are paused, so that those steps are skipped.
    const cleanUp =
      this.cleanupFailure === null
        ? (step: () => Promise<void>) => step().catch((thrown) => this.#pauseCleanup(thrown))
        : null
    await cleanUp?.(() => this.#removePartial(catalog))
    // A server that has run for long enough trusts its clock, even if it uploads nothing
    const isClockConfirmed = clock.monotonicMs() - this.#startedMs >= confirmedAfterMs
    const blocks = catalog.entries.map(({ block }) => block)
    const nowMs = clock.nowMs()
    const expiryMs = isClockConfirmed ? nowMs : retentionTimeMs(blocks, nowMs)

    this.#verifiedSuccessors = this.#verifiedSuccessors.intersection(new Set(blocks.map(({ ulid }) => ulid)))
    const checkingUntilMs = clock.monotonicMs() + checkingMsMax
    const isOutOfTime = (): boolean => clock.monotonicMs() > checkingUntilMs
    const checks = new SuccessorChecks({ ...this.#deps, passed: this.#verifiedSuccessors, isOutOfTime })

    // `removeBlocks` updates these counters, so a difference shows that this run has changed the bucket
    const removalsBefore = JSON.stringify(this.#deps.removals)
    const planned: [BlockGroup, Iterable<CompactionJob>][] = []
    for (const group of this.#groups(catalog, labels)) {
      await cleanUp?.(() => this.#markSuperseded(group.entries, checks))
      await cleanUp?.(() => this.#removeMarked(group.entries, deleteDelayMs, catalog, checks))

      const mayDelete = group.isOwn || deletesOthers
      const staying = group.queried.filter(({ markedForDeletionMs }) => markedForDeletionMs === null)
      // Another server's ranges that ended by this time count as complete
      const endedMs = labelsEqual(group.labels, labels) ? -Infinity : nowMs - retiredAfterMs
      // Decides which blocks have expired, and which are due for downsampling
      const resolutions = new Resolutions(staying, mayDelete ? retention : keepAll, expiryMs, endedMs)
      await cleanUp?.(() => this.#markExpired(resolutions.expired(), staying, checks))
      planned.push([group, dueJobs(group.queried, resolutions, mergesOverlapping && mayDelete, group.damaged)])
    }
    // A block has got a damage mark, so the plan rests on an outdated list
    if (checks.hasFoundDamage) return true

    for (const [group, jobs] of planned)
      for (const job of jobs) {
        if (this.#isPaused(job)) continue
        if (hasRoomFor(job, this.#deps)) return this.#runJob(job, group, labels, catalog)
        // smaller blocks may still fit
        this.#pauseJob(job, `too little space is free in ${this.#deps.directory}`)
      }

    // With the old list, the next run would mark and count the same blocks again
    return JSON.stringify(this.#deps.removals) !== removalsBefore
  }

  /** The blocks that this server maintains. */
  #groups(catalog: Catalog, labels: Labels): BlockGroup[] {
    return blockGroups(catalog, labels).filter(({ isOwn }) => isOwn || this.#options.compacts === 'on')
  }

  #queriedEntries(catalog: Catalog, labels: Labels): CatalogEntry[] {
    return this.#groups(catalog, labels).flatMap(({ queried }) => queried)
  }

  #pauseCleanup(thrown: unknown): void {
    if (!(thrown instanceof PromhiveError)) throw thrown
    if (this.cleanupFailure !== null) return
    this.cleanupFailure = { why: thrown.message, untilMs: this.#deps.clock.monotonicMs() + pauseMs }
    this.failed++
  }

  /** Marks blocks for deletion that were merged into larger ones. */
  async #markSuperseded(entries: readonly CatalogEntry[], checks: SuccessorChecks): Promise<void> {
    // a block that is itself marked for deletion cannot replace others
    const needed = new Set(stayingBlocks(entries))
    for (const { block, markedForDeletionMs } of entries) {
      if (needed.has(block) || markedForDeletionMs !== null) continue
      const larger = mergedSuccessorsOf(block, [...needed])
      if (!(await checks.areIntact(larger))) continue
      await removeBlocks(this.#deps, [{ ulid: block.ulid, reason: 'superseded', by: larger.map(({ ulid }) => ulid) }])
    }
  }

  /** @param staying the blocks of the group without a deletion mark, including the expired ones. */
  async #markExpired(
    expired: readonly CatalogEntry[],
    staying: readonly CatalogEntry[],
    checks: SuccessorChecks,
  ): Promise<void> {
    const unexpired = Array.from(new Set(staying).difference(new Set(expired)), ({ block }) => block)
    for (const { block } of expired) {
      const { ulid, resolutionMs, maxTime } = block
      if (await checks.areIntact(downsampledFrom(block, unexpired)))
        await removeBlocks(this.#deps, [{ ulid, reason: 'expired', resolutionMs, maxTime }])
    }
  }

  /** Removes the marked blocks whose delete delay is over. */
  async #removeMarked(
    entries: readonly CatalogEntry[],
    deleteDelayMs: number,
    catalog: Catalog,
    checks: SuccessorChecks,
  ): Promise<void> {
    const { bucket, clock } = this.#deps
    const nowMs = clock.nowMs()
    const isDue = (markedMs: number | null): markedMs is number => markedMs !== null && nowMs - markedMs > deleteDelayMs
    const removable = entries.filter(({ markedForDeletionMs }) => isDue(markedForDeletionMs))
    if (removable.length === 0) return

    const staying = stayingBlocks(entries)
    const damaged = catalog.damaged.map(({ block }) => block)
    for (const { block } of removable) {
      // Keep a block that was merged into one that is now damaged: it may have the last intact copy of its samples
      if (mergedSuccessorsOf(block, damaged).length > 0) continue
      // A mark proves nothing, because tools and other compactors mark blocks without a check
      if (!(await checks.areIntact(mergedSuccessorsOf(block, staying)))) continue
      // the mark is read again, because a user may have removed or renewed it since the bucket was listed
      const markedMs = await readDeletionMark(bucket, block.ulid)
      if (isDue(markedMs)) await removeBlocks(this.#deps, [{ ulid: block.ulid, reason: 'marked', markedMs }])
    }
  }

  /** Finishes interrupted removals, and removes incomplete uploads of servers that have not continued them. */
  async #removePartial({ partial, halfRemoved }: Catalog): Promise<void> {
    for (const ulid of halfRemoved) await removePartialBlock(this.#deps, ulid, 'half removed')
    const nowMs = this.#deps.clock.monotonicMs()
    this.#partialSinceMs = new Map(partial.map((ulid) => [ulid, this.#partialSinceMs.get(ulid) ?? nowMs]))
    for (const [ulid, sinceMs] of this.#partialSinceMs)
      if (nowMs - sinceMs >= abandonedAfterMs) await removePartialBlock(this.#deps, ulid, 'abandoned')
  }

  /** Runs a job, and returns whether it has changed the bucket. */
  async #runJob(
    job: CompactionJob,
    { labels, isOwn, entries }: BlockGroup,
    ownLabels: Labels,
    { damaged }: Catalog,
  ): Promise<boolean> {
    // The new block's ULID is derived from its parents and `node`. The group's own server may be running the same job,
    // so this server's labels are added, or both would write to the same ULID.
    const deps = isOwn ? this.#deps : { ...this.#deps, node: `${printLabels(ownLabels)} ${this.#deps.node ?? ''}` }
    const result = await compactHistory(job, labels, deps)
    if (result.kind === 'written') {
      this.done++
      // An earlier result of this job has the same ULID, so its files have just been replaced, but not its marks
      const wasDamaged = damaged.some(({ block }) => block.ulid === result.ulid)
      const isMarked = (await readDeletionMark(deps.bucket, result.ulid)) !== null
      const wasListed = entries.some(({ block }) => block.ulid === result.ulid)
      if (isMarked || wasListed) {
        // Without a pause, the job would be repeated until the marked block is removed
        this.#pauseJob(job, `${result.ulid} is needed, but marked for deletion`)
      } else if (wasDamaged && this.#rewritten.has(result.ulid)) {
        // Without a pause, the job would be repeated forever in a bucket that damages each upload
        this.#pauseJob(job, `${result.ulid} was damaged again after it was replaced`)
      }
      if (wasDamaged) this.#rewritten.add(result.ulid)
      if (wasDamaged || isMarked) await forgetChecks(deps.bucket, result.ulid)
      return true
    }

    const { bucket, clock } = this.#deps
    const isMerge = job.resolutionMs === job.parents[0]!.block.resolutionMs
    if (result.kind === 'empty') {
      // without a mark, these blocks would be due again and again
      for (const { block } of job.parents)
        if (!isMerge) await markForNoDownsampling(bucket, block.ulid, 'no sample is a number', clock.nowMs())
        else if (block.samples === 0) await removeBlocks(this.#deps, [{ ulid: block.ulid, reason: 'empty' }])
        else
          await markForNoCompaction(bucket, block.ulid, 'none of its samples are within its time range', clock.nowMs())
      return true
    }

    // The job has failed because of its blocks
    this.#pauseJob(job, result.why)
    let hasMarkedBlock = false
    for (const { block } of job.parents.filter((parent) => result.blamed.includes(parent.block.ulid))) {
      const { ulid } = block
      // With an age of 0 the block is downloaded again. The check itself marks it if it is damaged.
      const check = await checkBlock(block, { ageMsMax: 0, isOwn: true }, deps)
      if (check.kind === 'damaged') {
        hasMarkedBlock = true
        continue
      }

      const tries = (this.#failedTries.get(ulid) ?? 0) + 1
      this.#failedTries.set(ulid, tries)
      if (tries < triesMax) continue
      const details = `given up after ${tries} tries: ${result.why}`
      const markAsHalted = isMerge ? markForNoCompaction : markForNoDownsampling
      await markAsHalted(bucket, ulid, details, clock.nowMs())
      this.#deps.logger.error(
        { ulid, err: result.why },
        `a block in the bucket is not ${isMerge ? 'merged' : 'downsampled'} any more`,
      )
      this.#failedTries.delete(ulid)
      hasMarkedBlock = true
    }

    // the blocks that are not to blame need not wait
    if (hasMarkedBlock) for (const { block } of job.parents) this.#pausedBlocks.delete(block.ulid)
    return hasMarkedBlock
  }

  #isPaused({ parents }: CompactionJob): boolean {
    const { clock } = this.#deps
    return parents.some(({ block }) => clock.monotonicMs() < (this.#pausedBlocks.get(block.ulid)?.untilMs ?? -Infinity))
  }

  #pauseJob({ parents }: CompactionJob, why: string): void {
    this.failed++
    const nowMs = this.#deps.clock.monotonicMs()
    for (const [ulid, { untilMs }] of this.#pausedBlocks) if (untilMs <= nowMs) this.#pausedBlocks.delete(ulid)
    const untilMs = nowMs + pauseMs
    for (const { block } of parents) this.#pausedBlocks.set(block.ulid, { untilMs, why })
  }

  /**
   * Counts the maintained blocks that overlap or have a halting mark. Patches, which add late samples to another block,
   * overlap on purpose and do not count.
   */
  halted(catalog: Catalog, labels: Labels): HaltedBlocks {
    if (this.#options.compacts === 'off') return { overlapping: 0, marked: 0 }
    const entries = this.#queriedEntries(catalog, labels)
    const groups = Map.groupBy(entries, ({ block }) => `${block.resolutionMs} ${labelsKey(storedLabelsOf(block))}`)
    const overlapping = [...groups.values()].flatMap((group) =>
      overlappingRuns(group.filter(({ block }) => !isPatch(block.ulid))).flat(),
    )
    return { overlapping: overlapping.length, marked: entries.filter(hasHaltingMark).length }
  }

  /** What users should know, in sentences. */
  problems(catalog: Catalog, labels: Labels): string[] {
    if (this.#options.compacts === 'off') return []
    const problems: string[] = []

    const foreign = this.#otherCompactor(catalog, labels)
    if (foreign !== null)
      problems.push(
        `${foreign.block.ulid} was made by another compactor: ` +
          `this server leaves ${printLabels(labels)} to that one until it has made no block for two days`,
      )
    if (this.cleanupFailure !== null) problems.push(`old blocks are not removed: ${this.cleanupFailure.why}`)

    const entries = this.#queriedEntries(catalog, labels)
    const nowMs = this.#deps.clock.monotonicMs()
    const pauseReasons = entries.flatMap(({ block }) => {
      const pause = this.#pausedBlocks.get(block.ulid)
      return pause !== undefined && pause.untilMs > nowMs ? [pause.why] : []
    })
    for (const reason of new Set(pauseReasons)) problems.push(reason)

    for (const entry of entries.filter(hasHaltingMark)) {
      const haltingMarks = [...entry.marks].filter(isHalting)
      problems.push(`${entry.block.ulid} is left as it is: ${haltingMarks.join(' and ')} says why`)
    }
    return problems
  }

  /** A recent block that another compactor has made of this server's samples. With `auto`, it suspends all work. */
  #otherCompactor(catalog: Catalog, labels: Labels): CatalogEntry | null {
    return this.#options.compacts === 'auto' ? blockOfOtherCompactor(catalog, labels, this.#deps.clock.nowMs()) : null
  }
}

/** Whether a mark stops the merging or downsampling of its block. */
const isHalting = (mark: string): boolean => mark === marks.noCompaction || mark === marks.noDownsampling
function hasHaltingMark({ marks: markNames }: CatalogEntry): boolean {
  return [...markNames].some(isHalting)
}
