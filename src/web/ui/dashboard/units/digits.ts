// Rounds and prints the numeric part of a dashboard's value, to which the formats of units add their symbols.

export type Format = (value: number, decimals: number | undefined) => string

/** Three significant digits without trailing zeros, unless the number of decimals is given. */
export const digits: Format = (value, decimals) => {
  const places = Math.max(0, Math.min(20, decimals ?? 2 - Math.floor(Math.log10(Math.abs(value)))))
  const rounded = Math.round(value * 10 ** places) / 10 ** places
  // From 1e21 on, JavaScript prints an exponent anyway, but would keep all digits
  if (Math.abs(value) >= 1e21) return value.toExponential(2)
  return decimals === undefined ? String(rounded) : rounded.toFixed(places)
}
