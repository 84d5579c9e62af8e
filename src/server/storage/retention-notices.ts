// Informs the operator about retention rules, in the log and in notices on the web pages: what the rules will remove
// when their delay ends, what keeps them from removing samples ("holds"), and which rules look like mistakes. The
// figures are those of the web page "Storage". An "arrival" is a set of blocks from a join, backfill, import or
// restore, which the rules spare for the same delay.
import { manualTopics, type ManualTopic } from '../../../protocols/http/manual-topics.ts'
import type { RetentionArrival } from '../../../protocols/http/retention-rules.ts'
import type { StorageData } from '../../../protocols/http/storage-responses.ts'
import { Cancel, type Cancellation } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { Storage } from './storage.ts'

export type RetentionNoticesDependencies = Readonly<{
  clock: Pick<Clock, 'monotonicMs'>
  logger: Logger
  notifications: Notifications
  status: Storage['retentionRules']['status']
  usage: (signal: Cancellation) => Promise<Pick<StorageData, 'rules' | 'rulesStatus'>>
}>

type Notice = Readonly<{ text: string; details: readonly string[]; manual: ManualTopic }>
/** `removals` has a line for each rule that will remove samples. */
type Findings = Readonly<{ removals: readonly string[]; warnings: readonly string[] }>

const minuteMs = 60_000
/** A notice is checked again soon, because its cause may pass: the series of a rule may just not have arrived yet. */
const measureEveryMs = { withNotice: minuteMs, otherwise: 60 * minuteMs } as const

const heldText = 'Retention rules cannot remove some samples now, so these still take space.'
const doubtText = 'Some retention rules may not do what was intended.'

export class RetentionNotices {
  readonly #deps: RetentionNoticesDependencies
  #findings: Findings = { removals: [], warnings: [] }
  #shown: readonly Notice[] = []
  /** When the figures are next measured, on the monotonic clock; -Infinity for the next `update`. */
  #dueMs = -Infinity
  /** Counts reloads, so that a measurement is repeated if the configuration has changed during it. */
  #reloads = 0
  /** The time ranges of the arrivals that have been logged. */
  #arrivals: readonly string[] = []
  #isMeasuring = false

  constructor(deps: RetentionNoticesDependencies) {
    this.#deps = deps
  }

  /** To be called when a configuration has been applied. */
  reloaded(): void {
    this.#reloads++
    this.#dueMs = -Infinity
    this.#findings = { ...this.#findings, removals: [] }
    this.update()
  }

  /** To be called after each maintenance of the storage. */
  update(): void {
    this.#noteArrivals()
    this.#show()
    if (!this.#isMeasuring && this.#deps.clock.monotonicMs() >= this.#dueMs) void this.#measure()
  }

  #noteArrivals(): void {
    const { arrivals = [] } = this.#deps.status() ?? {}
    for (const arrival of arrivals.filter((one) => !this.#arrivals.includes(printRange(one)))) {
      this.#deps.logger.warn(
        { samples: printRange(arrival), until: printTime(arrival.untilMs) },
        'Samples have been added that may be too old for the retention rules: they stay only for the delay',
      )
      this.#dueMs = -Infinity
    }
    this.#arrivals = arrivals.map(printRange)
  }

  async #measure(): Promise<void> {
    const { usage, clock, logger } = this.#deps
    const reloads = this.#reloads
    this.#isMeasuring = true
    const data = await usage(new Cancel()).catch((thrown: unknown) => {
      logger.debug({ err: messageOf(thrown) }, 'Cannot measure what retention rules remove now')
      return null
    })
    this.#isMeasuring = false
    if (reloads !== this.#reloads) return this.update()
    if (data === null) return

    const { waiting = null, arrivals = [], warnings = [] } = data.rulesStatus ?? {}
    // `waiting` describes the delay of new rules, and is null if none wait
    const isDelayed = waiting !== null || arrivals.length > 0
    const removals = isDelayed ? removalsOf(data.rules) : []
    for (const warning of warnings.filter((one) => !this.#findings.warnings.includes(one)))
      logger.warn({ warning }, 'A retention rule may not do what was intended')
    if (removals.length > 0 && this.#findings.removals.length === 0)
      logger.warn({ removals }, `${waiting === null ? 'Retention' : 'New retention'} rules will remove samples`)

    this.#findings = { removals, warnings }
    const hasNotice = isDelayed || warnings.length > 0
    this.#dueMs = clock.monotonicMs() + (hasNotice ? measureEveryMs.withNotice : measureEveryMs.otherwise)
    this.#show()
  }

  #show(): void {
    const { notifications } = this.#deps
    const wanted = this.#wanted()
    for (const { text } of this.#shown) if (!wanted.some((one) => one.text === text)) notifications.remove(text)
    for (const notice of wanted) {
      const isShown = this.#shown.some((one) => JSON.stringify(one) === JSON.stringify(notice))
      if (!isShown) notifications.add(notice.text, notice.details, notice.manual)
    }
    this.#shown = wanted
  }

  /** Tenants see the texts too, so selectors and sizes are only in the details. */
  #wanted(): Notice[] {
    const { waiting = null, arrivals = [], isDelayPaused = false, holds = [] } = this.#deps.status() ?? {}
    const { removals, warnings } = this.#findings
    // A hold for the reason 'busy' passes by itself
    const lasting = holds.filter(({ reason }) => reason !== 'busy')
    const notices: Notice[] = []

    // While the delay pauses, its end is unknown, and a hold says why
    if (waiting !== null && !isDelayPaused) {
      const text = `New retention rules take effect on ${printTime(waiting.untilMs)}, and then remove samples for good.`
      notices.push({ text, details: removals, manual: manualTopics.retentionDelay })
    }
    if (arrivals.length > 0 && !isDelayPaused) {
      const text =
        `Retention rules apply to newly added samples from ${printTime(arrivals[0]!.untilMs)} on, ` +
        'and then remove those that are too old for good.'
      const ranges = arrivals.map((one) => `the samples from ${printRange(one)} stay until ${printTime(one.untilMs)}`)
      notices.push({ text, details: [...ranges, ...removals], manual: manualTopics.retentionArrivals })
    }
    if (lasting.length > 0)
      notices.push({ text: heldText, details: lasting.map(({ why }) => why), manual: manualTopics.retentionHeld })
    if (warnings.length > 0) notices.push({ text: doubtText, details: warnings, manual: manualTopics.retentionRules })
    return notices
  }
}

function removalsOf(rules: StorageData['rules']): string[] {
  return rules.flatMap(({ match, timeMs, next }) => {
    // Skips the row for series without a rule (`match`), rules without a time limit, and those with no removal ahead
    if (match === null || timeMs === null || next === null) return []
    const size = next.bytes < 1e6 ? `${Math.ceil(next.bytes / 1e3)} kB` : `${Math.round(next.bytes / 1e6)} MB`
    return (
      `${match === '' ? 'all other series' : match}, kept for ${printDuration(timeMs)}: about ${size} of ` +
      `${next.series} series from before ${printTime(next.untilMs)} go on ${printTime(next.atMs)}`
    )
  })
}

function printRange({ startMs, endMs }: RetentionArrival): string {
  return `${printTime(startMs)} to ${printTime(endMs)}`
}

function printTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}
