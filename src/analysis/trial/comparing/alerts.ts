// Compares when alerts fire in a trial of Promhive (`ours`, `own`) and in the Prometheus beside it (`theirs`, `other`).
// An episode lasts while an alert fires on either server. A mismatch is a time in which it fires on only one. The
// servers scrape and evaluate at different moments, so a mismatch becomes a difference only if it outlasts a tolerance
// and there is no doubt: no circumstance of the trial that could explain it. Shorter mismatches count if they repeat
// (one-sided-alerts.ts).
//
// An episode's verdict can only get worse: from equal to unknown (`notCompared`), and from either to different.
import type { AlertStatus } from '../../../../protocols/bus/status.ts'
import type { Comparison, Outcome } from '../../../../protocols/http/trial.ts'
import { labelsKey, labelValue, printLabels, withLabel, type Labels } from '../../../core/model/labels.ts'
import { graphLinks, notCompared } from './expressions.ts'
import { OneSidedAlerts, outcomeOfStreak, type Streak } from './one-sided-alerts.ts'

/** `untilMs` is null while the alert still fires. */
type Firing = Readonly<{ fromMs: number; untilMs: number | null }>
type Episode = {
  readonly labels: Labels
  /** When the alert has fired in Promhive, and in Prometheus; null where it has not. */
  readonly sides: [Firing | null, Firing | null]
  /** The start of the unexplained part of the present mismatch; null while the servers agree. */
  unexplainedSinceMs: number | null
  /** The whole length of the present mismatch. */
  mismatchMs: number
  /** A doubt that holds for the rest of the episode; '' if there is none. */
  lastingDoubt: string
  /** Whether any of its mismatches has had a doubt. */
  hadDoubt: boolean
  /**
   * The streak that this episode belongs to: consecutive alerts of its rule that have fired on the same single server.
   * Null until the episode has ended, and also if it fired on both servers or had a doubt.
   */
  streak: Streak | null
  /** Null while nothing speaks against equality. */
  outcome: Outcome | null
  checkedMs: number
}

/** What the caller knows about an alert. `toleranceMs` is how long its mismatch may last without counting. */
export type AlertContext = Readonly<{
  toleranceMs: (labels: Labels) => number
  /** A doubt that the caller knows of: why the trial may lack the samples for this alert; '' if it has them. */
  handicap: (labels: Labels) => string
}>

/** An outage of Prometheus, from its last response before the outage to the first one afterwards. */
type Outage = Readonly<{ fromMs: number; untilMs: number }>
/** One poll of both servers. `unseenMs` is the time since the previous one. */
type Check = Readonly<{ nowMs: number; unseenMs: number; outages: readonly Outage[] }>

/** A check as it applies to one alert. `own` and `other` are undefined where the alert is not active. */
type Observation = Check &
  Readonly<{
    own: AlertStatus | undefined
    other: AlertStatus | undefined
    toleranceMs: number
    /** Whether the previous check was too long ago to tell when the alert has changed. */
    hasGap: boolean
  }>

const endedMax = 2_000
const outagesMax = 100

export class AlertComparison {
  /** The episodes that have not ended, by the key of their labels. */
  readonly #open = new Map<string, Episode>()
  readonly #ended: Episode[] = []
  readonly #oneSided = new OneSidedAlerts()
  readonly #outages: Outage[] = []
  /** The time of the previous check; null before the first. */
  #checkedMs: number | null = null
  #isUnreachable = false

  /** Called in place of `check` when Prometheus does not respond. */
  noteOutage(): void {
    this.#isUnreachable = true
  }

