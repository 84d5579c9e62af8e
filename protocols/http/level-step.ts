// Finds a step change in the values (`levels`) of a series, so that its description can name the new level instead of
// an average of the old and the new one. `first` and `last` are indexes in `levels`.
//
//                   ┌──────────┐
//   baseline ───────┘          └───   `last` is the last level of the step. It may also be the last of the range
//                 first      last

export type LevelStep = Readonly<{ level: number; first: number; last: number }>

/** A level counts as steady within this share of the step's height. */
const tolerance = 0.25
/** At least this share of the levels must be steady, both within the step and outside of it. */
const steadyShareMin = 0.8

/**
 * Null if the levels do not form a step, but for example a ramp, a spike or noise.
 * @param baseline the usual value before the range.
 */
export function findLevelStep(levels: readonly number[], baseline: number): LevelStep | null {
  const height = farthestFrom(baseline, levels) - baseline
  const isPastHalf = (level: number): boolean => (level - baseline) / height >= 0.5
  const first = levels.findIndex(isPastHalf)
  const last = levels.findLastIndex(isPastHalf)
  if (first === -1) return null

  // The levels beside each edge may be averages of both sides, so they count as neither inside nor outside
  const lastsToEnd = last === levels.length - 1
  const inside = levels.slice(first + 1, lastsToEnd ? levels.length : last)
  if (inside.length === 0) return null
  const outside = levels.filter((_, i) => i < first - 1 || i > last + 1)

  const level = median(inside, baseline)
  const deviationMax = tolerance * Math.abs(level - baseline)
  const isStep = isPastHalf(level) && isSteady(inside, level, deviationMax) && isSteady(outside, baseline, deviationMax)
  return isStep ? { level, first, last } : null
}

function isSteady(levels: readonly number[], center: number, deviationMax: number): boolean {
  const nearLevels = levels.filter((level) => Math.abs(level - center) <= deviationMax)
  return nearLevels.length >= steadyShareMin * levels.length
}

export const farthestFrom = (center: number, levels: readonly number[]): number =>
  levels.reduce(
    (farthest, level) => (Math.abs(level - center) > Math.abs(farthest - center) ? level : farthest),
    center,
  )

/**
 * The result is always one of the levels, so that a count stays whole. Of two levels in the middle, it is the one
 * farther from `center`.
 */
export function median(levels: readonly number[], center: number): number {
  const sorted = levels.toSorted((a, b) => a - b)
  const lowerMiddle = sorted[Math.floor((sorted.length - 1) / 2)]!
  const upperMiddle = sorted[Math.floor(sorted.length / 2)]!
  return farthestFrom(center, [lowerMiddle, upperMiddle])
}
