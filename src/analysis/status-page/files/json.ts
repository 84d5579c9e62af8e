// The status page for programs. docs/reference/status-page.md describes the fields, and users rely on them.
import { availabilityPercent, worstState, type Durations } from '../../../../protocols/http/availability/reports.ts'
import { printIsoSeconds } from '../../../core/base/time/text.ts'
import { overallState, type PublicHistory, type PublicStatus } from '../public-status.ts'

const timeOrNull = (ms: number | null): string | null => (ms === null ? null : printIsoSeconds(ms))

function figures(durations: Durations): object {
  const { upMs, downMs, maintenanceMs, unknownMs } = durations
  return { percent: availabilityPercent(durations), upMs, downMs, maintenanceMs, unknownMs }
}

function availability({ dataStartMs, total, runs, days }: PublicHistory): object {
  return {
    since: timeOrNull(dataStartMs),
    ...figures(total),
    runs,
    days: days.filter((day) => worstState(day) !== 'unknown').map((day) => ({ date: day.date, ...figures(day) })),
  }
}

/** Until when a published file shows the state of a service; 0 if it shows none, or is damaged. */
export function showsStatesUntilMs(json: string): number {
  try {
    const { expiresAt, services } = JSON.parse(json) as { expiresAt: string; services: { state: string }[] }
    return services.some(({ state }) => state !== 'unknown') ? Date.parse(expiresAt) || 0 : 0
  } catch {
    return 0
  }
}

export function statusJson(status: PublicStatus): string {
  const document = {
    title: status.title,
    state: overallState(status),
    checkedAt: timeOrNull(status.checkedMs),
    expiresAt: printIsoSeconds(status.expiresMs),
    timezone: status.timezone,
    services: status.services.map(({ id, name, state, history }) => ({
      id,
      name,
      state,
      availability: history && availability(history),
    })),
    notes: status.notes.map(({ id, services, endedMs, updates }) => ({
      id,
      services: services.filter((service) => status.services.some((shown) => shown.id === service)),
      endedAt: timeOrNull(endedMs),
      updates: updates.map(({ atMs, text }) => ({ at: printIsoSeconds(atMs), text })),
    })),
    maintenance: status.maintenance.map(({ id, services, text, startMs, endMs }) => ({
      id,
      services,
      text,
      startsAt: printIsoSeconds(startMs),
      endsAt: printIsoSeconds(endMs),
    })),
  }
  return `${JSON.stringify(document)}\n`
}
