// Keeps the deletions of the storage and of the bucket (src/history/deletions.ts) equal.
//
//   delete_series ─▶ ledger ─▶ this node's state ─▶ other nodes ─▶ bucket          after a restore: bucket ─▶ storage
import { messageOf, PromhiveError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { doubted } from '../history/coverage.ts'
import type { Deletion } from '../history/deletions.ts'
import type { HistoryStatus } from '../history/history.ts'
import type { HistoryState } from './state.ts'
import type { BatchDeletion } from '../../protocols/bus/batch-parts.ts'
import type { Labels } from '../model/labels.ts'
import { implies, requestsOf, type RequestedDeletion } from '../storage/shared/ledger.ts'
import { olderDeletions, recordOlderDeletions } from './older-deletions.ts'

export type DeletingDependencies = Readonly<{
  logger: Logger
  state: HistoryState
  /** --history.delete-other-servers */
  ofAllServers: boolean
  status: () => HistoryStatus
  /** Passes the state on to the other nodes of a hive. */
  announce: () => Promise<unknown>
  /** Writes the state's deletions to the bucket. */
  upload: () => Promise<unknown>
  ledger: () => Promise<readonly BatchDeletion[]>
  /** Resolves when all shards have applied it. */
  append: (deletion: BatchDeletion) => Promise<unknown>
  /** In a hive: the fields of a deletion that name foreign blocks. */
  presentBlocks: () => Promise<Partial<BatchDeletion> | undefined>
}>

export class Deleting {
  readonly #deps: DeletingDependencies
  /** The last list of the bucket's deletions of which none was missed. Every query asks. */
  #applied: readonly Deletion[] = []

  constructor(deps: DeletingDependencies) {
    this.#deps = deps
  }

  /** How far a deletion reaches in the bucket. */
  scope(): Readonly<{ newestMs: number; ofAllServers: boolean; owner: Labels }> {
    const { uploadedUntilMs, identity } = this.#deps.status()
    return { newestMs: uploadedUntilMs - 1, ofAllServers: this.#deps.ofAllServers, owner: identity.externalLabels }
  }

  /** To be called once, before any query. @param inherited those of the storage's origin, which the ledger may not have yet. */
  async load(ledger: readonly BatchDeletion[], inherited: readonly RequestedDeletion[] = []): Promise<void> {
    await this.#adopt(requestsOf(ledger))
    await this.#adopt(inherited)
    await this.#deps.state.noteApplied(olderDeletions(this.#deps.state))
  }

  /** Applies deletions of the ledger to reads of the bucket, and to the next upload. */
  async #adopt(requests: readonly RequestedDeletion[]): Promise<void> {
    const own = this.scope().owner
    const deletions = requests.map(({ owner = own, isInherited = false, ...request }) => ({ ...request, owner, isInherited }))
    await this.#deps.state.noteApplied(deletions.filter(({ startMs, endMs }) => startMs <= endMs))
  }

  /** Extends new deletions to the bucket at once. Throws UNAVAILABLE if they would not survive the loss of the storage. */
  async publish(deletions: readonly BatchDeletion[]): Promise<void> {
    const { announce, upload } = this.#deps
    await this.#adopt(requestsOf(deletions))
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
    const { state } = this.#deps
    const missed = state.unapplied(deletions).filter((deletion) => !state.deletions.some((one) => implies(one, deletion)))
    if (missed.length === 0) this.#applied = deletions
    return missed
  }

  /** Makes up for the deletions that either side has missed. Those of the ledger may be from a time without the bucket. */
  async repeatMissed(): Promise<void> {
    const { state, logger, announce, ledger, append, presentBlocks, status } = this.#deps
    await this.#adopt(requestsOf(await ledger()))
    await recordOlderDeletions(state, append)
    const missed = this.missed()
    // The ledger drops implied deletions, but uploads need exemptions from them too
    await this.#adopt(status().deletions.filter((deletion) => !missed.includes(deletion)))
    if (missed.length === 0) return
    // The storage also loses samples that were written after a deletion, which only the bucket can tell apart
    state.record(state.target, doubted(state.coverage, missed))
    await announce()
    for (const { matchers, ...request } of missed)
      await append({ matchers, startMs: request.startMs, endMs: request.endMs, ...(await presentBlocks()), request, isRepeat: true })
    await this.#adopt(missed)
    await announce()
    logger.info({ deletions: missed.length }, 'The deletions in the bucket are applied to the storage')
  }
}
