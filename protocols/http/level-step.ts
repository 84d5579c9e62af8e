// Finds a step change in the values (`levels`) of a series, so that its description can name the new level instead of
// an average of the old and the new one. `first` and `last` are indexes in `levels`.
//
//                 ┌──────────┐
//   before ───────┘          └───   `last` is the last level of the step. It may also be the last of the range
//               first      last

export type LevelStep = Readonly<{ level: number; first: number; last: number }>

/** A level counts as steady within this share of the step's height. */
const tolerance = 0.25
/** At least this share of the levels must be steady, both within the step and outside of it. */
const steadyShareMin = 0.8

/**
 * Null if the levels do not form a step, but for example a ramp, a spike or noise.
 * @param before the usual value before the range.
 */
export function levelStepOf(levels: readonly number[], before: number): LevelStep | null {
  const height = farthestFrom(before, levels) - before
  const isPastHalf = (level: number): boolean => (level - before) / height >= 0.5
  const first = levels.findIndex(isPastHalf)
  const last = levels.findLastIndex(isPastHalf)

  // The levels beside each edge may be averages of both sides
  const inside = levels.slice(first + 1, last === levels.length - 1 ? undefined : last)
  if (first === -1 || inside.length === 0) return null
  const outside = levels.filter((_, i) => i < first - 1 || i > last + 1)

  const level = medianOf(inside, before)
  const isSteady = (some: readonly number[], center: number): boolean =>
    some.filter((one) => Math.abs(one - center) <= tolerance * Math.abs(level - before)).length >=
    steadyShareMin * some.length
  return isPastHalf(level) && isSteady(inside, level) && isSteady(outside, before) ? { level, first, last } : null
}

export const farthestFrom = (center: number, levels: readonly number[]): number =>
  levels.reduce((farthest, one) => (Math.abs(one - center) > Math.abs(farthest - center) ? one : farthest), center)

/** Always one of the levels, so that a count stays whole. Of two in the middle, it is the one farther from `center`. */
export function medianOf(levels: readonly number[], center: number): number {
  const sorted = levels.toSorted((a, b) => a - b)
  return farthestFrom(center, [sorted[(sorted.length - 1) >> 1]!, sorted[sorted.length >> 1]!])
}
