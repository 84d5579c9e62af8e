// Rounds and prints the numeric part of a dashboard's value, to which the formats of units add their symbols.

export type Format = (value: number, decimals: number | undefined) => string

const decimalPlacesMax = 20

/** Three significant digits without trailing zeros, unless the number of decimals is given. */
export const digits: Format = (value, decimals) => {
  // From 1e21 on, JavaScript prints an exponent anyway, but would keep all digits
  if (Math.abs(value) >= 1e21) return value.toExponential(2)

  const exponent = Math.floor(Math.log10(Math.abs(value)))
  const placesForThreeDigits = 2 - exponent
  const places = Math.max(0, Math.min(decimalPlacesMax, decimals ?? placesForThreeDigits))
  const rounded = Math.round(value * 10 ** places) / 10 ** places
  return decimals === undefined ? String(rounded) : rounded.toFixed(places)
}
