// A schedule describes a recurring silence. It is stored as one special silence, its "record", so that every
// Alertmanager keeps it, backs it up and passes it on. The fields of a record:
//
//   id         the schedule's id (protocols/http/schedules.ts)
//   matchers   the schedule's matchers, and promhive_schedule="‹id›"
//   times      both start and end are 2000-01-01
//   comment    Promhive schedule: {"cron":"0 2 * * SUN","durationMs":7200000,"timezone":"Europe/Berlin",…}
//              or, in the version that ends it: Promhive schedule, ended
//
// A record mutes nothing, because it has expired. For the same reason, no Alertmanager lets users edit or expire it.
// They can only copy it, and the copy matches no alert, because of the added matcher. Alertmanagers delete a silence at
// the time that comes with it (`expiresAtNs`), whatever their retention is.
//
// A record that stays pending would be easier to find, but one edit would end the schedule or mute for years.
import { count, object, text, withDefault } from '../../src/core/base/shape.ts'
import { equals, type Matcher } from '../../src/core/model/matcher.ts'
import { scheduleMarkerLabel } from '../http/schedules.ts'
import type { Silence } from './silence.ts'

export type Timing = Readonly<{
  cron: string
  durationMs: number
  timezone: string
  /** Such as `2027-03-01`; null: no limit. */
  firstDay: string | null
  lastDay: string | null
}>

export type Schedule = Timing &
  Pick<Silence, 'id' | 'createdBy' | 'comment' | 'annotations'> &
  Readonly<{ matchers: readonly Matcher[]; createdAtMs: number }>

/** `unknown`: the record cannot be read, for example because a later release has written it. */
export type ScheduleRecord = Readonly<{ kind: 'running'; schedule: Schedule } | { kind: 'ended' } | { kind: 'unknown' }>

const commentPrefix = 'Promhive schedule: '
const endedComment = 'Promhive schedule, ended'
const longAgoMs = Date.UTC(2000, 0, 1)

const dayShape = withDefault<string | null>(text, null)
const commentShape = object({
  cron: text,
  durationMs: count,
  timezone: text,
  firstDay: dayShape,
  lastDay: dayShape,
  comment: text,
  createdAtMs: count,
})

/** A matcher that no alert passes. */
export const markerOf = (scheduleId: string): Matcher => equals(scheduleMarkerLabel, scheduleId)

export function recordOf(schedule: Schedule): Silence {
  const { id, matchers, createdBy, annotations, cron, durationMs, timezone, comment, createdAtMs } = schedule
  // JSON leaves out fields that are undefined
  const days = { firstDay: schedule.firstDay ?? undefined, lastDay: schedule.lastDay ?? undefined }
  return {
    id,
    matcherSets: [[...matchers, markerOf(id)]],
    startsAtMs: longAgoMs,
    endsAtMs: longAgoMs,
    updatedAtMs: createdAtMs,
    createdBy,
    comment: commentPrefix + JSON.stringify({ cron, durationMs, timezone, ...days, comment, createdAtMs }),
    annotations,
  }
}

/**
 * The version of a record that ends its schedule. It keeps only the matchers on the tenant label, so that the record
 * still counts against that tenant's limit.
 * @param tenantLabel '' if there are no tenants.
 */
export function endedRecordOf(record: Silence, nowMs: number, tenantLabel: string): Silence {
  const tenantMatchers = record.matcherSets[0]!.filter(({ name }) => name === tenantLabel)
  return {
    ...record,
    matcherSets: [[...tenantMatchers, markerOf(record.id)]],
    // Peers keep the version with the later time, so this must be later even if the clock is behind
    updatedAtMs: Math.max(nowMs, record.updatedAtMs + 1),
    comment: endedComment,
    annotations: {},
  }
}

export function readRecord({ id, matcherSets, createdBy, comment, annotations }: Silence): ScheduleRecord {
  if (comment === endedComment) return { kind: 'ended' }
  if (!comment.startsWith(commentPrefix)) return { kind: 'unknown' }

  try {
    const json: unknown = JSON.parse(comment.slice(commentPrefix.length))
    // `commentShape` throws unless the value has that shape. The path would only name the value in the error
    const rootPath = ''
    const fields = commentShape(json, rootPath)
    // The last matcher is the marker that `recordOf` has added
    const matchers = matcherSets[0]!.slice(0, -1)
    return { kind: 'running', schedule: { ...fields, id, matchers, createdBy, annotations } }
  } catch {
    return { kind: 'unknown' }
  }
}
