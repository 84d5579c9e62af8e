// A trial runs Promhive beside a Prometheus. This finds the rules whose brief alerts keep firing on the same single
// server. One such alert may be chance, because the servers scrape and evaluate at different moments. But chance does
// not always favour the same server.
import type { Outcome } from '../../../../protocols/http/trial.ts'

/** An alert that has ended. `firedOnlyIn` is null if it has fired on both servers. */
export type EndedAlert = Readonly<{
  rule: string
  firedOnlyIn: 'Promhive' | 'Prometheus' | null
  fromMs: number
  untilMs: number
}>

/** Consecutive alerts of a rule that have fired only on `server`. The last one has ended at `untilMs`. */
export type Streak = { readonly server: string; times: number; untilMs: number }

/** A streak of this length counts as a difference between the servers. */
const timesMin = 3

export class OneSidedAlerts {
  /** The running streak of each rule, by its name. */
  readonly #current = new Map<string, Streak>()
  /** The latest streak of each rule that has reached `timesMin`. It stays after the streak has ended. */
  readonly #differences = new Map<string, Streak>()

  /** Returns the streak that the alert is part of, which may grow later. Null if it has fired on both servers. */
  note({ rule, firedOnlyIn: server, fromMs, untilMs }: EndedAlert): Streak | null {
    if (server === null) {
      this.#current.delete(rule)
      return null
    }

    const current = this.#current.get(rule)
    const streak = current?.server === server ? current : { server, times: 0, untilMs: -Infinity }
    // Alerts that overlap count once, because a single spike may affect many series
    if (fromMs > streak.untilMs) streak.times++
    streak.untilMs = untilMs
    this.#current.set(rule, streak)
    if (streak.times >= timesMin) this.#differences.set(rule, streak)
    return streak
  }

  /** Null unless the rule has had a streak that is a difference. */
  outcomeOf(rule: string): Outcome | null {
    return outcomeOfStreak(this.#differences.get(rule) ?? null)
  }
}

/** Null while chance may explain the streak. */
export function outcomeOfStreak(streak: Streak | null): Outcome | null {
  if (streak === null || streak.times < timesMin) return null
  return {
    verdict: 'different',
    detail: `The rule has fired only in ${streak.server}, ${streak.times} times in a row.`,
  }
}
