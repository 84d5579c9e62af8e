// Keeps the deletions of the storage and of the bucket (src/history/deletions.ts) equal.
//
//   delete_series ─▶ storage ─▶ this node's state ─▶ other nodes ─▶ bucket          after a restore: bucket ─▶ storage
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { doubted } from '../../src/history/coverage.ts'
import type { Deletion } from '../../src/history/deletions.ts'
import type { HistoryStatus } from '../../src/history/history.ts'
import type { Matcher } from '../../src/model/matcher.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Random } from '../../src/ports/random.ts'
import { ulidFrom } from '../../src/tsdb/block/ulid.ts'
import type { HistoryState } from './state.ts'

export type DeletingDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs'>
  random: Random
  logger: Logger
  state: HistoryState
  /** --history.delete-other-servers */
  ofAllServers: boolean
  status: () => HistoryStatus
  /** Passes the state on to the other nodes of a hive. */
  announce: () => Promise<unknown>
  /** Writes the state's deletions to the bucket. */
  upload: () => Promise<unknown>
  deleteLocally: (deletion: Deletion) => Promise<unknown>
}>

export class Deleting {
  readonly #deps: DeletingDependencies
  /** The last list of the bucket's deletions of which none was missed. Every query asks. */
  #applied: readonly Deletion[] = []

  constructor(deps: DeletingDependencies) {
    this.#deps = deps
  }

  /** Extends a deletion that the storage has applied to the bucket. Throws UNAVAILABLE if it would not survive the loss of the storage. */
  async add(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Promise<void> {
    const { clock, random, state, ofAllServers, status, announce, upload } = this.#deps
    const nowMs = Math.ceil(clock.nowMs())
    const range = {
      startMs: Math.max(startMs, Number.MIN_SAFE_INTEGER),
      // A request without an end does not mean the samples that are yet to come
      endMs: Math.min(endMs, Math.max(nowMs, status().uploadedUntilMs - 1)),
    }
    if (range.startMs > range.endMs) return
    const deletions = selectors.map((matchers): Deletion => ({
      id: ulidFrom(nowMs, random.bytes(16).join()),
      owner: status().identity.externalLabels,
      ofAllServers,
      matchers: matchers.map(({ name, kind, value }) => ({ name, kind, value })),
      ...range,
    }))
    await state.noteApplied(deletions)
    await announce()
    await upload().catch((thrown: unknown) => {
      const message = `the samples are deleted here, but the bucket learns of it only when it is back: ${messageOf(thrown)}`
      throw new PromhiveError('UNAVAILABLE', message, {}, thrown)
    })
  }

  /** The bucket's deletions that the storage has not seen, as after a restore. */
  missed(): Deletion[] {
    const { deletions } = this.#deps.status()
    if (deletions === this.#applied) return []
    const missed = this.#deps.state.unapplied(deletions)
    if (missed.length === 0) this.#applied = deletions
    return missed
  }

  async repeatMissed(): Promise<void> {
    const { state, logger, announce, deleteLocally } = this.#deps
    const missed = this.missed()
    if (missed.length === 0) return
    // The storage also loses samples that were written after a deletion, which only the bucket can tell apart
    state.record(state.target, doubted(state.coverage, missed))
    await announce()
    for (const deletion of missed) await deleteLocally(deletion)
    await state.noteApplied(missed)
    await announce()
    logger.info({ deletions: missed.length }, 'The deletions in the bucket are applied to the storage')
  }
}
