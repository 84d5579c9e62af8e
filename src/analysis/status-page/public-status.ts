// All that the status page may show. The files are made from this alone, so nothing private can reach them.
// A field may hold only a state, a time, a figure, or a text that somebody wrote for the page.
import type { CronRuns, Durations } from '../../../protocols/http/availability/reports.ts'
import type { ServiceState, StatusNote, StatusPageSettings } from '../../../protocols/http/availability/status-page.ts'
import { minuteMs } from '../../core/base/time/units.ts'

/** For how long a page counts as current after its newest check. */
export const currentMs = 5 * minuteMs

export type PublicHistory = Readonly<{
  startMs: number
  /** The first moment with a known state; null if there is none. */
  dataStartMs: number | null
  total: Durations
  /** The oldest comes first. `date` is such as `2026-12-24`. */
  days: readonly (Durations & Readonly<{ date: string }>)[]
  /** In place of the figure, if the service is one cron job. */
  runs: CronRuns | null
}>

/** `history` is null if it could not be read. */
export type PublicService = Readonly<{ id: string; name: string; state: ServiceState; history: PublicHistory | null }>

/** `services` are ids. */
export type PublicMaintenance = Readonly<{
  id: string
  text: string
  startMs: number
  endMs: number
  updatedMs: number
  services: readonly string[]
}>

export type PublicStatus = StatusPageSettings &
  Readonly<{
    feedId: string
    publishedMs: number
    /** The time of the newest check; null if there is no recent one. */
    checkedMs: number | null
    /** After this time, the states must not be shown. */
    expiresMs: number
    services: readonly PublicService[]
    notes: readonly StatusNote[]
    /** The last windows that have ended, and then the present and planned ones. */
    maintenance: readonly PublicMaintenance[]
  }>

/** For a server that stops, or no longer knows the states. */
export function withoutStates(status: PublicStatus): PublicStatus {
  return { ...status, services: status.services.map((service) => ({ ...service, state: 'unknown' })) }
}

const worstFirst: readonly ServiceState[] = ['down', 'partial', 'unknown', 'maintenance', 'up']

/** That of the worst service. */
export function overallState({ services }: PublicStatus): ServiceState {
  return worstFirst.find((state) => services.some((service) => service.state === state)) ?? 'unknown'
}
