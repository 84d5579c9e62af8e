// The possible distances between ticks on an axis without a unit. This is not part of ticks.ts, because that file is
// loaded on demand, to keep a page's first load small.

/** From -32 to 31. */
const exponents = Array.from({ length: 64 }, (_, i) => i - 32)
const mantissas = [1, 2, 2.5, 5]

/** The steps are parsed from text instead of multiplied, because uPlot skips a step that has a rounding error. */
export const decimalSteps = exponents.flatMap((exponent) =>
  mantissas.map((mantissa) => Number(`${mantissa}e${exponent}`)),
)
