// The response of /api/promhive/changes: the series that behaved differently in a range than before it. The web
// application and the command line describe them with the same words. The time before the range is the baseline.
import { farthestFrom, findLevelStep, median } from './level-step.ts'

export const changesApi = 'api/promhive/changes'

export type SeriesChange = Readonly<{
  /** The labels of the series. A histogram or summary is one series, whose name has no suffix. */
  metric: Readonly<Record<string, string>>
  /**
   * How far the series was from its earlier average, in units of its earlier standard deviation plus 5 % of its largest
   * value. At least 3, which is the score of a series that only began, ended or had one spike.
   */
  score: number
  /** The average in the baseline; null if the series has none. */
  before: number | null
  /** The average in the range; null if the series has none. */
  during: number | null
  /**
   * What was compared: the value of a gauge, or the rate of a counter per second. For a histogram or summary, it is the
   * mean of the observations, their number per second, or the tail: their share above `bound`.
   */
  quantity: 'value' | 'rate' | 'mean' | 'observations' | 'tail'
  /** Only for the quantity `tail`. */
  bound?: number
  presence: 'began' | 'ended' | 'continued'
  /** The quantity at each step of the baseline and the range; null at steps without samples. */
  values: readonly (number | null)[]
  /** With `group=true`, if the series has replaced another, as a new version does: the earlier values of its labels. */
  replaced?: Readonly<Record<string, string>>
  /** Whether the series describes Promhive, a Prometheus or an Alertmanager. Such series rank after the others. */
  isOfMonitoring?: boolean
  /** With `group=true`, if the entry stands for several series: their number, and the labels that all of them have. */
  group?: Readonly<{ series: number; labels: Readonly<Record<string, string>> }>
}>

export type Changes = Readonly<{
  /** The highest score first, and the monitoring's own series last. Empty if nothing stands out. */
  result: readonly SeriesChange[]
  /** The number of entries without `limit`. */
  total: number
  /** The number of series that had enough samples. A series counts once for each selector that has found it. */
  compared: number
  /** The range, which ends now at the latest. */
  startMs: number
  endMs: number
  /** The length of the baseline. */
  baselineMs: number
  /** The time of each entry of `values`, which is the end of its step. */
  timesMs: readonly number[]
}>

export type ChangeFormats = Readonly<{
  /** For the compared quantity. */
  value: (value: number) => string
  /** For the bound of a bucket. */
  bound: (bound: number) => string
  time: (timeMs: number) => string
}>

type Point = Readonly<{ level: number; timeMs: number }>

/** How a sentence names each quantity other than the tail. The value of a gauge needs no name. */
const quantityTexts = { value: '', rate: 'the rate ', mean: 'the mean ', observations: 'observations ' }

/** The extreme of the range is mentioned if it is this many times as far from the baseline as the median or average. */
const extremeFactor = 1.5

/** Such as "rose from 2% to 95%". It never says why: a change at the time of an alert need not be its cause. */
export function changeSentence(change: SeriesChange, { startMs, timesMs }: Changes, formats: ChangeFormats): string {
  const { before, during, quantity, presence, values, replaced, bound } = change
  const points: Point[] = []
  for (const [step, level] of values.entries()) {
    const timeMs = timesMs[step]!
    if (level !== null && timeMs > startMs) points.push({ level, timeMs })
  }

  if (replaced !== undefined) {
    const time = points.length === 0 ? '' : ` at about ${formats.time(points[0]!.timeMs)}`
    return `${replacementText(replaced, change.metric)}${time}`
  }
  if (presence === 'began') return during === null ? 'began' : `began, at ${formats.value(during)}`
  if (before === null) return 'ended'
  if (during === null) return `ended, after ${formats.value(before)}`

  const subject = quantity === 'tail' ? `the share above ${formats.bound(bound!)} ` : quantityTexts[quantity]
  const ending = presence === 'ended' ? ', then it ended' : ''
  return `${subject}${movementText(before, points, presence, formats)}${ending}`
}

/** Names only one changed label, preferably `version`, because a new version also changes others such as `revision`. */
function replacementText(replaced: Readonly<Record<string, string>>, metric: SeriesChange['metric']): string {
  const name = 'version' in replaced ? 'version' : Object.keys(replaced)[0]!
  return `the label ${name} changed from ${JSON.stringify(replaced[name])} to ${JSON.stringify(metric[name] ?? '')}`
}

/**
 * Describes how a series has moved away from its baseline.
 * @param before the average in the baseline.
 * @param points the values within the range; at least one.
 */
function movementText(
  before: number,
  points: readonly Point[],
  presence: SeriesChange['presence'],
  formats: ChangeFormats,
): string {
  const levels = points.map(({ level }) => level)
  // A jump to a new steady level, which lasts from the index `first` to `last`; null for a ramp, a spike or noise
  const step = findLevelStep(levels, before)

  // The sentence names the typical level, unless the series has a peak that is much farther from the baseline
  const extreme = farthestFrom(before, levels)
  const typical = step?.level ?? median(levels, before)
  const average = levels.reduce((sum, level) => sum + level, 0) / levels.length
  const typicalDistance = Math.min(Math.abs(typical - before), Math.abs(average - before))
  const isPeak = step === null && Math.abs(extreme - before) > extremeFactor * typicalDistance
  const level = isPeak ? extreme : typical
  const hasRisen = level > before
  const verb = hasRisen ? 'rose' : 'fell'

  let timing = ''
  if (step !== null) {
    // A step at the very start of the range may have happened earlier
    if (step.first > 0) timing += ` at about ${formats.time(points[step.first]!.timeMs)}`
    if (step.last < points.length - 1) timing += `, until about ${formats.time(points[step.last]!.timeMs)}`
  }

  const levelText = formats.value(level)
  const beforeText = formats.value(before)
  if (levelText === beforeText) {
    if (presence === 'ended' || level === before) return `stayed at about ${beforeText}`
    // Rounding hides a small change of a large count, so the difference is named instead
    return `${verb} by ${formats.value(Math.abs(level - before))} from ${beforeText}${timing}`
  }
  const peakWords = hasRisen ? 'as much as ' : 'as little as '
  return `${verb} from ${beforeText} to ${isPeak ? peakWords : ''}${levelText}${timing}`
}

/**
 * The sentence for an empty result. It says whether anything was compared, because only then is that good news.
 * @param count formats a number.
 */
export const nothingChangedText = ({ compared }: Changes, count: (series: number) => string): string =>
  compared === 0
    ? 'No series has enough samples in this range and before it to be compared.'
    : `Nothing stands out among ${count(compared)} series.`
