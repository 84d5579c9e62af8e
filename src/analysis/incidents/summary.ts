// Counts incidents by rule and receiver.
import {
  nightHours,
  shortIncidentMs,
  type IncidentCounts,
  type IncidentSummary,
} from '../../../protocols/http/incidents.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { compareText } from '../../core/model/labels.ts'
import { idOf, type IndexEntry, type Traits } from './incident-index.ts'

type Counts = { -readonly [Name in keyof IncidentCounts]-?: number }
/** The receivers that were notified, and those that could not be. */
export type Deliveries = Pick<Traits, 'receivers' | 'failedReceivers'>
export type CountedIncident = Pick<IndexEntry, 'series' | 'startMs' | 'firedMs' | 'endMs' | 'traits'>

/** The summary lists this many rules, those that have paged most often first. */
const rulesMax = 1_000
const incidentsPerYield = 1_024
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
  const offsetOfDay = (day: number): number => {
    if (!offsets.has(day)) offsets.set(day, zone(day * 24 * hourMs).seconds)
    return offsets.get(day)!
  }
  const [nightStartHour, nightEndHour] = nightHours

  return (ms) => {
    const day = Math.floor(ms / 24 / hourMs)
    const isOffsetConstant = offsetOfDay(day) === offsetOfDay(day + 1)
    const offsetSeconds = isOffsetConstant ? offsetOfDay(day) : zone(ms).seconds
    const hour = Math.floor((ms + offsetSeconds * 1000) / hourMs) % 24
    return hour >= nightStartHour || hour < nightEndHour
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
    if (i % incidentsPerYield === 0) yield
    const { startMs, firedMs, endMs, traits } = incident
    const rule = byName.getOrInsertComputed(traits.name, () => ({ counts: noCounts(), last: incident }))
    if (startMs > rule.last.startMs) rule.last = incident

    const firingMs = firedMs === null ? 0 : Math.max(0, (endMs ?? nowMs) - firedMs)
    const { receivers, failedReceivers } = deliveriesOf(traits)
    const hasPaged = receivers.length > 0
    const isAtNight = firedMs !== null && isNight(firedMs)
    const isShort = firedMs !== null && endMs !== null && firingMs < shortIncidentMs
    for (const counts of [total, rule.counts]) {
      counts.incidents++
      if (hasPaged) counts.paged++
      if (failedReceivers.length > 0) counts.undelivered++
      if (isAtNight) counts.atNight++
      if (hasPaged && isAtNight) counts.pagedAtNight++
      if (isShort) counts.short++
      if (hasPaged && isShort) counts.pagedShort++
      counts.firingMs += firingMs
    }
    for (const receiver of receivers) byReceiver.set(receiver, (byReceiver.get(receiver) ?? 0) + 1)
  }

  const rules = Array.from(byName, ([name, { counts, last }]) => ({ name, counts, last }))
  rules.sort(
    (a, b) => b.counts.paged - a.counts.paged || b.counts.incidents - a.counts.incidents || compareText(a.name, b.name),
  )
  return {
    total,
    rules: rules.slice(0, rulesMax).map(({ name, counts, last }) => ({ name, lastId: idOf(last), ...counts })),
    rulesLeftOut: Math.max(0, rules.length - rulesMax),
    receivers: Array.from(byReceiver, ([name, paged]) => ({ name, paged })).sort(
      (a, b) => b.paged - a.paged || compareText(a.name, b.name),
    ),
  }
}
