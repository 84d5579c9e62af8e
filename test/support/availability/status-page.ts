// A public status with 90 days of history, for tests of the status page's files and for its pictures.
import { noDurations, sumOfDurations, type Durations } from '../../../protocols/http/availability/reports.ts'
import type { ServiceState } from '../../../protocols/http/availability/status-page.ts'
import { currentMs, type PublicService, type PublicStatus } from '../../../src/analysis/status-page/public-status.ts'
import { printUtcDate } from '../../../src/core/base/time/text.ts'
import { dayMs, hourMs, minuteMs } from '../../../src/core/base/time/units.ts'

/** @param events by the number of days before today; the rest of each day is up. */
export function publicService(
  name: string,
  state: ServiceState,
  nowMs: number,
  events: Readonly<Record<number, Partial<Durations>>> = {},
  ageDays = 90,
): PublicService {
  const todayMs = nowMs - (nowMs % dayMs)
  const days = Array.from({ length: 90 }, (_, index) => {
    const daysAgo = 89 - index
    const other = { ...noDurations, ...(daysAgo < ageDays ? events[daysAgo] : { unknownMs: dayMs }) }
    const upMs = dayMs - other.downMs - other.maintenanceMs - other.unknownMs
    return { ...other, upMs, date: printUtcDate(todayMs - daysAgo * dayMs) }
  })
  const history = {
    startMs: todayMs - 89 * dayMs,
    dataStartMs: todayMs - (ageDays - 1) * dayMs,
    total: sumOfDurations(days),
    days,
    runs: null,
  }
  return { id: name.toLowerCase().replace(/\W+/g, '-'), name, state, history }
}

const logo =
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 36 36"><rect width="36" height="36" rx="9" fill="#5b4bdb"/>' +
  '<path d="M10 25V11l16 14V11" fill="none" stroke="#fff" stroke-width="3.5" stroke-linejoin="round"/></svg>'

export function healthyStatus(nowMs: number): PublicStatus {
  const earlierMs = nowMs - 12 * dayMs
  return {
    title: 'Northwind Books',
    link: 'https://example.org/',
    logo: `data:image/svg+xml;base64,${btoa(logo)}`,
    timezone: 'Europe/Berlin',
    feedId: 'feed',
    publishedMs: nowMs,
    checkedMs: nowMs,
    expiresMs: nowMs + currentMs,
    services: [
      publicService('Shop', 'up', nowMs, { 47: { downMs: 3 * minuteMs }, 30: { maintenanceMs: 20 * minuteMs } }),
      publicService('Payments', 'up', nowMs, { 12: { downMs: 38 * minuteMs }, 61: { unknownMs: 15 * hourMs } }),
      publicService('Customer API', 'up', nowMs, {}, 34),
    ],
    notes: [
      {
        id: 'earlier',
        services: ['payments'],
        endedMs: earlierMs + 40 * minuteMs,
        updates: [
          { id: 'earlier', atMs: earlierMs, text: 'Card payments fail. We are investigating.' },
          { id: 'end', atMs: earlierMs + 40 * minuteMs, text: 'Our payment provider has fixed its fault.' },
        ],
      },
    ],
    maintenance: [],
  }
}

export function brokenStatus(nowMs: number): PublicStatus {
  const healthy = healthyStatus(nowMs)
  const startMs = nowMs - (nowMs % dayMs) + 2 * dayMs + 2 * hourMs
  const updates = [
    { id: 'open', atMs: nowMs - 19 * minuteMs, text: 'The shop does not load. We are investigating.' },
    { id: 'update', atMs: nowMs - 4 * minuteMs, text: 'A database has failed, and we are switching to its standby.' },
  ]
  return {
    ...healthy,
    services: healthy.services.with(0, publicService('Shop', 'down', nowMs, { 0: { downMs: 24 * minuteMs } })),
    notes: [{ id: 'open', services: ['shop'], endedMs: null, updates }, ...healthy.notes],
    maintenance: [
      {
        id: 'planned',
        text: 'We are moving to new servers. Requests may fail for a few minutes.',
        startMs,
        endMs: startMs + hourMs,
        updatedMs: nowMs - hourMs,
        services: ['customer-api'],
      },
    ],
  }
}
