// Compares the results of a rule in the engines of Promhive and of the Prometheus beside it, both on the samples of
// Prometheus. An alerting rule has an empty result at almost any instant, so one instant proves little. Its earlier
// evaluations are therefore compared too. So is the number of samples in each very short range of any rule.
import { isDifference, type Outcome } from '../../../../protocols/http/trial.ts'
import { atInstant } from '../engines.ts'
import { shortRangeText, type ShortRange } from '../short-ranges.ts'
import { compareExpression, compareResults, type Engines } from './expressions.ts'

export type ComparedRule = Readonly<{
  kind: 'alerting' | 'recording'
  query: string
  /** The evaluation interval of the rule's group. */
  intervalMs: number
  /** The rule's range selectors that have so few samples that one more or less changes the result. */
  shortRanges: readonly ShortRange[]
}>
/** `timeMs` is a timestamp of the rule's group. `earlierMs` is how far back its evaluations are of interest. */
export type RuleTimes = Readonly<{ timeMs: number; earlierMs: number }>

const earlierEvaluationsMax = 20

/** Never rejects. */
export async function compareRule(
  { kind, query, intervalMs, shortRanges }: ComparedRule,
  { timeMs, earlierMs }: RuleTimes,
  engines: Engines,
): Promise<Outcome> {
  // If both results are empty, `compareExpression` compares the operands of the filter. `compareResults` does not.
  const outcome = await compareExpression(query, atInstant(timeMs), engines)
  if (isDifference(outcome)) return outcome

  for (const range of shortRanges) {
    const countOutcome = await compareResults(`count_over_time(${range.text})`, atInstant(timeMs), engines)
    if (isDifference(countOutcome))
      return {
        ...countOutcome,
        detail: `${shortRangeText(range)} Its number of samples differs. ${countOutcome.detail}`,
      }
  }

  const evaluations = Math.min(earlierEvaluationsMax, Math.floor(earlierMs / intervalMs))
  if (kind === 'recording' || evaluations === 0) return outcome

  const earlier = { startMs: timeMs - evaluations * intervalMs, endMs: timeMs - intervalMs, stepMs: intervalMs }
  const earlierOutcome = await compareResults(query, earlier, engines)
  return isDifference(earlierOutcome) ? earlierOutcome : outcome
}
