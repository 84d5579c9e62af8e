// Finds the time at which time intervals stop muting a route. Intervals begin and end at full minutes, so the search
// tries one minute after the other. Its progress is cached by route, and shared by the route's groups.
import type { Route } from '../routing/route.ts'

const minuteMs = 60_000
/** The search stops after a day: a group that is muted for longer is checked once a day. */
const aheadMsMax = 86_400_000

/**
 * The progress of the search: the route is muted at least until `untilMs`. `isEnd` says that the muting ends then; if
 * it is false, later minutes have not been tried yet.
 */
type Known = Readonly<{ untilMs: number; isEnd: boolean }>

export type MuteEnds = (route: Route, nowMs: number, beforeMs: number) => number | null

/**
 * Creates the search function. For a route that is muted now, it returns the end of the muting, capped at a day from
 * now. It returns null if that time is not before `beforeMs`.
 */
export function muteEnds(isMuted: (route: Route, atMs: number) => boolean): MuteEnds {
  const ends = new WeakMap<Route, Known>()
  return (route, nowMs, beforeMs) => {
    const horizonMs = nowMs + aheadMsMax
    const lastMs = Math.min(beforeMs, horizonMs)
    let known = ends.get(route)
    // Restart the search if there is no cached result, if its time has passed, or if the clock was set back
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
