// After a downtime, queries lack recent samples for a while, which could end alerts that should keep firing. This file
// applies that period, the warm-up (warm-up.ts), to the rules of one group.
//
// A rule's `lackedMs` is the last slot in which it lacked samples. A heartbeat is a rule such as `vector(1)`, which
// shows that alerting works.
import type { AlertEvaluation } from './alerting-rule.ts'
import type { RuleEnvironment } from './environment.ts'
import { lastWrittenMs } from './last-slot.ts'
import type { Rule } from './rule-state.ts'
import { crashMarginMs } from './uptime.ts'
import { catchUpMs, warmUpMarginMs, warmUpMsMax, type WarmUp } from './warm-up.ts'

type Group = Readonly<{ rules: readonly Rule[]; intervalMs: number; queryOffsetMs: () => number }>

export class GroupWarmUp {
  readonly #group: Group
  readonly #environment: RuleEnvironment
  /** The end of the last warm-up for which `hasMissed` has decided. */
  #decidedWarmUpEndMs = -Infinity

  constructor(group: Group, environment: RuleEnvironment) {
    this.#group = group
    this.#environment = environment
  }

  /** The warm-up that affects the queries of this slot; null if there is none. */
  at(slotMs: number): WarmUp | null {
    return this.#environment.warmUpAt?.(slotMs - this.#group.queryOffsetMs()) ?? null
  }

  /**
   * Alerts that began before `keepsBeforeMs` must not end yet. That time is the end of the downtime, or just after the
   * slot in which the rule last lacked samples; undefined if neither is recent.
   */
  effectOn(rule: Rule, slotMs: number): Pick<AlertEvaluation, 'keepsBeforeMs' | 'mayBeOutdated' | 'outdatedSinceMs'> {
    const warmUp = this.at(slotMs)
    const offsetMs = this.#group.queryOffsetMs()
    const resumedMs = (warmUp?.downtime.endMs ?? -Infinity) + offsetMs
    const isRecovering = slotMs <= this.#recoveredMs(rule)
    const afterGapMs = isRecovering ? rule.lackedMs + 1 : -Infinity
    const beforeMs = Math.max(resumedMs, afterGapMs)
    const isOutdated = warmUp !== null && !rule.isHeartbeat && this.#mayBeOutdated(warmUp, slotMs - offsetMs)

    return {
      keepsBeforeMs: beforeMs === -Infinity ? undefined : beforeMs,
      mayBeOutdated: isOutdated && this.#environment.ownAlertmanager !== undefined,
      outdatedSinceMs: isOutdated ? warmUp.downtime.startMs + crashMarginMs + offsetMs : undefined,
    }
  }

  /**
   * When a rule that has lacked samples may end alerts again. It waits for two intervals after the samples can be read
   * again, so that recording rules can catch up.
   */
  #recoveredMs({ lackedMs }: Rule): number {
    return lackedMs + Math.min(2 * this.#group.intervalMs, warmUpMsMax)
  }

  /**
   * Whether a result may still show the samples from before a short downtime, and so cannot confirm an alert. The
   * embedded Alertmanager waits for that confirmation before it pages a stored alert that was muted. To limit the delay
   * of such a page, results count as outdated for at most two evaluations.
   */
  #mayBeOutdated({ downtime: { startMs, endMs }, untilMs }: WarmUp, timeMs: number): boolean {
    const { lookbackMs = 0 } = this.#environment
    const oldSamplesExpireMs = startMs + lookbackMs
    const afterTwoEvaluationsMs = endMs + 2 * this.#group.intervalMs
    const outdatedUntilMs = Math.min(oldSamplesExpireMs, afterTwoEvaluationsMs, untilMs - warmUpMarginMs)
    return timeMs < outdatedUntilMs
  }

  /** When the group's alerts can end again, at the earliest; 0 if they can now. */
  untilMs(): number {
    const { rules, queryOffsetMs } = this.#group
    const nowMs = this.#environment.nowMs()
    const warmUp = this.at(nowMs)
    let afterDowntimeMs = 0
    if (warmUp !== null) {
      const hasScrapingResumed = warmUp.untilMs !== Infinity
      afterDowntimeMs = hasScrapingResumed ? warmUp.untilMs : nowMs + warmUp.lengthMs
    }

    let untilMs = 0
    for (const rule of rules) {
      if (rule.alerting === null || rule.health === 'err') continue
      untilMs = Math.max(untilMs, afterDowntimeMs + queryOffsetMs(), this.#recoveredMs(rule))
    }
    return untilMs > nowMs ? untilMs : 0
  }

  /**
   * Whether the group needs an extra evaluation now: a downtime has left its recording rules without samples for the
   * last slot, and alerts that read those series would end before the next slot. This is decided once, late in the
   * warm-up, when there are new scrapes to read. Never rejects.
   */
  async hasMissed(lastSlotMs: number, signal: AbortSignal): Promise<boolean> {
    const { selectLast, nowMs } = this.#environment
    const { rules, intervalMs, queryOffsetMs } = this.#group
    const warmUp = this.at(nowMs())
    if (warmUp === null || warmUp.untilMs === this.#decidedWarmUpEndMs) return false

    // From the last slot until now, in the time that the queries read
    const range = { sinceMs: lastSlotMs - queryOffsetMs(), untilMs: nowMs() - queryOffsetMs() }
    // By this time, the new scrapes have arrived. The rest of the warm-up is left for recording rules
    const scrapedMs = warmUp.untilMs - catchUpMs
    const hasRecordingRules = rules.some(({ alerting }) => alerting === null)
    if (range.untilMs < scrapedMs || !hasRecordingRules) return false

    this.#decidedWarmUpEndMs = warmUp.untilMs
    // The gap lasts from the start of the downtime until the new scrapes
    const wasLastSlotInGap = warmUp.downtime.startMs < range.sinceMs && range.sinceMs < scrapedMs
    const isNextSlotInTime = range.sinceMs + intervalMs < warmUp.untilMs
    if (!wasLastSlotInGap || isNextSlotInTime) return false

    // After a downtime of a whole interval, the last slot has at most some of its series, for example no rates. After a
    // shorter one, it counts as missed only if nothing has been written since
    if (warmUp.downtime.endMs - warmUp.downtime.startMs >= intervalMs) return true
    const writtenMs = await lastWrittenMs(rules, range, selectLast, signal).catch(() => null)
    return writtenMs === null
  }
}
