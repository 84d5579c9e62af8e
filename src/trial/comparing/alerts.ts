// Compares when alerts fire on both servers. An episode lasts while an alert fires on either. The servers scrape and evaluate at different
// moments, so one may be ahead of the other by a tolerance.
import type { AlertStatus } from '../../../protocols/bus/status.ts'
import type { Comparison, Outcome } from '../../../protocols/http/trial.ts'
import { labelsKey, labelValue, printLabels, withLabel, type Labels } from '../../model/labels.ts'
import { graphLinks, notCompared } from './expressions.ts'

type Firing = { readonly fromMs: number; untilMs: number | null }
type Episode = {
  readonly labels: Labels
  /** Promhive's, and that of Prometheus. */
  readonly sides: [Firing | null, Firing | null]
  mismatchSinceMs: number | null
  /** Set by a mismatch beyond the tolerance. */
  outcome: Outcome | null
}

export type AlertContext = Readonly<{
  toleranceMs: (labels: Labels) => number
  /** Why the trial cannot have the same alerts; '' if it should. */
  handicap: (labels: Labels) => string
}>

const endedMax = 2_000

export class AlertComparison {
  readonly #open = new Map<string, Episode>()
  readonly #ended: Comparison[] = []

  check(ours: readonly AlertStatus[], theirs: readonly AlertStatus[], context: AlertContext, nowMs: number): void {
    // Two rules may have alerts with the same labels. The firing one counts
    const sides = [ours, theirs].map((all) => new Map([...all, ...all.filter(isFiring)].map((alert) => [labelsKey(alert.labels), alert])))
    for (const { labels } of [...ours, ...theirs].filter(isFiring))
      if (!this.#open.has(labelsKey(labels)))
        this.#open.set(labelsKey(labels), { labels, sides: [null, null], mismatchSinceMs: null, outcome: null })
    for (const [key, episode] of this.#open) {
      const [own, other] = sides.map((side) => side.get(key))
      for (const [i, alert] of [own, other].entries()) {
        if (isFiring(alert)) (episode.sides[i] ??= { fromMs: nowMs, untilMs: null }).untilMs = null
        else if (episode.sides[i]) episode.sides[i].untilMs ??= nowMs
      }
      episode.mismatchSinceMs = isFiring(own) === isFiring(other) ? null : Math.min(episode.mismatchSinceMs ?? nowMs, nowMs)
      const hasLasted = episode.mismatchSinceMs !== null && nowMs - episode.mismatchSinceMs > context.toleranceMs(episode.labels)
      if (hasLasted && episode.outcome?.verdict !== 'different') episode.outcome = mismatchOutcome(episode.labels, own, other, context)
      if (!isFiring(own) && !isFiring(other)) this.#end(key, episode)
    }
  }

  /** To be called when a check fails, because nothing says that a mismatch has lasted meanwhile. */
  interrupt(): void {
    for (const episode of this.#open.values()) episode.mismatchSinceMs &&= Infinity
  }

  list(): Comparison[] {
    return [...this.#ended, ...this.#open.values().map(comparisonOf)]
  }

  #end(key: string, episode: Episode): void {
    this.#open.delete(key)
    if (this.#ended.push(comparisonOf(episode)) > endedMax)
      this.#ended.splice(
        Math.max(
          0,
          this.#ended.findIndex(({ verdict }) => verdict !== 'different'),
        ),
        1,
      )
  }
}

const isFiring = (alert: AlertStatus | undefined): boolean => alert?.state === 'firing'

function mismatchOutcome(labels: Labels, own: AlertStatus | undefined, other: AlertStatus | undefined, context: AlertContext): Outcome {
  const handicap = context.handicap(labels)
  if (handicap !== '') return notCompared(handicap)
  if (own && other && Math.abs(own.activeAtMs - other.activeAtMs) > context.toleranceMs(labels))
    return notCompared('It is active in both, but its "for" began at different times, as after a start or near a threshold.')
  return { verdict: 'different', detail: '' }
}

function comparisonOf({ labels, sides, mismatchSinceMs, outcome }: Episode): Comparison {
  const agrees = mismatchSinceMs === null && !sides.includes(null)
  const { verdict, detail } =
    outcome ?? (agrees ? ({ verdict: 'equal', detail: '' } as const) : notCompared('The mismatch is too short to tell.'))
  const clockOf = (ms: number): string => new Date(ms).toISOString().slice(11, 19)
  const [ours, theirs] = sides.map((side) =>
    side === null
      ? 'not firing'
      : side.untilMs === null
        ? `firing since ${clockOf(side.fromMs)} UTC`
        : `fired ${clockOf(side.fromMs)} to ${clockOf(side.untilMs)} UTC`,
  )
  return {
    subject: 'alert',
    name: `${labelValue(labels, 'alertname')} ${printLabels(withLabel(labels, 'alertname', ''))}`,
    verdict,
    detail: `${detail} Promhive: ${ours}. Prometheus: ${theirs}.`.trim(),
    links: graphLinks(`ALERTS${printLabels(labels)}`),
  }
}
