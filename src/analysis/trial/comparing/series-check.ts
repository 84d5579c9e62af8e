// A trial runs Promhive (`ours`) beside a Prometheus (`theirs`). This compares the label sets that both servers have
// stored for a target or a selector.
//
// The servers scrape at different moments, and series come and go. So a series that only one server has is at first a
// suspect. It becomes a difference if, two intervals later, it has a newer sample and the other server still lacks it.
import type { Outcome } from '../../../../protocols/http/trial.ts'
import { largest } from '../../../core/base/extremes.ts'
import { describeChange, type VersionChangeId } from '../../../config/version-changes/changes.ts'
import { compareLabels, labelsKey, metricName, printSeries, type Labels } from '../../../core/model/labels.ts'
import { remedies } from '../remedies.ts'
import { notCompared } from './expressions.ts'
import type { CurrentSeries, Sides } from './series-changes.ts'

export type SeriesContext = Readonly<{
  /** How often the series gets a sample. */
  intervalMs: (labels: Labels) => number
  /**
   * The outcome to report if the trial's circumstances may explain why only `holder` has the series; otherwise null.
   */
  doubt: (labels: Labels, holder: 'ours' | 'theirs') => Outcome | null
  /** The changes between versions of Prometheus that explain why only one server has the series. */
  changes: (labels: Labels) => readonly VersionChangeId[]
}>

/** `ours` has the series that only Promhive has, and `theirs` those that only Prometheus has. */
export type SeriesMatch = Sides<readonly CurrentSeries[]> & Readonly<{ common: readonly CurrentSeries[] }>

/** The outcome before the first verdict. As a doubt, it means that it is too early to compare a series. */
export const waiting = notCompared('Waits for the series that the trial stores.')

const suspectsMax = 500
/** A difference names this many metrics as examples. */
const namesMax = 3
/** The time that a scrape's samples may take to be stored. */
const marginMs = 2_000

export function matchSeries(
  { ours, theirs }: Sides<readonly CurrentSeries[]>,
  normalize = (labels: Labels) => labels,
): SeriesMatch {
  const keyOf = ({ labels, isHistogram }: CurrentSeries): string => `${isHistogram} ${labelsKey(normalize(labels))}`
  const ourKeys = new Set(ours.map(keyOf))
  const theirKeys = new Set(theirs.map(keyOf))
  const { common = [], onlyTheirs = [] } = Object.groupBy(theirs, (series) =>
    ourKeys.has(keyOf(series)) ? 'common' : 'onlyTheirs',
  )
  const onlyOurs = ours.filter((series) => !theirKeys.has(keyOf(series)))
  return { common, ours: onlyOurs, theirs: onlyTheirs }
}

export class SeriesCheck {
  outcome: Outcome = waiting
  /** By the labels of each suspect: the time of its last sample. */
  #suspects = new Map<string, number>()

  /** Sets `outcome` and returns null, or returns how many milliseconds to wait for a check that can decide. */
  update(match: SeriesMatch, context: SeriesContext, atMs: number): number | null {
    const unmatched = [...match.theirs, ...match.ours]
    const doubts = [
      ...match.theirs.map(({ labels }) => context.doubt(labels, 'theirs')),
      ...match.ours.map(({ labels }) => context.doubt(labels, 'ours')),
    ]
    const undoubted = unmatched.filter((_, i) => doubts[i] === null)
    const hasLasted = ({ labels, timeMs }: CurrentSeries): boolean => {
      const previousSampleMs = this.#suspects.get(labelsKey(labels))
      return previousSampleMs !== undefined && timeMs > previousSampleMs
    }
    const lasting = undoubted.filter(hasLasted)

    // The verdict is put off for new suspects, and while a target or rule is not ready to be compared (`waiting`)
    const isFirstSight = undoubted.length > 0 && this.#suspects.size === 0
    const isTooEarly = lasting.length === 0 && doubts.includes(waiting)
    if (isFirstSight || isTooEarly) {
      this.#suspects = chooseSuspects(unmatched)
      const longestIntervalMs = largest(unmatched.map(({ labels }) => context.intervalMs(labels)))
      return 2 * longestIntervalMs + marginMs
    }

    const firstDoubt = doubts.find((doubt) => doubt !== null)
    const outcome = lasting.length > 0 ? difference(match, lasting, context) : (firstDoubt ?? agreement(match))
    const seriesCount = match.common.length + Math.max(match.ours.length, match.theirs.length)
    this.outcome = { ...outcome, atMs, series: seriesCount }
    this.#suspects = new Map()
    return null
  }
}

