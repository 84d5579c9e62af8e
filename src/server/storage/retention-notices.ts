// Says in notices and in the log what new retention rules will remove, what holds them up, and which look like
// mistakes. The figures are those of the page Storage.
import { manualTopics, type ManualTopic } from '../../../protocols/http/manual-topics.ts'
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
/** The series of a rule may be yet to come, so a warning is checked again soon. */
const measureEveryMs = { withNotice: minuteMs, otherwise: 60 * minuteMs } as const

const heldText = 'Retention rules cannot remove some samples now, so these still take space.'
const doubtText = 'Some retention rules may not do what was intended.'

export class RetentionNotices {
  readonly #deps: RetentionNoticesDependencies
  #findings: Findings = { removals: [], warnings: [] }
  #shown: readonly Notice[] = []
  #dueMs = -Infinity
  #reloads = 0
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
    this.#show()
    if (!this.#isMeasuring && this.#deps.clock.monotonicMs() >= this.#dueMs) void this.#measure()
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

    const { waiting = null, warnings = [] } = data.rulesStatus ?? {}
    const removals = waiting === null ? [] : removalsOf(data.rules)
    for (const warning of warnings.filter((one) => !this.#findings.warnings.includes(one)))
      logger.warn({ warning }, 'A retention rule may not do what was intended')
    if (removals.length > 0 && this.#findings.removals.length === 0)
      logger.warn({ removals }, 'New retention rules will remove samples')

    this.#findings = { removals, warnings }
    const hasNotice = waiting !== null || warnings.length > 0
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
    const { waiting = null, holds = [] } = this.#deps.status() ?? {}
    const { removals, warnings } = this.#findings
    const lasting = holds.filter(({ reason }) => reason !== 'busy')
    const notices: Notice[] = []

    // The delay pauses while the members differ, so its end is unknown
    if (waiting !== null && !holds.some(({ reason }) => reason === 'members')) {
      const text = `New retention rules take effect on ${printTime(waiting.untilMs)}, and then remove samples for good.`
      notices.push({ text, details: removals, manual: manualTopics.retentionDelay })
    }
    if (lasting.length > 0)
      notices.push({ text: heldText, details: lasting.map(({ why }) => why), manual: manualTopics.retentionHeld })
    if (warnings.length > 0) notices.push({ text: doubtText, details: warnings, manual: manualTopics.retentionRules })
    return notices
  }
}

function removalsOf(rules: StorageData['rules']): string[] {
  return rules.flatMap(({ match, timeMs, next }) => {
    if (match === null || timeMs === null || next === null) return []
    const size = next.bytes < 1e6 ? `${Math.ceil(next.bytes / 1e3)} kB` : `${Math.round(next.bytes / 1e6)} MB`
    return (
      `${match === '' ? 'all other series' : match}, kept for ${printDuration(timeMs)}: about ${size} of ` +
      `${next.series} series from before ${printTime(next.untilMs)} go on ${printTime(next.atMs)}`
    )
  })
}

function printTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}
