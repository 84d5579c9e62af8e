// Compares when alerts fire in a trial of Promhive (`ours`, `own`) and in the Prometheus beside it (`theirs`, `other`).
// An episode lasts while an alert fires on either server. A mismatch is a time in which it fires on only one. The
// servers scrape and evaluate at different moments, so a mismatch becomes a difference only if it outlasts a tolerance
// and there is no doubt: no circumstance of the trial that could explain it.
import type { AlertStatus } from '../../../protocols/bus/status.ts'
import type { Comparison, Outcome } from '../../../protocols/http/trial.ts'
import { labelsKey, labelValue, printLabels, withLabel, type Labels } from '../../model/labels.ts'
import { graphLinks, notCompared } from './expressions.ts'

/** `untilMs` is null while the alert still fires. */
type Firing = Readonly<{ fromMs: number; untilMs: number | null }>
type Episode = {
  readonly labels: Labels
  /** When the alert has fired in Promhive, and in Prometheus; null where it has not. */
  readonly sides: [Firing | null, Firing | null]
  /** The start of the unexplained part of the present mismatch; null while the servers agree. */
  mismatchSinceMs: number | null
  /** The whole length of the present mismatch. */
  mismatchMs: number
  /** Explains every further mismatch of the episode; '' if nothing does. */
  lastingDoubt: string
  /** Null while nothing speaks against equality. */
  outcome: Outcome | null
  checkedMs: number
}

export type AlertContext = Readonly<{
  toleranceMs: (labels: Labels) => number
  /** Why the trial cannot have the same alerts; '' if it should. */
  handicap: (labels: Labels) => string
}>

/** An outage of Prometheus, from its last response before the outage to the first one afterwards. */
type Outage = Readonly<{ fromMs: number; untilMs: number }>
/** `unseenMs` has passed since the previous check. */
type Check = Readonly<{ nowMs: number; unseenMs: number; outages: readonly Outage[] }>

const endedMax = 2_000
const outagesMax = 100

export class AlertComparison {
  readonly #open = new Map<string, Episode>()
  readonly #ended: Comparison[] = []
  readonly #outages: Outage[] = []
  #checkedMs: number | null = null
  #isUnreachable = false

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
          mismatchSinceMs: null,
          mismatchMs: 0,
          lastingDoubt: '',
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
    return [...this.#ended, ...this.#open.values().map(comparisonOf)]
  }

  #end(key: string, episode: Episode): void {
    this.#open.delete(key)
    this.#ended.push(comparisonOf(episode))
    if (this.#ended.length <= endedMax) return

    // Differences are kept longest
    const oldestHarmless = this.#ended.findIndex(({ verdict }) => verdict !== 'different')
    this.#ended.splice(Math.max(0, oldestHarmless), 1)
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
  const { nowMs, unseenMs, outages } = check
  const { labels, sides } = episode
  episode.checkedMs = nowMs
  const toleranceMs = context.toleranceMs(labels)
  const hasGap = unseenMs > toleranceMs / 2

  for (const [i, alert] of [own, other].entries()) {
    const wasFiring = sides[i]?.untilMs === null
    if (isFiring(alert) === wasFiring) continue
    sides[i] = { fromMs: sides[i]?.fromMs ?? nowMs, untilMs: isFiring(alert) ? null : nowMs }
    if (hasGap) episode.outcome ??= notCompared('It changed while Prometheus was slow or unreachable.')
  }

  const isMismatch = isFiring(own) !== isFiring(other)
  episode.mismatchMs = isMismatch ? episode.mismatchMs + unseenMs : 0
  const areApart = (aMs = 0, bMs = 0): boolean => aMs > 0 && bMs > 0 && Math.abs(aMs - bMs) > toleranceMs / 2
  if (areApart(own?.keepFiringSinceMs, other?.keepFiringSinceMs))
    episode.lastingDoubt = 'Its keep_firing_for began at different times, as when that was before the trial.'

  const explainMismatch = (): string => {
    if (areApart(own?.activeAtMs, other?.activeAtMs))
      return 'It is active in both, but its "for" began at different times, as after a late or missing scrape.'
    const beginningsMs = [nowMs - episode.mismatchMs, own?.activeAtMs ?? 0, other?.activeAtMs ?? 0]
    return episode.lastingDoubt || outageDoubt(beginningsMs, outages, toleranceMs) || context.handicap(labels)
  }
  const doubt = isMismatch ? explainMismatch() : ''

  // A doubt that passes within the tolerance, as at the start, leaves the alert equal
  if (episode.mismatchMs > toleranceMs)
    episode.outcome ??= notCompared(doubt || 'A part of the mismatch may be due to the trial.')

  // Only a mismatch that is watched throughout, and has no explanation, becomes a difference
  if (!isMismatch) episode.mismatchSinceMs = null
  else if (episode.mismatchSinceMs === null || hasGap || doubt !== '') episode.mismatchSinceMs = nowMs
  else if (nowMs - episode.mismatchSinceMs > toleranceMs) episode.outcome = { verdict: 'different', detail: '' }
}

/** Only the trial has the samples of an outage, and a rule reads them for as long as its window lasts. */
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

function comparisonOf({ labels, sides, mismatchSinceMs, outcome, checkedMs }: Episode): Comparison {
  const agrees = mismatchSinceMs === null && !sides.includes(null)
  const { verdict, detail } =
    outcome ??
    (agrees ? ({ verdict: 'equal', detail: '' } as const) : notCompared('The mismatch is too short to tell.'))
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
