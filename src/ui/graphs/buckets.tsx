// Draws a native histogram, with a bar for each bucket.
import { bucketsOf } from './histograms.ts'
import type { WireSeries } from '../../../protocols/http/prometheus-responses.ts'
import { Summary } from '../design/disclosure.tsx'
import { seriesText } from '../text.ts'
import styles from './graph-buckets.module.css'

const shownMax = 10

export function Buckets({ series }: { series: readonly WireSeries[] }) {
  return (
    <>
      {series.slice(0, shownMax).map(({ metric, histogram }) => (
        <details key={seriesText(metric)} class={styles.histogram} open={series.length === 1}>
          <Summary>
            <span class="name">
              Buckets of <code>{seriesText(metric)}</code>
            </span>
          </Summary>
          <div class={styles.buckets}>
            {bucketsOf(histogram![1]).map(({ range, count, share }) => (
              <div key={range}>
                <code>{range}</code>
                <i style={{ width: `${share * 100}%` }} />
                <span class="number">{count}</span>
              </div>
            ))}
          </div>
        </details>
      ))}
    </>
  )
}
