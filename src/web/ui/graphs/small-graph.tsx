// A small graph with its last value, for lists. Its data is requested when it comes into view.
import { useMemo } from 'preact/hooks'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { useInView } from '../dashboard/in-view.ts'
import { State } from '../design/state.tsx'
import { callApi, gapsIn } from '../server/api.ts'
import { useGaps, useLoadState } from '../server/load.ts'
import { tickTexts } from '../text.ts'
import { timesOfQuery, type SampledRange } from './sampled-range.ts'
import styles from './small-graph.module.css'
import { Sparkline } from './sparkline.tsx'
import { useUnit } from './use-unit.ts'
import { valueText } from './values.ts'

/** The lowest and the highest value of a graph; '' if they read the same. */
function extremesText(low: number, high: number, unit: string): string {
  const extremes = [...new Set([low, high])]
  const texts = unit === '' ? tickTexts(extremes) : extremes.map((value) => valueText(value, unit))
  return new Set(texts).size === 1 ? '' : texts.join(' – ')
}

/**
 * @param expr an expression that returns one series.
 * @param reading the text beside the value that says how the expression aggregates, such as `avg`.
 */
export function SmallGraph({ expr, reading, range }: { expr: string; reading: string; range: SampledRange }) {
  const { place, isInView } = useInView()
  const parameters = { query: expr, ...timesOfQuery(range) }
  const load = (signal: AbortSignal) => callApi<SeriesData>('api/v1/query_range', parameters, signal)
  const { answer, problem } = useLoadState(JSON.stringify(parameters), load, { isPaused: !isInView })
  // Shows the server's warnings about missing data in the page's notice
  useGaps(useMemo(() => gapsIn(answer?.warnings ?? []), [answer]))

  // The unit needs a request too, so it is not asked for until the graph has been in view
  const unit = useUnit(isInView || answer !== null ? [expr] : [])

  const points = (answer?.data.result[0]?.values ?? []).filter(([, value]) => Number.isFinite(Number(value)))
  const values = points.map(([, value]) => Number(value))
  const low = smallest(values)
  const high = largest(values)
  // With this margin, a constant line is drawn in the middle, or at the lower edge if it is zero
  const margin = (high - low) / 4 || Math.abs(low) || 1

  const renderWithoutValues = () => {
    if (problem !== '')
      return (
        <p>
          <State of="bad">{problem}</State>
        </p>
      )
    if (answer === null) return isInView && <p class="late">Loading …</p>
    return <p>No data in this time range</p>
  }

  return (
    <figure ref={place} class={styles.graph}>
      {values.length > 0 ? (
        <>
          <figcaption>
            <span>
              <b title="The last value in the time range">{valueText(values.at(-1)!, unit)}</b> {reading}
            </span>
            <span title="The lowest and the highest value">{extremesText(low, high, unit)}</span>
          </figcaption>
          <Sparkline
            points={points}
            range={range}
            low={low < 0 ? low - margin : Math.max(0, low - margin)}
            high={high === low ? high + margin : high}
            text={(value) => valueText(value, unit)}
          />
        </>
      ) : (
        renderWithoutValues()
      )}
    </figure>
  )
}
