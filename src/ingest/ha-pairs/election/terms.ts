// The result of an election: a timeline of terms. A term is a range of time in which one server of an HA pair supplies
// a target. Times are those of the samples, not of their arrival, so all series of a scrape are treated alike, whenever
// and wherever they arrive.
//
//   a       ● ● ● ●             ● ● ● ● ●
//   b        ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○
//   terms   ├─ a ─┤  ├──── b ────┤  ├ a ┤└ undecided, until a sends its next scrape or fails
//
// `replica` is the name of a server, and `stepMs` the scrape interval.
import { limits } from '../../../core/base/limits.ts'
import type { Term, Timeline } from '../../../../protocols/bus/pair-claims.ts'

/** The number of terms that are kept for a target, the newest ones. */
export const termsMax = 32

/** For this many steps after the elected server's failed scrapes, its partner's staleness markers are still stored. */
const stepsAfterFailure = 2

export type Role = 'elected' | 'standby' | 'undecided'

/** The index of the last term that begins at or before a time; −1 if there is none. */
export function termIndexAt(terms: Timeline['terms'], timeMs: number): number {
  let low = 0
  let high = terms.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (terms[middle]!.fromMs <= timeMs) low = middle + 1
    else high = middle
  }
  return low - 1
}

export function roleOfSample(timeline: Timeline, replica: string, timeMs: number): Role {
  const { terms } = timeline
  if (timeMs > timelineEndMs(timeline)) return 'undecided'
  const term = terms[termIndexAt(terms, timeMs)]
  return term?.replica === replica && timeMs <= term.toMs ? 'elected' : 'standby'
}

/** Whether the server that is elected at a time could not reach the target then, or up to `marginMs` before. */
export function isLeaderUnableToScrape(timeline: Timeline, timeMs: number, marginMs = 0): boolean {
  for (const { replica, fromMs, toMs } of timeline.failures) {
    const isDuringFailure = fromMs < timeMs && timeMs < toMs + marginMs
    if (isDuringFailure && roleOfSample(timeline, replica, timeMs) === 'elected') return true
  }
  return false
}

/** The end of the last term; −Infinity if there is none. */
export function timelineEndMs({ terms }: Pick<Timeline, 'terms'>): number {
  return terms[terms.length - 1]?.toMs ?? -Infinity
}

/** The part of a timeline that a backlog may still need. */
export function recentPart(timeline: Timeline): Timeline {
  const isRecent = ({ toMs }: Term): boolean => toMs >= timelineEndMs(timeline) - limits.backlogMsMin
  return {
    ...timeline,
    terms: timeline.terms.slice(-termsMax).filter(isRecent),
    failures: timeline.failures.filter(isRecent),
  }
}

export function isSameTimeline(a: Timeline, b: Timeline): boolean {
  const areSame = (x: Timeline['terms'], y: Timeline['terms']): boolean =>
    x.length === y.length && x.every(({ fromMs, toMs }, i) => fromMs === y[i]!.fromMs && toMs === y[i]!.toMs)
  return a.stepMs === b.stepMs && areSame(a.terms, b.terms) && areSame(a.failures, b.failures)
}

/** Adds a term from another election to the sorted `terms`, shortened so that it does not overlap them. */
export function mergeTerm(terms: Term[], { replica, fromMs, toMs }: Term): void {
  const index = termIndexAt(terms, toMs)
  const existing = terms[index]
  const startAfter = (previous: Term | undefined): number => Math.max(fromMs, (previous?.toMs ?? -Infinity) + 1)

  const overlapsSameServer = existing?.replica === replica && existing.toMs >= fromMs
  if (overlapsSameServer) {
    existing.fromMs = Math.min(existing.fromMs, startAfter(terms[index - 1]))
    existing.toMs = Math.max(existing.toMs, toMs)
    return
  }

  const startMs = startAfter(existing)
  if (startMs <= toMs) terms.splice(index + 1, 0, { replica, fromMs: startMs, toMs })
}

/**
 * Returns the role of a staleness marker, and the time at which it is stored.
 * A server sends a marker only once, possibly with a scrape that falls between two terms and is skipped. The ended
 * series would then overlap its successor in queries for five minutes. So such a marker is moved to just before the
 * later term, where a sample of that term can still follow it.
 */
export function placeMarker(
  timeline: Timeline,
  replica: string,
  timeMs: number,
): Readonly<{ role: Role; timeMs: number }> {
  const role = roleOfSample(timeline, replica, timeMs)
  if (role !== 'standby') return { role, timeMs }

  const { terms, stepMs } = timeline
  const index = termIndexAt(terms, timeMs)
  const current = terms[index]
  const next = terms[index + 1]
  if (current === undefined) return { role, timeMs }

  // After failed scrapes, the elected server does not know the series that its partner has supplied meanwhile, so only
  // the partner's marker can end them.
  if (isLeaderUnableToScrape(timeline, timeMs, stepsAfterFailure * stepMs)) return { role: 'elected', timeMs }

  // The marker's server is about to take over. The last half step of the current term counts too: if two scrapes
  // begin at nearly the same time, the earlier one may have seen the later state.
  const isAtEndOfTerm = timeMs > current.toMs - stepMs / 2
  if (isAtEndOfTerm && next?.replica === replica) return { role: 'elected', timeMs: next.fromMs - 1 }

  // The marker's server has just lost the target: the term after its own has begun less than a step ago, or not yet.
  const isCurrentSameServer = current.replica === replica
  const lostTerm = isCurrentSameServer ? current : terms[index - 1]
  const successor = isCurrentSameServer ? next! : current
  if (lostTerm?.replica === replica && timeMs < successor.fromMs + stepMs) return { role, timeMs: successor.fromMs - 1 }

  // The marker's server may still get the next term.
  if (isAtEndOfTerm && next === undefined) return { role: 'undecided', timeMs }
  return { role, timeMs }
}
