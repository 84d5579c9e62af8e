// Gets the daily bars of the services from the reports of availability, and keeps the last ones. A slow or failing
// report must not delay the present states.
import type { TargetAvailability } from '../../../protocols/http/availability/reports.ts'
import { statusPageLimits } from '../../../protocols/http/availability/status-page.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import type { AvailabilityService, ReportResult } from '../availability/service.ts'
import { isAbout, keyOf } from './chosen-checks.ts'
import type { PublicHistory } from './public-status.ts'
import type { CheckName } from './records.ts'

/** The checks of one service. */
type Group = readonly CheckName[]

const refreshMs = minuteMs
const waitMsMax = 3_000

const groupKey = (group: Group, timezone: string): string => JSON.stringify([timezone, group.map(keyOf)])

/** A report joins the history of a target whose labels have changed. So a removed one beside it was a namesake. */
function targetsOf(group: Group, targets: readonly TargetAvailability[]): TargetAvailability[] {
  const ofChecks = group.flatMap((name) => {
    const named = targets.filter(({ labels }) => isAbout(name, labelsFromObject(labels)))
    const ofTeam = named.filter(({ labels }) => (labels[teamLabel] ?? '') === name.team)
    const present = ofTeam.filter(({ isRemoved }) => !isRemoved)
    if (present.length > 0) return present
    // A removed target that had several teams is reported without one
    return ofTeam.length > 0 ? ofTeam : named.filter(({ isRemoved }) => isRemoved)
  })
  return [...new Set(ofChecks)]
}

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

  /**
   * One for each group; null where there is none yet.
   * @param downKeys the checks that are down. A change reads anew, so that no outage is shown beside 100 %.
   */
  async of(
    groups: readonly Group[],
    timezone: string,
    downKeys: ReadonlySet<string>,
  ): Promise<(PublicHistory | null)[]> {
    const request = [...groups.map((group) => groupKey(group, timezone)), ...downKeys].join()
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

  async #report(groups: readonly Group[], timezone: string): Promise<ReportResult> {
    const period = { days: statusPageLimits.shownDays, timezone }
    const request = (names: readonly (readonly string[])[]): Promise<ReportResult> =>
      this.#availability.report(
        { period, targets: [...new Set(names.flat())], groups: names },
        { scope: null, cancellation: this.#cancellation },
      )

    const byName = await request(groups.map((group) => group.map(({ instance }) => instance)))
    const { targets } = byName.report
    const hasStranger = (group: Group): boolean => {
      const own = targetsOf(group, targets)
      return targets.some(
        (target) => !own.includes(target) && group.some(({ instance }) => target.selectedBy.includes(instance)),
      )
    }
    if (!groups.some(hasStranger)) return byName

    // A name may select more than the check, such as all exporters of a machine. An id does not
    return request(groups.map((group) => targetsOf(group, targets).map(({ id }) => id)))
  }

  async #read(groups: readonly Group[], timezone: string): Promise<void> {
    try {
      const { report, groups: figures } = await this.#report(groups, timezone)
      const historyOf = (group: Group, index: number): PublicHistory => {
        const { total, days } = figures[index]!
        const targets = targetsOf(group, report.targets)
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
