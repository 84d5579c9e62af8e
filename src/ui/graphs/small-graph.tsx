// A small graph without axes, for lists. Its data is requested when it comes into view.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { SeriesData } from '../../../protocols/http/prometheus-responses.ts'
import { nowMs } from '../server/clock.ts'
import { largest, smallest } from './extremes.ts'
import { useApiState } from '../server/load.ts'
import { useUnit } from './use-unit.ts'
import { valueText } from './values.ts'
import { tickTexts } from '../text.ts'
import { colorOf } from './line-colors.ts'

const [width, height] = [240, 60]
const linesMax = 20

/** The lowest and the highest value of a graph, or one value if they are equal. */
function rangeText(low: number, high: number, unit: string): string {
  const texts = unit === '' ? tickTexts([...new Set([low, high])]) : [low, high].map((value) => valueText(value, unit))
  return [...new Set(texts)].join(' – ')
}

export function SmallGraph({ expr, rangeMs }: { expr: string; rangeMs: number }) {
  const place = useRef<HTMLDivElement>(null)
  const [isSeen, setSeen] = useState(false)
  useEffect(() => {
    const watch = new IntersectionObserver((entries) => {
      if (entries.some((entry) => entry.isIntersecting)) setSeen(true)
    })
    if (place.current !== null) watch.observe(place.current)
    return () => watch.disconnect()
  }, [])
  const end = useMemo(() => Math.floor(nowMs() / 1000), [expr, rangeMs])
  const { answer, problem } = useApiState<SeriesData>(isSeen ? 'api/v1/query_range' : '', {
    query: expr,
    start: String(end - rangeMs / 1000),
    end: String(end),
    step: String(Math.max(15, Math.round(rangeMs / 1000 / 60))),
    limit: String(linesMax),
  })
  const unit = useUnit(isSeen ? [expr] : [])
  const lines = (answer?.data.result ?? []).map(({ values = [] }) =>
    values.map(([time, text]) => [time, Number(text)] as const).filter(([, value]) => Number.isFinite(value)),
  )
  const values = lines.flat().map(([, value]) => value)
  const [low, high] = [smallest(values), largest(values)]
  const x = (time: number): number => ((time - (end - rangeMs / 1000)) / (rangeMs / 1000)) * width
  const y = (value: number): number => (high === low ? height / 2 : height - 3 - ((value - low) / (high - low)) * (height - 6))
  return (
    <div ref={place} class="small-graph">
      {values.length > 0 ? (
        <>
          <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
            {lines.map((line, i) => (
              <polyline
                key={i}
                // a single point would not be visible
                points={(line.length === 1 ? [-1, 1].map((side) => [line[0]![0] + (side * rangeMs) / 1e5, line[0]![1]] as const) : line)
                  .map(([time, value]) => `${x(time).toFixed(1)},${y(value).toFixed(1)}`)
                  .join(' ')}
                fill="none"
                stroke={colorOf(i)}
                stroke-width="1.5"
                vector-effect="non-scaling-stroke"
              />
            ))}
          </svg>
          <span class="quiet small">{rangeText(low, high, unit)}</span>
        </>
      ) : (
        <span class={`small ${problem === '' ? 'quiet' : 'problem'}`}>
          {problem || (answer === null ? isSeen && 'Loading …' : 'No samples in this time range')}
        </span>
      )}
    </div>
  )
}
