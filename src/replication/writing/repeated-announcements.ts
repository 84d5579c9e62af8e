// Repeats the announcements of a publisher's open series before one of its records, in a shard's log or as hints.
//
// For a large shard, building them takes seconds of CPU time, and the log may refuse them for hours. If each attempt
// built them anew, the retries alone would overload the node. So they are built once, and a retry continues with the
// record at which the last attempt has failed.
import type { AppendOutcome } from '../../../cluster/ports.ts'
import { setAppendedMs } from '../../../protocols/bus/write-batch.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { IdentifiedRecord, RecordId } from '../../storage/shards/shared/operations.ts'
import { appenderSequenceOf, numberedBefore } from './log-sequences.ts'

type Dependencies = Readonly<{
  /** Builds the records that announce the series that were open before a record. */
  build: (before: RecordId) => Promise<Uint8Array[]>
  append: (record: IdentifiedRecord) => Promise<AppendOutcome>
  clock: Pick<Clock, 'nowMs'>
}>

/** The announcements for one record of the appender. They also serve its spooled copy. */
type Built = Readonly<{ publisher: number; appenderSequence: number; records: Promise<Uint8Array[]> }>
/** How many of the announcements before a record the current log has accepted. */
type Progress = { readonly before: RecordId; acceptedCount: number }

export class RepeatedAnnouncements {
  readonly #deps: Dependencies
  /** Kept until the log has accepted all of them. */
  #built: Built | null = null
  #progress: Progress | null = null

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Makes the next attempt begin with the first record, because the accepted ones may have been lost. */
  startOver(): void {
    this.#progress = null
  }

  /**
   * Appends the announcements that a record depends on. Returns the outcome of the first append that fails, or null if
   * the log has all of them.
   * @param before the announcements get this publisher, and sequences just below this one.
   */
  async sendBefore(record: RecordId, before: RecordId): Promise<AppendOutcome | null> {
    const { append, clock } = this.#deps
    const progress = this.#progressBefore(before)
    const built = this.#builtBefore(record)
    const announcements = numberedBefore(before, await built.records)

    for (let i = progress.acceptedCount; i < announcements.length; i++) {
      const announcement = announcements[i]!
      // A replica takes this time for the end of a gap in its records, so it must not be that of the first attempt
      setAppendedMs(announcement.bytes, clock.nowMs())
      const outcome = await append(announcement)
      if (outcome.kind !== 'ok') return outcome
      progress.acceptedCount = i + 1
    }

    if (this.#built === built) this.#built = null
    if (this.#progress === progress) this.#progress = null
    return null
  }

  #progressBefore(before: RecordId): Progress {
    const known = this.#progress
    if (known?.before.publisher === before.publisher && known.before.sequence === before.sequence) return known
    this.#progress = { before, acceptedCount: 0 }
    return this.#progress
  }

  #builtBefore(record: RecordId): Built {
    const { publisher } = record
    const appenderSequence = appenderSequenceOf(record.sequence)
    if (this.#built?.publisher === publisher && this.#built.appenderSequence === appenderSequence) return this.#built
    this.#built = { publisher, appenderSequence, records: this.#deps.build(record) }
    return this.#built
  }
}
