// Events in the half hour before an alert: restarts, failed targets, reloaded configurations, and other alerts.
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { smallest } from '../../graphs/extremes.ts'
import { useApi } from '../../server/load.ts'
import { State } from '../../parts/elements.tsx'
import { alertLink, clockText, durationText, seriesText, type LabelSet } from '../../text.ts'

type Vector = Readonly<{ result: readonly Readonly<{ metric: LabelSet; value: readonly [number, string] }>[] }>
type Event = Readonly<{ atMs: number; text: string; link?: string; isBad: boolean }>

const windowMs = 30 * 60_000

/** The value of each query is the time of the event in seconds. */
const questions = [
  ['started', 'max by (job, instance) (process_start_time_seconds) > START', 'started', false],
  ['reloaded', 'max by (job, instance) (prometheus_config_last_reload_success_timestamp_seconds) > START', 'read its configuration', false],
  ['down', 'max by (job, instance) (timestamp(up == 0)) and changes(up[30m]) > 0', 'stopped answering', true],
] as const

export function Before({ sinceMs, now, labels }: { sinceMs: number; now: number; labels: LabelSet }) {
  // one minute more, because the cause is often detected slightly later
  const endMs = sinceMs + 60_000
  const time = String(Math.min(endMs, now) / 1000)
  const start = String((sinceMs - windowMs) / 1000)
  const answers = questions.map(([, query]) => useApi<Vector>('api/v1/query', { query: query.replace('START', start), time, limit: '50' }))
  const rules = useApi<RulesData>('api/v1/rules', { type: 'alert' }).answer?.data.groups ?? []
  const events: Event[] = answers.flatMap(({ answer }, i) =>
    (answer?.data.result ?? []).map(({ metric, value }) => ({
      // the exact time of a target's failure is unknown
      atMs: questions[i]![0] === 'down' ? Math.min(Number(value[1]) * 1000, sinceMs) : Number(value[1]) * 1000,
      text: `${bare(metric)} ${questions[i]![2]}`,
      isBad: questions[i]![3],
    })),
  )
  const others = rules
    .flatMap((group) => group.rules)
    .flatMap((rule) => (rule.type === 'alerting' ? (rule.alerts ?? []) : []))
    .filter((alert) => Date.parse(alert.activeAt) >= sinceMs - windowMs && Date.parse(alert.activeAt) <= endMs)
    .filter((alert) => !sameLabels(alert.labels, labels))
  // one line for all alerts with the same name, because a failed machine causes many
  for (const [name, some] of Map.groupBy(others, (alert) => alert.labels['alertname'] ?? '')) {
    const atMs = smallest(some.map(({ activeAt }) => Date.parse(activeAt)))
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
    <section>
      <h2>Shortly before</h2>
      {events.length === 0 && (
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
    </section>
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
