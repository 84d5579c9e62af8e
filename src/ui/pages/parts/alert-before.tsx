// Events in the half hour before an alert: restarts, failed targets, reloaded configurations, and other alerts.
import { smallest } from '../../graphs/extremes.ts'
import { isReliable, useApi } from '../../server/load.ts'
import { State } from '../../parts/elements.tsx'
import { alertLink, clockText, durationText, seriesText, type LabelSet } from '../../text.ts'

type Vector = Readonly<{ result: readonly Readonly<{ metric: LabelSet; value: readonly [number, string] }>[] }>
type Event = Readonly<{ atMs: number; text: string; link?: string; isBad: boolean }>

const windowMs = 30 * 60_000
/** The cause is often detected slightly later than the alert. */
const afterMs = 60_000
const span = `${(windowMs + afterMs) / 1000}s`

/** When `up` last fell to 0, to 15 seconds. The second part finds a failure after the last step of the subquery. */
const lostAt = `max_over_time(timestamp(min_over_time(up[15s]) < up offset 15s)[${span}:15s]) or timestamp(resets(up[${span}]) > 0)`

/** The value of each query is the time of the event in seconds. They read ranges, to find what has ended or recovered since. */
const questions = [
  { query: `max_over_time(process_start_time_seconds[${span}])`, text: 'started', isBad: false },
  {
    query: `max_over_time(prometheus_config_last_reload_success_timestamp_seconds[${span}])`,
    text: 'read its configuration',
    isBad: false,
  },
  { query: lostAt, text: 'stopped answering', isBad: true },
]

export function Before({ sinceMs, now, labels }: { sinceMs: number; now: number; labels: LabelSet }) {
  const time = String(Math.min(sinceMs + afterMs, now) / 1000)
  const useTimes = (query: string) =>
    useApi<Vector>('api/v1/query', { query: `${query} > ${(sinceMs - windowMs) / 1000}`, limit: '5000' }, 0, { time })
  const answers = questions.map(({ query }) => useTimes(`max by (job, instance) (${query})`))
  const alerts = useTimes(`max_over_time(ALERTS_FOR_STATE[${span}])`)
  const events: Event[] = questions.flatMap(({ text, isBad }, i) =>
    (answers[i]!.answer?.data.result ?? []).map(({ metric, value }) => ({
      atMs: Number(value[1]) * 1000,
      text: `${bare(metric)} ${text}`,
      isBad,
    })),
  )
  const others = (alerts.answer?.data.result ?? [])
    .map(({ metric, value }) => ({ labels: metric, activeMs: Number(value[1]) * 1000 }))
    .filter((alert) => !sameLabels(alert.labels, labels))
  // one line for all alerts with the same name, because a failed machine causes many
  for (const [name, some] of Map.groupBy(others, (alert) => alert.labels['alertname'] ?? '')) {
    const atMs = smallest(some.map(({ activeMs }) => activeMs))
    const { alertname: _, ...rest } = some[0]!.labels
    events.push(
      some.length === 1
        ? { atMs, text: `${name} ${bare(without(rest, labels))}`, link: alertLink(some[0]!.labels), isBad: false }
        : {
            atMs,
            text: `${name}, ${some.length} alerts`,
            link: `alerts?${new URLSearchParams({ search: name }).toString()}`,
            isBad: false,
          },
    )
  }
  events.sort((a, b) => b.atMs - a.atMs)
  return (
    <>
      {events.length === 0 && [...answers, alerts].every(isReliable) && (
        <p class="quiet">No restart, no new configuration, no target lost, no other alert in the half hour before.</p>
      )}
      <ol class="story">
        {events.slice(0, 15).map((event, i) => (
          <li key={i}>
            <time dateTime={new Date(event.atMs).toISOString()}>{clockText(event.atMs)}</time>
            <State of={event.isBad ? 'bad' : 'off'}>{distance(event.atMs - sinceMs)}</State>
            {event.link === undefined ? <span>{event.text}</span> : <a href={event.link}>{event.text}</a>}
          </li>
        ))}
      </ol>
      {events.length > 15 && <p class="quiet">{events.length - 15} more.</p>}
    </>
  )
}

/** Evaluations of two rules are some seconds apart, even if their alerts have the same cause. */
const distance = (ms: number): string =>
  Math.abs(ms) < 15_000 ? 'together' : `${durationText(Math.abs(ms))} ${ms < 0 ? 'before' : 'after'}`
const bare = (labels: LabelSet): string => seriesText(labels).replace(/^\{|\}$/g, '')
/** Removes labels that both sets have in common. */
const without = (labels: LabelSet, known: LabelSet): LabelSet =>
  Object.fromEntries(Object.entries(labels).filter(([name, value]) => known[name] !== value))
const sameLabels = (a: LabelSet, b: LabelSet): boolean => Object.entries(a).every(([name, value]) => b[name] === value)
