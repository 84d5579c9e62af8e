// The response of /api/promhive/changes: the series that behaved differently in a range than before it. The web
// application and the command line describe them with the same words.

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
   * mean of the observations or their number per second.
   */
  quantity: 'value' | 'rate' | 'mean' | 'observations'
  presence: 'began' | 'ended' | 'continued'
  /** The quantity at each step of the baseline and the range; null at steps without samples. */
  values: readonly (number | null)[]
  /** With `group=true`, if the entry stands for several series: their number, and the labels that all of them have. */
  group?: Readonly<{ series: number; labels: Readonly<Record<string, string>> }>
}>

export type Changes = Readonly<{
  /** The highest score first. Empty if nothing stands out. */
  result: readonly SeriesChange[]
  /** The number of entries without `limit`. */
  total: number
  /** The number of series that had enough samples. A series counts once for each selector that has found it. */
  compared: number
  /** The range, which ends now at the latest. */
  startMs: number
  endMs: number
  baselineMs: number
  /** The time of each entry of `values`, which is the end of its step. */
  timesMs: readonly number[]
}>

/** The extreme of the range is mentioned if it is this many times as far from the baseline as the average is. */
const extremeFactor = 1.5

/** Such as "rose from 2% to 95%". It never says why: a change at the time of an alert need not be its cause. */
export function changeSentence(
  { before, during, quantity, presence, values }: SeriesChange,
  { startMs, timesMs }: Changes,
  text: (value: number) => string,
): string {
  if (presence === 'began') return during === null ? 'began' : `began, at ${text(during)}`
  if (before === null || during === null) return before === null ? 'ended' : `ended, after ${text(before)}`

  const extreme = values.reduce<number>((farthest, value, step) => {
    const isInRange = value !== null && timesMs[step]! > startMs
    return isInRange && Math.abs(value - before) > Math.abs(farthest - before) ? value : farthest
  }, during)
  const subject = { value: '', rate: 'the rate ', mean: 'the mean ', observations: 'observations ' }[quantity]
  const ending = presence === 'ended' ? ', then it ended' : ''
  const change = `${subject}${extreme > before ? 'rose' : 'fell'} from ${text(before)} to`

  if (Math.abs(extreme - before) > extremeFactor * Math.abs(during - before) && text(extreme) !== text(during))
    return `${change} as ${extreme > before ? 'much' : 'little'} as ${text(extreme)}${ending}`
  if (text(before) === text(during)) return `${subject}stayed at about ${text(before)}${ending}`
  return `${change} ${text(during)}${ending}`
}

/** For an empty result, which is good news only if something was compared. */
export const nothingChangedText = ({ compared }: Changes, count: (series: number) => string): string =>
  compared === 0
    ? 'No series has enough samples in this range and before it to be compared.'
    : `Nothing stands out among ${count(compared)} series.`
