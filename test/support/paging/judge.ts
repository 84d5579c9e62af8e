// Compares what the pager got with the model of each alert.
import { Deadlines, latencyMs } from './deadlines.ts'
import { resendDelayMs, retryMs } from './events.ts'
import type { PagingPlan } from './plan.ts'
import type { Result } from './results.ts'
import { modelsOf, type AlertModel, type Span } from './rules.ts'
import { heartbeatRepeatMs, type Page } from './site.ts'

/** `listed` has the firing alerts in ALERTS at the end. */
export type Observed = { pages: Page[]; heartbeatsMs: number[]; listed: string[]; results: Result[] }
export type Problem = { atMs: number; alert: string; text: string }
/** `demanded` counts the outages that had to page, so that a test can tell whether the tolerances excuse everything. */
export type Verdict = { problems: Problem[]; demanded: number }

const lookbackMs = 300_000
const crossingMs = 100

export const seconds = (ms: number) => (ms / 1000).toFixed(1)
const during = ({ fromMs, toMs }: Span) => `${seconds(fromMs)} to ${seconds(toMs)}`

export function judge(plan: PagingPlan, observed: Observed): Verdict {
  const judges = modelsOf(plan.intervalMs).map((model) => new AlertJudge(plan, model, observed))
  const unknown = observed.pages.filter(({ alert }) => !judges.some(({ model }) => model.alert === alert))
  const problems = [
    ...unknown.map(({ atMs, alert }) => ({ atMs, alert, text: 'false page: the host never had this outage' })),
    ...judges.flatMap((one) => one.problems()),
    ...judgeHeartbeat(plan, observed),
  ]
  return {
    problems: problems.sort((a, b) => a.atMs - b.atMs),
    demanded: judges.reduce((sum, one) => sum + one.demanded, 0),
  }
}

class AlertJudge {
  readonly model: AlertModel
  demanded = 0
  readonly #plan: PagingPlan
  readonly #deadlines: Deadlines
  readonly #outages: Span[]
  readonly #pages: Page[]
  /** The times at which a plain query of the rule's expression ran, and whether it had the alert. */
  readonly #results: { atMs: number; isPresent: boolean }[]
  readonly #isListed: boolean
  readonly #problems: Problem[] = []

  constructor(plan: PagingPlan, model: AlertModel, { pages, listed, results }: Observed) {
    const rule = results.find(({ alerts }) => alerts.includes(model.alert))?.rule
    this.#results = results
      .filter((one) => one.rule === rule)
      .map(({ atMs, alerts }) => ({ atMs, isPresent: alerts.includes(model.alert) }))
    this.model = model
    this.#plan = plan
    this.#deadlines = new Deadlines(plan, model)
    this.#outages = plan.outages[model.cause]
    this.#pages = pages.filter(({ alert }) => alert === model.alert)
    this.#isListed = listed.includes(model.alert)
  }

