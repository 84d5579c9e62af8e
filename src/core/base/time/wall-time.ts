// Converts between moments and wall times. A wall time is the reading of a zone's clocks, as milliseconds of UTC.
import type { TimeZone } from '../time-zone.ts'
import { dayMs, hourMs } from './units.ts'

/** The most by which a zone's clocks change, and so by which two versions of tzdata disagree. */
export const shiftMsMax = 2 * hourMs
/** A search through wall times gives up here. */
export const lastWallMs = Date.UTC(2250, 0, 1)

export const offsetMs = (zone: TimeZone, ms: number): number => zone(ms).seconds * 1000

/** When the clocks of a zone show a wall time, in order: never in the missing hour, and twice in the repeated one. */
export function momentsAt(wallMs: number, zone: TimeZone): number[] {
  // Try the zone's offsets of the day before and the day after, and keep the moments at which they really apply
  const candidates = new Set([-dayMs, dayMs].map((distanceMs) => wallMs - offsetMs(zone, wallMs + distanceMs)))
  return [...candidates].filter((ms) => ms + offsetMs(zone, ms) === wallMs)
}

/** The first moment at which the clocks of a zone show this wall time or a later one. */
export function firstMomentAt(wallMs: number, zone: TimeZone): number {
  const [firstMs] = momentsAt(wallMs, zone)
  if (firstMs !== undefined) return firstMs

  // The time is missing, so search for the moment at which the clocks jump over it
  let beforeMs = wallMs - dayMs
  let afterMs = wallMs + dayMs
  while (afterMs - beforeMs > 1) {
    const middleMs = Math.floor((beforeMs + afterMs) / 2)
    if (middleMs + offsetMs(zone, middleMs) < wallMs) beforeMs = middleMs
    else afterMs = middleMs
  }
  return afterMs
}
