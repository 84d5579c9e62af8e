// Draws a native histogram, with a bar for each bucket.
import { bucketsOf } from './histograms.ts'
import type { WireSeries } from '../../../protocols/http/prometheus-responses.ts'
import { seriesText } from '../text.ts'

const shownMax = 10

export function Buckets({ series }: { series: readonly WireSeries[] }) {
  return (
    <>
      {series.slice(0, shownMax).map(({ metric, histogram }) => (
        <details key={seriesText(metric)} class="box" open={series.length === 1}>
          <summary>
            Buckets of <code>{seriesText(metric)}</code>
          </summary>
          {bucketsOf(histogram![1]).map(({ range, count, share }) => (
            <div key={range} class="bar-of">
              <code>{range}</code>
              <span class="track">
                <i style={{ width: `${share * 100}%`, background: 'var(--main)' }} />
              </span>
              <b>{count}</b>
            </div>
          ))}
        </details>
      ))}
    </>
  )
}
