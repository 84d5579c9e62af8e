// The possible distances between ticks on an axis without a unit. This is not part of ticks.ts, because that file is
// loaded on demand, to keep a page's first load small.

/** Parsed instead of multiplied, because uPlot skips a step that has a rounding error. */
export const decimalSteps = Array.from({ length: 64 }, (_, i) =>
  [1, 2, 2.5, 5].map((part) => Number(`${part}e${i - 32}`)),
).flat()