/**
 * Chooses the suspects to track: the newest series of every metric, so that many ended or harmless series of one metric
 * do not hide another.
 */
function chooseSuspects(seriesList: readonly CurrentSeries[]): Map<string, number> {
  const byMetric = Map.groupBy(seriesList, ({ labels }) => metricName(labels))
  const countPerMetric = Math.ceil(suspectsMax / byMetric.size)
  const chosen = byMetric
    .values()
    .flatMap((series) => series.toSorted((a, b) => b.timeMs - a.timeMs).slice(0, countPerMetric))
  return new Map(chosen.map(({ labels, timeMs }) => [labelsKey(labels), timeMs]))
}

const namesOf = (seriesList: readonly CurrentSeries[]): Set<string> =>
  new Set(seriesList.map(({ labels }) => metricName(labels)))

/** The outcome if no mismatch has lasted: equal, unless the servers share no series of some metric. */
function agreement({ common, ours, theirs }: SeriesMatch): Outcome {
  const shared = namesOf(common)
  const unshared = [...namesOf([...theirs, ...ours])].find((name) => !shared.has(name))
  if (unshared === undefined) return { verdict: 'equal', detail: '' }
  return notCompared(`The series of ${unshared} have ended, or change from scrape to scrape.`)
}

/**
 * The outcome if some suspects have lasted: `version` if changes between versions of Prometheus explain them all, and
 * otherwise `different`.
 */
function difference(match: SeriesMatch, lasting: readonly CurrentSeries[], context: SeriesContext): Outcome {
  const unexplained = lasting.filter(({ labels }) => context.changes(labels).length === 0)
  const changes = [...new Set(lasting.flatMap(({ labels }) => context.changes(labels)))].map(describeChange)

  // Most targets differ in the spelling of `le`, which rarely matters, so other series are the better examples
  const renamed = lasting.filter(({ labels }) => context.changes(labels).some((id) => id !== 'bounds'))
  const candidatesByPreference = [unexplained, renamed, lasting]
  const examples = new Set(candidatesByPreference.find((candidates) => candidates.length > 0))
  const findings = [
    ...describeSide('Prometheus', match.theirs, examples),
    ...describeSide('Promhive', match.ours, examples),
  ]
  const generalRemedies = unexplained.length > 0 ? [remedies.stored] : []

  return {
    verdict: unexplained.length > 0 ? 'different' : 'version',
    detail: [...findings, ...changes.map(({ detail }) => detail)].join(' '),
    remedy: [...generalRemedies, ...changes.map(({ remedy }) => remedy)].join(' '),
  }
}

/** A sentence about the series that only this server has; no sentence if none of them is among the examples. */
function describeSide(
  server: string,
  seriesList: readonly CurrentSeries[],
  examples: ReadonlySet<CurrentSeries>,
): string[] {
  const shown = seriesList
    .filter((series) => examples.has(series))
    .toSorted((a, b) => compareLabels(a.labels, b.labels))
  if (shown.length === 0) return []

  const first = printSeries(shown[0]!.labels)
  const otherNames = [...namesOf(shown)].slice(1, namesMax)
  const series =
    seriesList.length === 1 ? first : `${seriesList.length} series, such as ${[first, ...otherNames].join(', ')}`
  return [`Only ${server} has ${series}.`]
}
