// One change: its series, a sentence, and a small graph in which the range is shaded.
//
// `changes` is the whole response, whose `timesMs` cover both. `group` is set if the row stands for several similar
// series.
//
// `quantity` is what was compared: a gauge's `value`, a counter's `rate`, or a histogram's `mean`, its `observations`
// per second or its `tail`, the share of observations above a bucket's bound.
import { changeSentence, type Changes, type SeriesChange } from '../../../../protocols/http/changes.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { equalMatchers, selectorText } from '../alerts/matchers.ts'
import { withUnit } from '../dashboard/units.ts'
import { Labels, MetricName } from '../design/labels.tsx'
import type { Point } from '../graphs/columns.ts'
import { Sparkline } from '../graphs/sparkline.tsx'
import { unitOfMetric } from '../graphs/unit-of.ts'
import { capitalized, clockText, countText, queryLink, shortNumber } from '../text.ts'
import styles from './changes.module.css'

const shownDigits = 3

/** `choose` is called when the user drags over the graph. */
type Props = Readonly<{ change: SeriesChange; changes: Changes; choose: (startMs: number, endMs: number) => void }>

export function ChangeRow({ change, changes, choose }: Props) {
  const { metric, group } = change
  const formatValue = formatterFor(change)
  // A bucket's bound has the unit of the observations, as their mean does
  const formatBound = formatterFor({ ...change, quantity: 'mean' })
  const sentence = capitalized(
    changeSentence(change, changes, { value: formatValue, bound: formatBound, time: clockText }),
  )

  const { timesMs, startMs } = changes
  const firstMs = timesMs[0]!
  const lastMs = timesMs.at(-1)!
  const range = { startMs: firstMs, endMs: lastMs, stepMs: (lastMs - firstMs) / (timesMs.length - 1), zoom: choose }
  const points = pointsOf(change, timesMs)
  const axisMin = Math.min(0, smallest(points.map(([, value]) => Number(value))))
  // The share of the graph's width that shows the baseline
  const baselinePercent = (100 * (startMs - firstMs)) / (lastMs - firstMs)

  return (
    <li>
      <div>
        <a class={styles.name} href={queryLinkFor(change, changes)}>
          <MetricName name={metric['__name__'] ?? 'Without a name'} />
        </a>
        <p>
          {sentence}
          {group !== undefined && <span class="quiet">, and {countText(group.series - 1)} similar series</span>}
          {change.isOfMonitoring === true && <span class="quiet">. It ranks last, as a part of the monitoring</span>}
        </p>
        <Labels labels={metric} without={['__name__']} />
      </div>
      <div class={styles.graph} style={{ '--baseline': `${baselinePercent}%` }}>
        <Sparkline points={points} range={range} text={formatValue} low={axisMin} />
      </div>
    </li>
  )
}

function formatterFor({ metric, quantity }: SeriesChange): (value: number) => string {
  if (quantity === 'tail') return (value) => withUnit(value, 'percentunit')

  // A number of observations does not have the unit in the metric's name
  const name = quantity === 'observations' ? '' : (metric['__name__'] ?? '')
  const unit = unitOfMetric(name, { isRate: quantity === 'rate' || quantity === 'observations' })
  if (unit === 'count:/s') return (value) => `${shortNumber(value, shownDigits)}/s`
  return (value) => (unit === '' ? shortNumber(value, shownDigits) : withUnit(value, unit))
}

/**
 * The points of the small graph. If the step is shorter than the scrape interval, some steps have no value. These
 * repeat the previous value, so that the line is continuous. Gaps that are longer than usual stay gaps.
 */
function pointsOf({ values }: SeriesChange, timesMs: readonly number[]): Point[] {
  const stepsWithValue = values.flatMap((value, step) => (value === null ? [] : step))
  const usualDistance = smallest(stepsWithValue.slice(1).map((step, i) => step - stepsWithValue[i]!))

  return stepsWithValue.flatMap((step, i) => {
    const nextStep = stepsWithValue[i + 1] ?? step + 1
    const distance = nextStep - step
    const isGap = distance > usualDistance + 1
    const pointCount = isGap ? 1 : distance
    return Array.from({ length: pointCount }, (_, k): Point => [timesMs[step + k]! / 1000, String(values[step])])
  })
}

/** A link to the query page for this series or, if the row is a group, for the group's series of the same metric. */
function queryLinkFor({ metric, group, quantity }: SeriesChange, { startMs, endMs, baselineMs }: Changes): string {
  const selector = (suffix = ''): string =>
    selectorText(equalMatchers({ ...(group?.labels ?? metric), __name__: `${metric['__name__'] ?? ''}${suffix}` }))
  const rate = (suffix = ''): string => `rate(${selector(suffix)}[5m])`
  // A histogram may be classic or native
  const expr = {
    value: selector(),
    rate: rate(),
    mean: `${rate('_sum')} / ${rate('_count')} or histogram_avg(${rate()})`,
    observations: `${rate('_count')} or histogram_count(${rate()})`,
    tail: `histogram_quantile(0.99, ${rate('_bucket')}) or histogram_quantile(0.99, ${rate()})`,
  }[quantity]

  const rangeMinutes = Math.ceil((endMs - startMs + baselineMs) / 60_000)
  const end = new Date(endMs).toISOString().slice(0, 'YYYY-MM-DDThh:mm:ss'.length)
  const times = new URLSearchParams({ 'g0.range_input': `${rangeMinutes}m`, 'g0.end_input': end.replace('T', ' ') })
  return `${queryLink(expr)}&${times.toString()}`
}
