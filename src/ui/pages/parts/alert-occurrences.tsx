// The times when an alert was firing in the last thirty days.
import { useEffect, useState } from 'preact/hooks'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import { alertsSelector } from '../../alerts/alerts-of-alertmanager.ts'
import { isReliable, useApi } from '../../server/load.ts'
import { clockText, durationText, type LabelSet } from '../../text.ts'

const days = 30
const dayMs = 86_400_000
const stepMs = 30 * 60_000

export function Occurrences({ labels, isFiring, now }: { now: number; labels: LabelSet; isFiring: boolean }) {
  const endMs = Math.floor(now / stepMs) * stepMs + stepMs
  const startMs = endMs - days * dayMs
  const query = `max(max_over_time(${alertsSelector(labels, 'alertstate="firing"')}[30m]))`
  const [isTooEarly, setTooEarly] = useState(false)
  const range = { start: String(startMs / 1000), end: String(endMs / 1000), step: String(stepMs / 1000) }
  const loaded = useApi<SeriesData>('api/v1/query_range', { query }, isTooEarly ? 3_000 : 0, range)
  const { answer } = loaded
  const times = (answer?.data.result[0]?.values ?? []).map(([seconds]) => seconds * 1000)
  const spans: { fromMs: number; toMs: number }[] = []
  for (const ms of times) {
    const last = spans.at(-1)
    if (last !== undefined && ms - last.toMs <= stepMs) last.toMs = ms
    else spans.push({ fromMs: ms - stepMs, toMs: ms })
  }
  // a new alert has no samples yet
  const wantsMore = isFiring && answer !== null && spans.length === 0
  useEffect(() => setTooEarly(wantsMore), [wantsMore])
  const before = spans.at(isFiring ? -2 : -1)
  const place = (ms: number): string => `${((ms - startMs) / (endMs - startMs)) * 100}%`
  return (
    <>
      {isReliable(loaded) && spans.length === 0 && !isFiring && <p class="quiet">It did not fire.</p>}
      {spans.length > 0 && (
        <>
          <p>
            It fired {spans.length === 1 ? 'once' : `${spans.length} times`}
            {before !== undefined &&
              `, ${isFiring ? 'before this' : 'last'} ${clockText(before.fromMs)} for about ${durationText(before.toMs - before.fromMs)}`}
            .
          </p>
          <div class="strip" role="img" aria-label={spans.map(({ fromMs }) => clockText(fromMs)).join(', ')}>
            {spans.map(({ fromMs, toMs }) => (
              <i
                key={fromMs}
                title={`${clockText(fromMs)}, about ${durationText(toMs - fromMs)}`}
                style={{ left: `min(${place(fromMs)}, 100% - 4px)`, width: `max(3px, ${((toMs - fromMs) / (endMs - startMs)) * 100}%)` }}
              />
            ))}
          </div>
          <div class="strip-ends quiet">
            <span>{clockText(startMs).slice(0, 5)}</span>
            <span>now</span>
          </div>
        </>
      )}
    </>
  )
}
