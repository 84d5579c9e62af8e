// The distances of ticks on an axis without a unit. They are apart from ticks.ts, which a page's first load has no room
// for.

/** Parsed instead of multiplied, because uPlot skips a step that has a rounding error. */
export const decimalSteps = Array.from({ length: 64 }, (_, i) =>
  [1, 2, 2.5, 5].map((part) => Number(`${part}e${i - 32}`)),
).flat()
