// The result of an election: which server of an HA pair supplies a target at which time. Times are those of samples, not of their arrival,
// so all series of a scrape are treated alike, whenever and wherever they arrive.
//
//   a       ● ● ● ●             ● ● ● ● ●
//   b        ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○
//   terms   ├─ a ─┤  ├──── b ────┤  ├ a ┤└ undecided, until a sends its next scrape or fails

/** The closed range from a server's first elected scrape to its last. */
export type Term = { readonly replica: string; fromMs: number; toMs: number }
/** `terms` are sorted and do not overlap. `stepMs` is the estimated scrape interval. `hasEnded`: the server has dropped the target. */
export type Timeline = Readonly<{ terms: readonly Readonly<Term>[]; stepMs: number; hasEnded: boolean }>
export type Role = 'elected' | 'standby' | 'undecided'

/** The index of the last term that begins at or before a time; −1 if there is none. */
export function termAt(terms: Timeline['terms'], timeMs: number): number {
  let low = 0
  for (let high = terms.length; low < high;) {
    const middle = (low + high) >> 1
    if (terms[middle]!.fromMs <= timeMs) low = middle + 1
    else high = middle
  }
  return low - 1
}

export function roleOfSample({ terms }: Timeline, replica: string, timeMs: number): Role {
  if (terms.length === 0 || timeMs > terms[terms.length - 1]!.toMs) return 'undecided'
  const index = termAt(terms, timeMs)
  return index >= 0 && terms[index]!.replica === replica && timeMs <= terms[index]!.toMs ? 'elected' : 'standby'
}

/**
 * A server sends a staleness marker only once, possibly with a scrape that is skipped between two terms. The series would then overlap its
 * successor for five minutes. So such a marker moves to just before the later term, where a sample of that term can still follow it.
 */
export function placeMarker(timeline: Timeline, replica: string, timeMs: number): Readonly<{ role: Role; timeMs: number }> {
  const role = roleOfSample(timeline, replica, timeMs)
  if (role !== 'standby') return { role, timeMs }
  const { terms, stepMs } = timeline
  const index = termAt(terms, timeMs)
  const [current, next] = [terms[index], terms[index + 1]]
  if (current === undefined) return { role, timeMs }
  // Of two scrapes at nearly the same time, the earlier one may have seen the later state
  const isAtEnd = timeMs > current.toMs - stepMs / 2
  if (isAtEnd && next?.replica === replica) return { role: 'elected', timeMs: next.fromMs - 1 }
  const [own, following] = current.replica === replica ? [current, next!] : [terms[index - 1], current]
  if (own?.replica === replica && timeMs < following.fromMs + stepMs) return { role, timeMs: following.fromMs - 1 }
  return { role: isAtEnd && next === undefined ? 'undecided' : role, timeMs }
}
