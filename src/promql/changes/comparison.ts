// The feature "what changed" lists the series that behave differently in a range than in the baseline before it. This
// file divides both into steps. All steps have the same length, because the average of a longer step would vary less.
//
//   (──────────── baseline ────────────](──── range ────]
//   │   │   │   │   │   │   │   │   │   │   │   │   │   │
//                                    startMs          endMs

export type Comparison = Readonly<{
  startMs: number
  endMs: number
  baselineMs: number
  stepMs: number
  /** The number of all steps, and of those in the baseline. */
  steps: number
  baselineSteps: number
}>

/** The usual number of all steps. There are more only if the range or the baseline is much shorter than the other. */
const usualSteps = 64
const baselineStepsMin = 8

/** Chooses the steps. The range and the baseline must not be empty. */
export function comparisonOf(times: Pick<Comparison, 'startMs' | 'endMs' | 'baselineMs'>): Comparison {
  const { startMs, endMs, baselineMs } = times
  const rangeMs = endMs - startMs
  const stepMsMax = Math.min((baselineMs + rangeMs) / usualSteps, baselineMs / baselineStepsMin)

  const rangeSteps = Math.ceil(rangeMs / stepMsMax)
  const baselineSteps = Math.ceil((baselineMs * rangeSteps) / rangeMs)
  return { startMs, endMs, baselineMs, stepMs: rangeMs / rangeSteps, steps: baselineSteps + rangeSteps, baselineSteps }
}

/** The step that contains a time. Like a window of PromQL, a step includes its end but not its start. */
export function stepAt({ startMs, stepMs, steps, baselineSteps }: Comparison, timeMs: number): number {
  const step = baselineSteps + Math.ceil((timeMs - startMs) / stepMs) - 1
  return Math.max(0, Math.min(steps - 1, step))
}

export function endOfStep({ startMs, stepMs, baselineSteps }: Comparison, step: number): number {
  return Math.round(startMs + (step + 1 - baselineSteps) * stepMs)
}
