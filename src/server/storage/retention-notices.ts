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
import { printUtcMinutes } from '../../core/base/time/text.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { Storage } from './storage.ts'

export type RetentionNoticesDependencies = Readonly<{
  clock: Pick<Clock, 'monotonicMs'>
  logger: Logger
  notifications: Notifications
  status: Storage['retentionRules']['status']
  /** Null without --storage.retention.file, whose rules alone have effects to measure. */
  usage: ((signal: Cancellation) => Promise<Pick<StorageData, 'rules' | 'rulesStatus'>>) | null
}>

type Notice = Readonly<{ text: string; details: readonly string[]; manual: ManualTopic }>
/** `removals` has a line for each rule that will remove samples. */
type Findings = Readonly<{ removals: readonly string[]; warnings: readonly string[] }>

/** A notice is checked again soon, because its cause may pass: the series of a rule may just not have arrived yet. */
const measureEveryMs = { withNotice: minuteMs, otherwise: 60 * minuteMs } as const

const heldText = 'Retention rules cannot remove some samples now, so these still take space.'
const suspectRulesText = 'Some retention rules may not do what was intended.'

export class RetentionNotices {
  readonly #deps: RetentionNoticesDependencies
  #findings: Findings = { removals: [], warnings: [] }
  #shown: readonly Notice[] = []
  /** When the figures are next measured, on the monotonic clock; -Infinity for the next `update`. */
  #nextMeasurementMs = -Infinity
  /** Counts reloads, so that a measurement is repeated if the configuration has changed during it. */
  #reloadCount = 0
  /** The time ranges of the arrivals that have been logged. */
  #loggedArrivals: readonly string[] = []
  #isMeasuring = false

  constructor(deps: RetentionNoticesDependencies) {
    this.#deps = deps
  }

  /** To be called when a configuration has been applied. */
  reloaded(): void {
    this.#reloadCount++
    this.#nextMeasurementMs = -Infinity
    this.#findings = { ...this.#findings, removals: [] }
    this.update()
  }

  /** To be called after each maintenance of the storage. */
  update(): void {
    this.#logNewArrivals()
    this.#show()
    if (!this.#isMeasuring && this.#deps.clock.monotonicMs() >= this.#nextMeasurementMs) void this.#measure()
  }

  #logNewArrivals(): void {
    const { arrivals = [] } = this.#deps.status() ?? {}
    const newArrivals = arrivals.filter((arrival) => !this.#loggedArrivals.includes(printRange(arrival)))
    for (const arrival of newArrivals) {
      this.#deps.logger.warn(
        { samples: printRange(arrival), until: printUtcMinutes(arrival.untilMs) },
        'Samples have been added that may be too old for the retention rules: they stay only for the delay',
      )
      this.#nextMeasurementMs = -Infinity
    }
    this.#loggedArrivals = arrivals.map(printRange)
  }

  async #measure(): Promise<void> {
    const { usage, clock, logger } = this.#deps
    if (usage === null) return
    const reloadsBefore = this.#reloadCount
    this.#isMeasuring = true
    const data = await usage(new Cancel()).catch((thrown: unknown) => {
      logger.debug({ err: messageOf(thrown) }, 'Cannot measure what retention rules remove now')
      return null
    })
    this.#isMeasuring = false
    if (reloadsBefore !== this.#reloadCount) return this.update()
    if (data === null) return

    const { waiting = null, arrivals = [], warnings = [] } = data.rulesStatus ?? {}
    // `waiting` describes the delay of new rules, and is null if none wait
    const isDelayed = waiting !== null || arrivals.length > 0
    const removals = isDelayed ? describeRemovals(data.rules) : []
    const newWarnings = warnings.filter((warning) => !this.#findings.warnings.includes(warning))
    for (const warning of newWarnings) logger.warn({ warning }, 'A retention rule may not do what was intended')
    if (removals.length > 0 && this.#findings.removals.length === 0)
      logger.warn({ removals }, `${waiting === null ? 'Retention' : 'New retention'} rules will remove samples`)

    this.#findings = { removals, warnings }
    const hasNotice = isDelayed || warnings.length > 0
    this.#nextMeasurementMs = clock.monotonicMs() + (hasNotice ? measureEveryMs.withNotice : measureEveryMs.otherwise)
    this.#show()
  }

  #show(): void {
    const { notifications } = this.#deps
    const current = this.#currentNotices()
    const currentTexts = current.map(({ text }) => text)
    for (const { text } of this.#shown) if (!currentTexts.includes(text)) notifications.remove(text)

    for (const notice of current) {
      const isShown = this.#shown.some((shown) => JSON.stringify(shown) === JSON.stringify(notice))
      if (!isShown) notifications.add(notice.text, notice.details, notice.manual)
    }
    this.#shown = current
  }

  /** Tenants see the `text` of a notice too, so selectors and sizes are only in its `details`. */
  #currentNotices(): Notice[] {
    const { waiting = null, arrivals = [], isDelayPaused = false, holds = [] } = this.#deps.status() ?? {}
    const { removals, warnings } = this.#findings
    // A hold for the reason 'busy' passes by itself
    const lastingHolds = holds.filter(({ reason }) => reason !== 'busy')
    const notices: Notice[] = []

    // While the delay pauses, its end is unknown, and a hold says why
    if (waiting !== null && !isDelayPaused) {
      const text = `New retention rules take effect on ${printUtcMinutes(waiting.untilMs)}, and then remove samples for good.`
      notices.push({ text, details: removals, manual: manualTopics.retentionDelay })
    }
    if (arrivals.length > 0 && !isDelayPaused) {
      const text =
        `Retention rules apply to newly added samples from ${printUtcMinutes(arrivals[0]!.untilMs)} on, ` +
        'and then remove those that are too old for good.'
      const ranges = arrivals.map(
        (arrival) => `the samples from ${printRange(arrival)} stay until ${printUtcMinutes(arrival.untilMs)}`,
      )
      notices.push({ text, details: [...ranges, ...removals], manual: manualTopics.retentionArrivals })
    }
    if (lastingHolds.length > 0)
      notices.push({ text: heldText, details: lastingHolds.map(({ why }) => why), manual: manualTopics.retentionHeld })
    if (warnings.length > 0)
      notices.push({ text: suspectRulesText, details: warnings, manual: manualTopics.retentionRules })
    return notices
  }
}

function describeRemovals(rules: StorageData['rules']): string[] {
  return rules.flatMap(({ match: selector, timeMs, next: nextRemoval }) => {
    // The list also has a row for the series that no rule matches
    if (selector === null) return []
    // The rule keeps its samples for ever, or has none to remove
    if (timeMs === null || nextRemoval === null) return []

    const subject = selector === '' ? 'all other series' : selector
    const { bytes, series, untilMs, atMs } = nextRemoval
    return (
      `${subject}, kept for ${printDuration(timeMs)}: about ${printSize(bytes)} of ` +
      `${series} series from before ${printUtcMinutes(untilMs)} go on ${printUtcMinutes(atMs)}`
    )
  })
}

function printSize(bytes: number): string {
  return bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${Math.round(bytes / 1e6)} MB`
}

function printRange({ startMs, endMs }: RetentionArrival): string {
  return `${printUtcMinutes(startMs)} to ${printUtcMinutes(endMs)}`
}
