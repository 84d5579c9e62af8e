// Finds the time when a muted route is no longer muted by its time intervals. Intervals begin and end at full minutes
// of a time zone, so each minute is tried in turn, only once for all groups of a route.
import type { Route } from '../routing/route.ts'

const minuteMs = 60_000
/** The search stops after a day: a group that is muted for longer is checked once a day. */
const aheadMsMax = 86_400_000

/**
 * The route is muted until `untilMs`. `isEnd`: the muting ends then; otherwise later minutes have not been tried yet.
 */
type Known = Readonly<{ untilMs: number; isEnd: boolean }>

export type MuteEnds = (route: Route, nowMs: number, beforeMs: number) => number | null

/**
 * For a route that is muted now: the end of the muting, at most a day from now, if that is before `beforeMs`; else
 * null.
 */
export function muteEnds(isMuted: (route: Route, atMs: number) => boolean): MuteEnds {
  const ends = new WeakMap<Route, Known>()
  return (route, nowMs, beforeMs) => {
    const horizonMs = nowMs + aheadMsMax
    const lastMs = Math.min(beforeMs, horizonMs)
    let known = ends.get(route)
    // starts again if the clock was set back
    if (known === undefined || known.untilMs <= nowMs || known.untilMs > horizonMs)
      known = { untilMs: nowMs, isEnd: false }
    while (!known.isEnd) {
      const nextMs: number = (Math.floor(known.untilMs / minuteMs) + 1) * minuteMs
      if (nextMs >= lastMs) break
      known = { untilMs: nextMs, isEnd: !isMuted(route, nextMs) }
    }
    ends.set(route, known)
    if (known.isEnd && known.untilMs < lastMs) return known.untilMs
    return horizonMs < beforeMs ? horizonMs : null
  }
}
