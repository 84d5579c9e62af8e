// The response of /api/promhive/changes: the series that behaved differently in a range than before it.

export const changesApi = 'api/promhive/changes'

export type SeriesChange = Readonly<{
  /** The labels of the series. A histogram or summary is one series, whose name has no suffix. */
  metric: Readonly<Record<string, string>>
  /**
   * How far the series was from its earlier average, in units of its earlier standard deviation plus 5 % of its largest
   * value. At least 3. A series that began or ended has at least 5.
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