  problems(): Problem[] {
    this.#pages.forEach((page, i) => this.#judgePage(page, this.#pages[i - 1]))
    this.#outages.forEach((outage, i) => {
      this.#demandPage(outage)
      this.#demandResolution(outage, this.#outages[i + 1])
    })
    return this.#problems
  }

  #report(atMs: number, text: string): void {
    this.#problems.push({ atMs, alert: this.model.alert, text })
  }

  #isOpenAt(atMs: number): boolean {
    return this.#pages.findLast((page) => page.atMs <= atMs)?.status === 'firing'
  }

  /** The latest time at which the rule fires for an outage that lasts from `fromMs` on. */
  #firedBy(fromMs: number): number {
    const { riseMs, forMs, absence } = this.model
    // After a step back, the last sample is at the end of the time that comes again
    const isSetBack = this.#plan.events.some(
      (event) => event.kind === 'the clock is set back' && event.fromMs <= fromMs + riseMs[1],
    )
    const staleAfterMs = lookbackMs + (isSetBack ? this.#deadlines.seenBy(fromMs, riseMs[1]) - fromMs - riseMs[1] : 0)
    const lagMs = riseMs[1] + (absence === 'marker' && this.#deadlines.isUnscraped(fromMs) ? staleAfterMs : 0)
    const firedMs = this.#deadlines.countedBy(this.#deadlines.seenBy(fromMs, lagMs), forMs)
    const reset = this.#deadlines.resets.find((one) => fromMs < one.toMs && one.fromMs < firedMs)
    return reset === undefined ? firedMs : this.#firedBy(reset.toMs)
  }

  /** The latest time at which the rule ends the alert. `keep_firing_for` starts with the first result without it. */
  #endedBy({ toMs }: Span): number {
    return this.#deadlines.countedBy(this.#deadlines.seenBy(toMs, this.model.fallMs[1]), this.model.keepFiringForMs)
  }

  /** The earliest time at which the rule may end the alert. */
  #endsFrom({ toMs }: Span): number {
    return toMs + this.model.fallMs[0] + this.model.keepFiringForMs
  }

  /** The start of an outage, or of the earlier ones from which a server cannot tell it apart. */
  #mergedFrom(outage: Span): number {
    const previous = this.#outages[this.#outages.indexOf(outage) - 1]
    const isMerged = previous !== undefined && this.#endedBy(previous) > outage.fromMs + this.model.riseMs[0]
    return isMerged ? this.#mergedFrom(previous) : outage.fromMs
  }

  #judgePage(page: Page, previous: Page | undefined): void {
    if (page.status === previous?.status) this.#judgeDuplicate(page, previous)
    else if (page.status === 'firing') this.#judgeFiring(page)
    else if (previous === undefined) this.#report(page.atMs, 'resolution without a page')
    else this.#judgeResolution(page, previous)
  }

  #judgeDuplicate({ atMs, status, from }: Page, first: Page): void {
    // While the pager refuses, all peers retry, as in Alertmanager. Two attempts can then cross before either is in the
    // notification log
    const areRetrying = this.#plan.events.some(
      ({ kind, toMs }) => kind === 'the pager refuses' && toMs <= atMs && atMs <= toMs + retryMs,
    )
    if (areRetrying && from !== first.from && atMs - first.atMs < crossingMs) return
    const isSlow = this.#plan.events.some(
      ({ kind, fromMs, toMs }) => kind === 'the pager is slow' && fromMs <= first.atMs && first.atMs <= toMs,
    )
    // Until the pager has responded, even an orderly shutdown leaves the notification unrecorded
    const recordedMs = first.atMs + latencyMs + (isSlow ? this.#plan.slowPagerMs : 0)
    const cuts = isSlow ? this.#deadlines.spans('abrupt', 'gap') : this.#deadlines.spans('abrupt')
    if (cuts.some(({ fromMs }) => first.atMs - latencyMs <= fromMs && fromMs <= recordedMs)) return
    if (
      this.#deadlines
        .spans('forgotten')
        .some(({ fromMs, toMs }) => fromMs <= recordedMs && first.atMs < toMs && toMs <= atMs)
    )
      return
    this.#report(atMs, `duplicate: already ${status} at ${seconds(first.atMs)}`)
  }

  /**
   * As in Prometheus, a gap can cause a page: plain queries have had the alert from a result with that gap on, for the
   * whole `for`.
   */
  #isCausedByGap(pagedMs: number): boolean {
    let sinceMs: number | null = null
    for (const { atMs, isPresent } of this.#results.filter((one) => one.atMs <= pagedMs)) {
      sinceMs = isPresent ? (sinceMs ?? (this.#deadlines.seesGap(atMs) ? atMs : null)) : null
      const isDue =
        sinceMs !== null && this.#deadlines.countableMs({ fromMs: sinceMs, toMs: atMs }) >= this.model.forMs - latencyMs
      if (isDue && pagedMs <= this.#deadlines.notifiedBy(atMs)) return true
    }
    return false
  }

  #judgeFiring({ atMs }: Page): void {
    if (this.model.firesInGaps && this.#isCausedByGap(atMs)) return
    const { riseMs, fallMs, forMs, rangeMs, absence } = this.model
    const deadlines = this.#deadlines
    const current = this.#outages.filter(
      (one) => one.fromMs <= atMs && atMs <= deadlines.notifiedBy(this.#endedBy(one)),
    )
    // After an expiry, a page needs an alert that is still present, not just one that is held
    const expiredMs = this.#expiryBefore(atMs)
    const observable = current.filter(
      ({ fromMs, toMs }) => !deadlines.isUnobserved({ fromMs: Math.max(fromMs, expiredMs), toMs: toMs + rangeMs }),
    )
    if (observable.length === 0) return this.#report(atMs, 'false page: no outage explains it')
    const countedMs = (outage: Span) =>
      deadlines.countableMs({
        fromMs:
          this.#mergedFrom(outage) + (absence === 'range' && deadlines.isUnscraped(outage.fromMs) ? 0 : riseMs[0]),
        toMs: Math.min(atMs, deadlines.seenBy(outage.toMs, fallMs[1])),
      })
    if (observable.every((outage) => countedMs(outage) < forMs - latencyMs))
      this.#report(
        atMs,
        `early page: the outage from ${during(observable.at(-1))} has not been observed for ${seconds(forMs)} s`,
      )
  }

  #isExpiry({ atMs, status }: Page): boolean {
    return (
      status === 'resolved' &&
      this.#deadlines.expiries.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= this.#deadlines.notifiedBy(toMs))
    )
  }

  #expiryBefore(atMs: number): number {
    const previous = this.#pages.findLast((page) => page.atMs < atMs)
    return previous !== undefined && this.#isExpiry(previous) ? previous.atMs : -Infinity
  }

  #judgeResolution(page: Page, opening: Page): void {
    const { atMs } = page
    const deadlines = this.#deadlines
    if (this.#isExpiry(page)) return
    const last = this.#outages.findLast(({ fromMs }) => fromMs <= atMs)
    if (last === undefined || this.#endsFrom(last) - latencyMs <= atMs) return
    // The end of the previous outage may be reported when this one has begun
    const previous = this.#outages[this.#outages.indexOf(last) - 1]
    const isOfPrevious =
      previous !== undefined &&
      atMs <= deadlines.notifiedBy(this.#endedBy(previous)) &&
      opening.atMs < deadlines.notifiedBy(deadlines.seenBy(last.fromMs, this.model.riseMs[1])) &&
      !deadlines.isUnobserved({ fromMs: previous.toMs, toMs: last.fromMs + this.model.riseMs[0] })
    if (!isOfPrevious) this.#report(atMs, `false resolution: the outage lasts from ${during(last)}`)
  }

  /**
   * From its deadline to its end, an outage must be open at the pager. After an expiry or a late resolution, there is a
   * new deadline.
   */
  #demandPage(outage: Span): void {
    const deadlines = this.#deadlines
    const lastMs = Math.min(outage.toMs + this.model.fallMs[0], this.#plan.endMs)
    const firedMs = this.#firedBy(outage.fromMs)
    const dueMs = deadlines.notifiedBy(firedMs)
    if (dueMs > lastMs || this.#isHiddenByOldDisk(outage)) return
    this.demanded++
    const hasExpired = (atMs: number) =>
      deadlines.expiries.some(({ fromMs, toMs }) => fromMs <= atMs && atMs < this.#pagedAgainBy(toMs))
    const checks = [
      dueMs,
      ...deadlines.expiries.map(({ toMs }) => this.#pagedAgainBy(toMs)).filter((ms) => dueMs < ms && ms <= lastMs),
    ]
    for (const atMs of checks.filter((ms) => !hasExpired(ms) && !this.#isOpenAt(ms))) {
      const late = this.#pages.find(
        (page) => page.status === 'firing' && page.atMs > atMs && page.atMs < this.#endedBy(outage),
      )
      this.#report(
        atMs,
        `${late ? `late page, at ${seconds(late.atMs)}` : 'lost page'}: the outage lasts from ${during(outage)}`,
      )
    }
    const isSettled = lastMs === this.#plan.endMs && deadlines.seenBy(lastMs - latencyMs, 0) <= lastMs
    if (isSettled && !this.#isListed) this.#report(lastMs, 'ALERTS lacks the alert')
  }

  /**
   * An alert that has expired is sent with the first result that has it. After a reset, its `for` must pass again
   * first.
   */
  #pagedAgainBy(atMs: number): number {
    const isReset = this.#deadlines.resets.some(({ toMs }) => this.#deadlines.seenBy(toMs, 0) === atMs)
    return this.#deadlines.notifiedBy(isReset ? this.#deadlines.countedBy(atMs, this.model.forMs) : atMs)
  }

  /**
   * The copy has paged for an earlier outage, and finds the alert still present. It cannot know that a resolution was
   * sent in between.
   */
  #isHiddenByOldDisk(outage: Span): boolean {
    return this.#deadlines
      .spans('forgotten')
      .some(
        ({ fromMs, toMs }) =>
          this.#isOpenAt(fromMs) && fromMs < outage.fromMs && outage.fromMs < this.#deadlines.seenBy(toMs, 0),
      )
  }

  #demandResolution(outage: Span, next: Span | undefined): void {
    const deadlines = this.#deadlines
    const dueMs = deadlines.notifiedBy(this.#endedBy(outage))
    if (dueMs > Math.min(this.#plan.endMs, (next?.fromMs ?? Infinity) + this.model.riseMs[0])) return
    // Samples from before a step back stay, and queries see them when their time has come
    const isSetBack = this.#plan.events.some(
      ({ kind, fromMs }) => kind === 'the clock is set back' && fromMs >= outage.fromMs,
    )
    if ((next?.fromMs ?? Infinity) > this.#plan.endMs && this.#isListed && !isSetBack)
      this.#report(this.#plan.endMs, 'ALERTS still has the alert')
    if (!this.#isOpenAt(dueMs)) return
    // An old disk cannot resolve a page that it does not know of, unless the alert fires again
    const openedMs = this.#pages.findLast(({ atMs }) => atMs <= dueMs).atMs
    if (deadlines.spans('forgotten').some(({ fromMs, toMs }) => fromMs - latencyMs <= openedMs && openedMs < toMs))
      return
    const late = this.#pages.find(
      ({ atMs, status }) => status === 'resolved' && atMs > dueMs && atMs < (next?.toMs ?? Infinity),
    )
    this.#report(
      dueMs,
      `${late ? `late resolution, at ${seconds(late.atMs)}` : 'lost resolution'}: the outage lasted from ${during(outage)}`,
    )
  }
}

/** The heartbeat must arrive while rules are evaluated, and stop once they are not, or once outages no longer page. */
function judgeHeartbeat(plan: PagingPlan, { heartbeatsMs, pages }: Observed): Problem[] {
  const problems: Problem[] = []
  const report = (atMs: number, text: string) => problems.push({ atMs, alert: 'Heartbeat', text })
  const deadlines = new Deadlines(plan, { roundMs: plan.intervalMs, rangeMs: 0 })
  for (const [i, lastMs] of [0, ...heartbeatsMs].entries()) {
    // If a gap begins before the flush, the heartbeat is repeated only after its rule has been evaluated again
    const flushMs = lastMs + heartbeatRepeatMs + plan.groupIntervalMs
    const seenMs = deadlines.seenBy(flushMs, 0)
    const dueMs = deadlines.notifiedBy(seenMs > flushMs + latencyMs ? seenMs : lastMs + heartbeatRepeatMs + latencyMs)
    if (dueMs < (heartbeatsMs[i] ?? plan.endMs))
      report(dueMs, `missing heartbeat: the last one came at ${seconds(lastMs)}`)
  }
  const stoppedAfterMs = 4 * resendDelayMs + plan.groupIntervalMs + latencyMs
  for (const { kind, fromMs, toMs } of deadlines.spans('down', 'crippled')) {
    const lateMs = heartbeatsMs.findLast((atMs) => fromMs + stoppedAfterMs < atMs && atMs < toMs)
    if (lateMs === undefined) continue
    if (kind === 'down') report(lateMs, 'false heartbeat: no server runs')
    // An outage that began after the others died, and that an undisturbed server would have paged long before this
    // heartbeat
    const isMissed = ({ alert, cause, riseMs, forMs }: AlertModel) =>
      plan.outages[cause].some(
        (outage) =>
          fromMs < outage.fromMs &&
          outage.fromMs + riseMs[1] + forMs + plan.groupIntervalMs + resendDelayMs < Math.min(outage.toMs, lateMs) &&
          pages.findLast((page) => page.alert === alert && page.atMs < Math.min(outage.toMs, lateMs))?.status !==
            'firing',
      )
    const missed = modelsOf(plan.intervalMs).find(isMissed)
    if (kind === 'crippled' && missed !== undefined) report(lateMs, `false heartbeat: ${missed.alert} has not paged`)
  }
  return problems
}
