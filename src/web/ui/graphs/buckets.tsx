// Draws a native histogram, with a bar for each bucket.
import { bucketsOf } from './histograms.ts'
import type { WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { Summary } from '../design/disclosure.tsx'
import { seriesText } from '../text.ts'
import styles from './graph-buckets.module.css'
import { SeriesName } from './series-name.tsx'

/** The most series whose buckets are drawn. */
const shownMax = 10

/** @param series from an instant query. Each has a `histogram`, which is a pair of time and value. */
export function Buckets({ series }: { series: readonly WireSeries[] }) {
  return (
    <>
      {series.slice(0, shownMax).map(({ metric, histogram }) => {
        const [, histogramValue] = histogram!
        return (
          <details key={seriesText(metric)} class={styles.histogram} open={series.length === 1}>
            <Summary>
              <span class="name">
                Buckets of <SeriesName labels={metric} without={new Set()} first={[]} />
              </span>
            </Summary>
            <div class={styles.buckets}>
              {bucketsOf(histogramValue).map(({ range, count, share }) => (
                <div key={range}>
                  <code>{range}</code>
                  <span class="number">{count}</span>
                  <i style={{ width: `${share * 100}%` }} />
                </div>
              ))}
            </div>
          </details>
        )
      })}
    </>
  )
}
