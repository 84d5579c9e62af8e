// Counts incidents by rule and receiver. An incident is the history of one alert. Its `firedMs` is null if the alert
// has not fired, its `endMs` is null while it is active, and `traits.name` is the alert's name.
import {
  nightHours,
  shortIncidentMs,
  type IncidentCounts,
  type IncidentSummary,
} from '../../../protocols/http/incidents.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'
import { compareText } from '../../core/model/labels.ts'
import { idOf, type IndexEntry, type Traits } from './incident-index.ts'

type Counts = { -readonly [Name in keyof IncidentCounts]-?: number }
/** The receivers that were notified, and those that could not be. */
export type Deliveries = Pick<Traits, 'receivers' | 'failedReceivers'>
export type CountedIncident = Pick<IndexEntry, 'series' | 'startMs' | 'firedMs' | 'endMs' | 'traits'>

/** The summary lists this many rules, those that have paged most often first. */
const rulesMax = 1_000
const hourMs = 3_600_000
const noCounts = (): Counts => ({
  incidents: 0,
  paged: 0,
  undelivered: 0,
  atNight: 0,
  pagedAtNight: 0,
  short: 0,
  pagedShort: 0,
  firingMs: 0,
})

/**
 * Returns a test for whether a time is at night. Finding a zone's offset is slow, so it is cached for each day in which
 * it does not change.
 */
function nightTest(zone: TimeZone): (ms: number) => boolean {
  const offsets = new Map<number, number>()
  const offsetOfDay = (day: number): number =>
    offsets.get(day) ?? (offsets.set(day, zone(day * 24 * hourMs).seconds), offsets.get(day)!)
  return (ms) => {
    const day = Math.floor(ms / 24 / hourMs)
    const seconds = offsetOfDay(day) === offsetOfDay(day + 1) ? offsetOfDay(day) : zone(ms).seconds
    const hour = Math.floor((ms + seconds * 1000) / hourMs) % 24
    // `nightHours` has the hour at which the night begins, and that at which it ends
    return hour >= nightHours[0] || hour < nightHours[1]
  }
}

export function* summarize(
  incidents: readonly CountedIncident[],
  deliveriesOf: (traits: Traits) => Deliveries,
  zone: TimeZone,
  nowMs: number,
): Steps<IncidentSummary> {
  const isNight = nightTest(zone)
  const total = noCounts()
  const byName = new Map<string, { counts: Counts; last: CountedIncident }>()
  const byReceiver = new Map<string, number>()

  for (const [i, incident] of incidents.entries()) {
    if (i % 1_024 === 0) yield
    const { startMs, firedMs, endMs, traits } = incident
    const rule = byName.get(traits.name) ?? { counts: noCounts(), last: incident }
    byName.set(traits.name, rule)
    if (startMs > rule.last.startMs) rule.last = incident

    const firingMs = firedMs === null ? 0 : Math.max(0, (endMs ?? nowMs) - firedMs)
    const { receivers, failedReceivers } = deliveriesOf(traits)
    // These three are 0 or 1, so a product means "both"
    const paged = Number(receivers.length > 0)
    const atNight = Number(firedMs !== null && isNight(firedMs))
    const short = Number(firedMs !== null && endMs !== null && firingMs < shortIncidentMs)
    for (const counts of [total, rule.counts]) {
      counts.incidents++
      counts.paged += paged
      counts.undelivered += Number(failedReceivers.length > 0)
      counts.atNight += atNight
      counts.pagedAtNight += paged * atNight
      counts.short += short
      counts.pagedShort += paged * short
      counts.firingMs += firingMs
    }
    for (const receiver of receivers) byReceiver.set(receiver, (byReceiver.get(receiver) ?? 0) + 1)
  }

  const rules = [...byName].sort(
    ([aName, { counts: a }], [bName, { counts: b }]) =>
      b.paged - a.paged || b.incidents - a.incidents || compareText(aName, bName),
  )
  return {
    total,
    rules: rules.slice(0, rulesMax).map(([name, { counts, last }]) => ({ name, lastId: idOf(last), ...counts })),
    rulesLeftOut: Math.max(0, rules.length - rulesMax),
    receivers: Array.from(byReceiver, ([name, paged]) => ({ name, paged })).sort(
      (a, b) => b.paged - a.paged || compareText(a.name, b.name),
    ),
  }
}
