// A schedule is a recurring silence. It mutes during its windows, each by an ordinary silence, called an occurrence.
// This file builds occurrences, and new versions of them. A `MeshSilence` is one version of a silence, as peers
// exchange and store it. Of two versions, peers keep the one with the later update time.
//
// All peers create the same occurrence, with the same id and update time, so they need no leader. That time is older
// than the schedule, so any change by a user wins over it, also against a peer that creates the occurrence later.
import { markerOf, type Schedule } from '../../../../protocols/alertmanager/schedule.ts'
import type { MeshSilence, Silence } from '../../../../protocols/alertmanager/silence.ts'
import { msToNs, nsToMs } from '../../../../protocols/alertmanager/timestamp.ts'
import { occurrenceId, parseOccurrenceId } from '../../../../protocols/http/schedules.ts'
import type { Window } from './calendar.ts'

/**
 * Wraps a new silence for storing. It has no older versions to remember, and no fields of newer releases (`unknown`).
 * @param keptUntilMs when all Alertmanagers delete it.
 */
export function toMeshSilence(silence: Silence, keptUntilMs: number): MeshSilence {
  return {
    silence,
    startsAtNs: msToNs(silence.startsAtMs),
    endsAtNs: msToNs(silence.endsAtMs),
    updatedAtNs: msToNs(silence.updatedAtMs),
    expiresAtNs: msToNs(keptUntilMs),
    rememberNs: 0n,
    unknown: new Uint8Array(0),
  }
}

export function createOccurrence(schedule: Schedule, { startMs, endMs }: Window): Silence {
  const { id, matchers, createdBy, comment, annotations, createdAtMs } = schedule
  return {
    id: occurrenceId(id, startMs),
    matcherSets: [matchers],
    // A schedule that is added during a window has not muted the part before
    startsAtMs: Math.max(startMs, createdAtMs),
    endsAtMs: endMs,
    updatedAtMs: createdAtMs - 1,
    createdBy,
    comment,
    annotations,
  }
}

/** The next version of a silence, which has expired at `nowMs`. It is kept for as long as the present one. */
export function expiredVersion(mesh: MeshSilence, nowMs: number): MeshSilence {
  const { startsAtMs, updatedAtMs } = mesh.silence
  const times = { startsAtMs: Math.min(startsAtMs, nowMs), endsAtMs: nowMs }
  const silence = { ...mesh.silence, ...times, updatedAtMs: Math.max(nowMs, updatedAtMs + 1) }
  return toMeshSilence(silence, nsToMs(mesh.expiresAtNs))
}

/**
 * Expires an occurrence because its schedule has ended. One that has never muted also loses its matchers. They may be
 * large, and a tool that replaces its schedules often would otherwise leave no room for other silences.
 */
export function cancelledVersion(mesh: MeshSilence, nowMs: number): MeshSilence {
  const next = expiredVersion(mesh, nowMs)
  if (mesh.silence.startsAtMs <= nowMs) return next

  // The marker of a schedule is a short matcher that no alert passes
  const marker = markerOf(parseOccurrenceId(mesh.silence.id)!.scheduleId)
  return { ...next, silence: { ...next.silence, matcherSets: [[marker]], annotations: {} } }
}

/** The next version of `edited`, with the given times. It is only 1 ns newer, so that a user's later change wins. */
export function corrected(edited: MeshSilence, times: Pick<Silence, 'startsAtMs' | 'endsAtMs'>): MeshSilence {
  const { startsAtMs, endsAtMs } = times
  return {
    ...edited,
    silence: { ...edited.silence, startsAtMs, endsAtMs },
    startsAtNs: msToNs(startsAtMs),
    endsAtNs: msToNs(endsAtMs),
    updatedAtNs: edited.updatedAtNs + 1n,
  }
}

/** The version that keeps an unexpired occurrence from muting outside its window; null if it is within the window. */
export function confinedVersion(mesh: MeshSilence, window: Window, nowMs: number): MeshSilence | null {
  const startsAtMs = Math.max(mesh.silence.startsAtMs, window.startMs)
  const endsAtMs = Math.min(mesh.silence.endsAtMs, window.endMs)
  if (startsAtMs === mesh.silence.startsAtMs && endsAtMs === mesh.silence.endsAtMs) return null
  return startsAtMs < endsAtMs ? corrected(mesh, { startsAtMs, endsAtMs }) : expiredVersion(mesh, nowMs)
}
