// The API for maintenance windows, and how a silence is marked as one. While a window covers a target, its downtime
// counts as maintenance. Times are ms since the epoch, and ranges exclude their end.
//
//   GET  /api/promhive/maintenance             MaintenanceList    parameters: start, end (RFC 3339 or Unix seconds)
//   POST /api/promhive/maintenance             ListedMaintenance  body: MarkRequest
//   POST /api/promhive/maintenance/ID/unmark   ListedMaintenance  body: UnmarkRequest
//
// All have the envelope of /api/v1: the types above are its `data`. The POSTs take JSON, and need the right `silence`.
import { acknowledgementMarkOf } from '../acknowledgements.ts'
import type { LabelMap } from '../prometheus-responses.ts'
import { isScheduleId, parseOccurrenceId } from '../schedules.ts'

export const maintenancePath = '/api/promhive/maintenance'
export const unmarkPath = (id: string): string => `${maintenancePath}/${id}/unmark`

export const maintenanceLimits = {
  /** How long a window is kept after its end. It is also the longest mark, and how far ahead one may begin. */
  keptDays: 400,
  windowsMax: 10_000,
  authorLengthMax: 200,
  /** A longer comment of a silence is cut. */
  reasonLengthMax: 300,
  publicTextLengthMax: 300,
} as const

/** Marks a time as maintenance without a silence, usually a past outage. It mutes nothing. */
export type MarkRequest = Readonly<{
  /** The targets with these labels, such as `{ job: 'sites', instance: 'https://shop.example.org' }`. */
  labels: LabelMap
  startMs: number
  endMs: number
  /** With an access file, the caller's name replaces it. */
  author: string
  reason: string
  /** Shows the window on the status page, with this text. */
  publicText?: string
}>

/** Makes a window count no longer, for good. Its silence goes on muting. */
export type UnmarkRequest = Pick<MarkRequest, 'author' | 'reason'>

export type Unmarking = Readonly<{ author: string; reason: string; atMs: number }>

/** `schedule` is the silence of one window of a schedule, and `mark` comes from a `MarkRequest`. */
export type MaintenanceOrigin = 'silence' | 'schedule' | 'mark'

export type ListedMaintenance = Readonly<{
  /** That of its silence, if it has one. */
  id: string
  origin: MaintenanceOrigin
  /** Such as `{instance="db-1"}`. */
  matchers: string
  startMs: number
  endMs: number
  author: string
  /** The comment of a silence. */
  reason: string
  /** Null unless the status page shows it. */
  publicText: string | null
  /** When it was marked or last changed. */
  updatedMs: number
  /** Null while it counts. */
  unmarked: Unmarking | null
}>

/** Sorted by start. It includes planned and unmarked windows. */
export type MaintenanceList = Readonly<{ windows: readonly ListedMaintenance[] }>

/** The annotations of a silence or schedule. Any client that can set annotations can mark one. */
export const maintenanceAnnotations = {
  /** `true` or `false`. Without it, only scheduled and public silences are maintenance. */
  isMaintenance: 'promhive_maintenance',
  /** Unless it is empty, the status page shows the window with this text. */
  publicText: 'promhive_public_text',
} as const

type Annotations = Readonly<Record<string, string>>

/** Whether a silence or a schedule is marked as maintenance. */
export function isMaintenance(silence: Readonly<{ id: string; comment: string; annotations?: Annotations }>): boolean {
  const { id, comment, annotations } = silence
  if (acknowledgementMarkOf({ comment, annotations }) !== null) return false

  const mark = annotations?.[maintenanceAnnotations.isMaintenance]
  if (mark !== undefined) return mark === 'true'
  return isScheduleId(id) || parseOccurrenceId(id) !== null || publicTextOf(silence) !== null
}

/** Null if the silence or schedule is not public. It counts only if `isMaintenance`. */
export function publicTextOf({ annotations }: Readonly<{ annotations?: Annotations }>): string | null {
  return annotations?.[maintenanceAnnotations.publicText]?.trim() || null
}

/** The annotations with these marks in place of earlier ones. Only maintenance keeps a `publicText`. */
export function withMaintenanceMark(annotations: Annotations, isMarked: boolean, publicText: string): Annotations {
  const { [maintenanceAnnotations.publicText]: _earlierText, ...others } = annotations
  const isPublic = isMarked && publicText.trim() !== ''
  return {
    ...others,
    [maintenanceAnnotations.isMaintenance]: String(isMarked),
    ...(isPublic && { [maintenanceAnnotations.publicText]: publicText.trim() }),
  }
}
