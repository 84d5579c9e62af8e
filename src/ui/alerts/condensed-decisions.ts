// Summarizes the decisions of an Alertmanager about an alert in a few lines.
import type { DecisionResponse } from '../../../protocols/http/decision-responses.ts'

/**
 * Decisions that are not shown: that an alert has joined a group, that another peer notifies first,
 * that the receiver has already been notified.
 */
const asides: readonly string[] = ['joined', 'waiting', 'deduplicated']

/** Joins equal decisions for the same receiver into one line, with their number. The newest comes first. */
export function condensed(decisions: readonly DecisionResponse[]): readonly DecisionResponse[] {
  const relevant = decisions.filter(({ decision }) => !asides.includes(decision))
  const groups = Map.groupBy(relevant.length > 0 ? relevant : decisions, ({ receiver, decision, why }) =>
    // Notifications may each have their own reason, while there are only a few reasons for not notifying
    JSON.stringify([receiver, decision, decision === 'sent' ? '' : why]),
  )
  return Array.from(groups.values(), (some) => {
    const times = some.reduce((sum, one) => sum + (one.times ?? 1), 0)
    if (times === 1) return some[0]!
    const last = some[0]!
    const firstAt = some.reduce((first, { at }) => (Date.parse(at) < Date.parse(first) ? at : first), last.at)
    return { ...last, at: firstAt, lastAt: last.lastAt ?? last.at, times }
  })
}
