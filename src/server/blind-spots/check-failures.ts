// Shows the checks for blind spots that keep failing, in the log and as a note in the list.
import type { BlindSpotKind } from '../../../protocols/http/blind-spots.ts'
import { subjectId, type BlindSpotRecords, type Subject } from '../../alerting/blind-spots/records.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'

export type CheckFailureDependencies = Readonly<{
  records: BlindSpotRecords
  clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  logger: Logger
  /** The name of this node; null outside a hive. */
  node: () => string | null
  /** Shorter failures are ordinary, as while a shard fails over. */
  toleratedMs: number
}>

export class CheckFailures {
  readonly #deps: CheckFailureDependencies
  /** Since when each check has failed without a break, on the monotonic clock. */
  readonly #sinceMs = new Map<BlindSpotKind, number>()

  constructor(deps: CheckFailureDependencies) {
    this.#deps = deps
  }

  failed(kind: BlindSpotKind, thrown: unknown): void {
    const { records, clock, logger, toleratedMs } = this.#deps
    const isFirst = !this.#sinceMs.has(kind)
    if (isFirst) this.#sinceMs.set(kind, clock.monotonicMs())
    const subject = this.#subjectOf(kind)
    const isLasting = clock.monotonicMs() - this.#sinceMs.get(kind)! >= toleratedMs
    const needsNote = isLasting && !records.hasNote(subject)

    const isUnexpected = isFirst && !(thrown instanceof PromhiveError)
    logger[needsNote || isUnexpected ? 'warn' : 'debug'](
      { kind, err: messageOf(thrown) },
      'Cannot check for blind spots',
    )
    if (!needsNote) return

    // The error stays in the log, because it may name the series of any tenant
    const node = this.#deps.node()
    const where = node === null ? '' : ` on node ${node}`
    const message = `The check for ${kind} keeps failing${where}, so such blind spots may be missing from this list. The log says why.`
    records.note(subject, message, Math.floor(clock.nowMs()))
  }

  passed(kind: BlindSpotKind): void {
    this.#sinceMs.delete(kind)
    this.#deps.records.removeNote(this.#subjectOf(kind))
  }

  #subjectOf(kind: BlindSpotKind): Subject {
    return { id: subjectId(kind, ['check', this.#deps.node() ?? '']), kind, labels: [] }
  }
}
