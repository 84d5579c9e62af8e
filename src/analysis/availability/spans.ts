// Times in which a target's state is known. A list of spans is sorted and has no overlaps, and its gaps are unknown.
import { smallest } from '../../core/base/extremes.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'

export type Span = Readonly<{
  startMs: number
  endMs: number
  state: 'up' | 'down' | 'maintenance'
  /** The window that makes it maintenance; otherwise null. */
  maintenanceId: string | null
  /** Since when its series has been checked without a gap. */
  knownSinceMs: number
}>

/** Appends a span, or lengthens the last one if it continues that. An empty span is left out. */
export function appendSpan(spans: Span[], span: Span): void {
  if (span.endMs <= span.startMs) return
  const last = spans.at(-1)
  const continuesLast =
    last?.endMs === span.startMs && last.state === span.state && last.maintenanceId === span.maintenanceId
  if (continuesLast) spans[spans.length - 1] = { ...last, endMs: span.endMs }
  else spans.push(span)
}

export function spansWithin(spans: readonly Span[], { startMs, endMs }: HalfOpenRange): Span[] {
  return spans
    .filter((span) => span.endMs > startMs && span.startMs < endMs)
    .map((span) => ({ ...span, startMs: Math.max(span.startMs, startMs), endMs: Math.min(span.endMs, endMs) }))
}

/** Merges two lists. `choose` says which span counts at times that both have. */
function merge(a: readonly Span[], b: readonly Span[], choose: (a: Span, b: Span) => Span): readonly Span[] {
  if (a.length === 0) return b
  if (b.length === 0) return a

  const merged: Span[] = []
  let atMs = -Infinity
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const next = [a[i], b[j]].filter((span) => span !== undefined)
    const [first, second] = next.filter(({ startMs }) => startMs <= atMs)
    const endMs = smallest(next.map((span) => (span.startMs > atMs ? span.startMs : span.endMs)))
    if (first !== undefined) {
      const chosen = second === undefined ? first : choose(first, second)
      appendSpan(merged, { ...chosen, startMs: atMs, endMs })
    }

    atMs = endMs
    if (a[i]?.endMs === atMs) i++
    if (b[j]?.endMs === atMs) j++
  }
  return merged
}

const severity = { up: 0, maintenance: 1, down: 2 }

/** For things that are checked side by side: the whole is down while any of them is. */
export function worstOf(a: readonly Span[], b: readonly Span[]): readonly Span[] {
  return merge(a, b, (first, second) => (severity[second.state] > severity[first.state] ? second : first))
}

/** For series of which one follows the other, as after a rename: the new one counts from its first check on. */
export function newestOf(a: readonly Span[], b: readonly Span[]): readonly Span[] {
  return merge(a, b, (first, second) => (second.knownSinceMs > first.knownSinceMs ? second : first))
}