  check(ours: readonly AlertStatus[], theirs: readonly AlertStatus[], context: AlertContext, nowMs: number): void {
    const unseenMs = nowMs - (this.#checkedMs ?? nowMs)
    this.#checkedMs = nowMs
    if (this.#isUnreachable) this.#outages.push({ fromMs: nowMs - unseenMs, untilMs: nowMs })
    if (this.#outages.length > outagesMax) this.#outages.shift()
    this.#isUnreachable = false

    // Two rules may have alerts with the same labels. The firing one counts
    const sides = [ours, theirs].map(
      (all) => new Map([...all, ...all.filter(isFiring)].map((alert) => [labelsKey(alert.labels), alert])),
    )

    for (const { labels } of [...ours, ...theirs].filter(isFiring))
      if (!this.#open.has(labelsKey(labels)))
        this.#open.set(labelsKey(labels), {
          labels,
          sides: [null, null],
          unexplainedSinceMs: null,
          mismatchMs: 0,
          lastingDoubt: '',
          hadDoubt: false,
          streak: null,
          outcome: null,
          checkedMs: nowMs,
        })

    for (const [key, episode] of this.#open) {
      const [own, other] = sides.map((side) => side.get(key))
      advance(episode, [own, other], context, { nowMs, unseenMs, outages: this.#outages })
      if (!isFiring(own) && !isFiring(other)) this.#end(key, episode)
    }
  }

  list(): Comparison[] {
    return [...this.#ended, ...this.#open.values()].map(comparisonOf)
  }

  /** A difference if the alerts of this rule have repeatedly fired on only one server; otherwise null. */
  outcomeOfRule(name: string): Outcome | null {
    return this.#oneSided.outcomeOf(name)
  }

  #end(key: string, episode: Episode): void {
    this.#open.delete(key)
    this.#noteSides(episode)
    this.#ended.push(episode)
    if (this.#ended.length <= endedMax) return

    // Differences are kept longest
    const oldestHarmless = this.#ended.findIndex((one) => outcomeOf(one).verdict !== 'different')
    this.#ended.splice(Math.max(0, oldestHarmless), 1)
  }

  /** Counts an ended episode for or against a streak of its rule. One with a doubt says nothing about a streak. */
  #noteSides(episode: Episode): void {
    const [own, other] = episode.sides
    const firedOnlyIn = own === null ? 'Prometheus' : other === null ? 'Promhive' : null
    if (firedOnlyIn !== null && episode.hadDoubt) return

    const rule = labelValue(episode.labels, 'alertname')
    const { fromMs } = (own ?? other)!
    episode.streak = this.#oneSided.note({ rule, firedOnlyIn, fromMs, untilMs: episode.checkedMs })
  }
}

const isFiring = (alert: AlertStatus | undefined): boolean => alert?.state === 'firing'

/** Updates an episode with the present state of its alert on both servers. */
function advance(
  episode: Episode,
  [own, other]: readonly (AlertStatus | undefined)[],
  context: AlertContext,
  check: Check,
): void {
  episode.checkedMs = check.nowMs
  const toleranceMs = context.toleranceMs(episode.labels)
  const observation = { ...check, own, other, toleranceMs, hasGap: exceedsOneCycle(check.unseenMs, toleranceMs) }

  updateSides(episode, observation)
  if (areApart(own?.keepFiringSinceMs, other?.keepFiringSinceMs, toleranceMs))
    episode.lastingDoubt = 'Its keep_firing_for began at different times, as when that was before the trial.'

  if (isFiring(own) === isFiring(other)) {
    episode.mismatchMs = 0
    episode.unexplainedSinceMs = null
    return
  }

  episode.mismatchMs += check.unseenMs
  judgeMismatch(episode, observation, findDoubt(episode, observation, context))
}

/**
 * The tolerance allows for two cycles of a scrape and an evaluation (alert-context.ts). Half of it is one cycle, by
 * which the schedules of the servers may normally differ.
 */
function exceedsOneCycle(durationMs: number, toleranceMs: number): boolean {
  return durationMs > toleranceMs / 2
}

/** Whether both times are set, which 0 is not, and are more than one cycle apart. */
function areApart(aMs: number | undefined, bMs: number | undefined, toleranceMs: number): boolean {
  if (aMs === undefined || bMs === undefined) return false
  return aMs > 0 && bMs > 0 && exceedsOneCycle(Math.abs(aMs - bMs), toleranceMs)
}

/** Notes on which servers the alert has begun or ceased to fire. */
function updateSides(episode: Episode, { own, other, nowMs, hasGap }: Observation): void {
  const { sides } = episode
  for (const [i, alert] of [own, other].entries()) {
    // False also if the side is null, because `untilMs` is then undefined
    const wasFiring = sides[i]?.untilMs === null
    if (isFiring(alert) === wasFiring) continue
    sides[i] = { fromMs: sides[i]?.fromMs ?? nowMs, untilMs: isFiring(alert) ? null : nowMs }
    if (hasGap) markUnknown(episode, 'It changed while Prometheus was slow or unreachable.')
  }
}

/** The circumstance that could explain the present mismatch; '' if there is none. */
function findDoubt(episode: Episode, observation: Observation, context: AlertContext): string {
  const { own, other, nowMs, outages, toleranceMs } = observation
  if (areApart(own?.activeAtMs, other?.activeAtMs, toleranceMs))
    return 'It is active in both, but its "for" began at different times, as after a late or missing scrape.'

  // 0 stands in for a server on which the alert is not active, and is near no outage
  const beginningsMs = [nowMs - episode.mismatchMs, own?.activeAtMs ?? 0, other?.activeAtMs ?? 0]
  return episode.lastingDoubt || outageDoubt(beginningsMs, outages, toleranceMs) || context.handicap(episode.labels)
}

/**
 * A mismatch that outlasts the tolerance makes the verdict unknown. If it lasts that long without any doubt or gap, the
 * verdict is different.
 */
function judgeMismatch(episode: Episode, { nowMs, toleranceMs, hasGap }: Observation, doubt: string): void {
  if (episode.mismatchMs > toleranceMs) markUnknown(episode, doubt || 'A part of the mismatch may be due to the trial.')

  episode.hadDoubt ||= hasGap || doubt !== ''
  // A doubt or a gap restarts the unexplained time
  if (episode.unexplainedSinceMs === null || hasGap || doubt !== '') episode.unexplainedSinceMs = nowMs
  else if (nowMs - episode.unexplainedSinceMs > toleranceMs) episode.outcome = { verdict: 'different', detail: '' }
}

/** Does not replace a difference, or an earlier reason. */
function markUnknown(episode: Episode, reason: string): void {
  episode.outcome ??= notCompared(reason)
}

/**
 * Returns a doubt if the mismatch or the alert began during or just after an outage, and otherwise ''. Prometheus may
 * lack samples of that time, which the trial has.
 */
function outageDoubt(beginningsMs: readonly number[], outages: readonly Outage[], toleranceMs: number): string {
  const isNear = outages.some(({ fromMs, untilMs }) =>
    beginningsMs.some((ms) => ms >= fromMs && ms <= untilMs + toleranceMs),
  )
  return isNear ? 'The mismatch follows an outage of Prometheus, which may lack the samples of that time.' : ''
}

function firingText(side: Firing | null): string {
  const clockOf = (ms: number): string => new Date(ms).toISOString().slice(11, 19)
  if (side === null) return 'not firing'
  if (side.untilMs === null) return `firing since ${clockOf(side.fromMs)} UTC`
  return `fired ${clockOf(side.fromMs)} to ${clockOf(side.untilMs)} UTC`
}

function outcomeOf({ sides, unexplainedSinceMs, streak, outcome }: Episode): Outcome {
  const known = outcomeOfStreak(streak) ?? outcome
  if (known !== null) return known
  const agrees = unexplainedSinceMs === null && !sides.includes(null)
  return agrees ? { verdict: 'equal', detail: '' } : notCompared('The mismatch is too short to tell.')
}

function comparisonOf(episode: Episode): Comparison {
  const { labels, sides, checkedMs } = episode
  const { verdict, detail } = outcomeOf(episode)
  const [ours, theirs] = sides.map(firingText)

  return {
    subject: 'alert',
    name: `${labelValue(labels, 'alertname')} ${printLabels(withLabel(labels, 'alertname', ''))}`,
    verdict,
    detail: `${detail} Promhive: ${ours}. Prometheus: ${theirs}.`.trim(),
    atMs: checkedMs,
    series: 1,
    links: graphLinks(`ALERTS${printLabels(labels)}`),
  }
}
