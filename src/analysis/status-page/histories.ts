// Gets the daily bars of the services from the reports of availability, and keeps the last ones. A slow or failing
// report must not delay the present states.
import { statusPageLimits } from '../../../protocols/http/status-page.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import type { AvailabilityService } from '../availability/service.ts'
import type { PublicHistory } from './public-status.ts'

/** The targets of one service, as reports select them. */
type Group = readonly string[]

const refreshMs = minuteMs
const waitMsMax = 3_000

const groupKey = (group: Group, timezone: string): string => JSON.stringify([timezone, ...group])

export class Histories {
  /** Why the last report has failed; null if it has not. */
  problem: string | null = null
  readonly #availability: Pick<AvailabilityService, 'report'>
  readonly #clock: Clock
  readonly #cancellation = new Cancel()
  #byGroup = new Map<string, PublicHistory>()
  #last = { request: '', atMs: -Infinity }
  #running: Promise<void> | null = null

  constructor(availability: Pick<AvailabilityService, 'report'>, clock: Clock) {
    this.#availability = availability
    this.#clock = clock
  }

  /** One for each group; null where there is none yet. */
  async of(groups: readonly Group[], timezone: string): Promise<(PublicHistory | null)[]> {
    const request = JSON.stringify([timezone, groups])
    const atMs = this.#clock.monotonicMs()
    const isDue = request !== this.#last.request || atMs - this.#last.atMs >= refreshMs
    if (isDue && groups.length > 0 && this.#running === null) {
      this.#last = { request, atMs }
      this.#running = this.#read(groups, timezone).finally(() => (this.#running = null))
      await within(this.#clock, waitMsMax, this.#running)
    }
    return groups.map((group) => this.#byGroup.get(groupKey(group, timezone)) ?? null)
  }

  stop(): void {
    this.#cancellation.cancel()
  }

  async #read(groups: readonly Group[], timezone: string): Promise<void> {
    try {
      const { report, groups: figures } = await this.#availability.report(
        { period: { days: statusPageLimits.shownDays, timezone }, targets: [...new Set(groups.flat())], groups },
        { scope: null, cancellation: this.#cancellation },
      )
      const historyOf = (group: Group, index: number): PublicHistory => {
        const { total, days } = figures[index]!
        const targets = report.targets.filter(({ selectedBy }) => selectedBy.some((name) => group.includes(name)))
        const dataStarts = targets.flatMap(({ dataStartMs }) => dataStartMs ?? [])
        return {
          startMs: report.period.startMs,
          dataStartMs: dataStarts.length === 0 ? null : smallest(dataStarts),
          total,
          days: days.map((durations, day) => ({ ...durations, date: report.days[day]!.date })),
          runs: targets.length === 1 ? (targets[0]!.runs?.total ?? null) : null,
        }
      }
      this.#byGroup = new Map(groups.map((group, index) => [groupKey(group, timezone), historyOf(group, index)]))
      this.problem = null
    } catch (thrown) {
      this.problem = messageOf(thrown)
    }
  }
}
