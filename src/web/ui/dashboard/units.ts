// Formats numbers with units, by Grafana's ids for units. Ids that follow a pattern are covered by rules instead of a
// list.
import { dateText } from '../time/date-format.ts'
import { digits, type Format } from './units/digits.ts'
import { fixedSymbols, leadingCurrencies, rateSymbols, siSymbols, trailingCurrencies } from './units/symbols.ts'
import { timeFormats } from './units/times.ts'

/** Divides by a power of `base`, and appends that power's suffix. @param inputIndex the suffix of unscaled values. */
function scaled(base: number, suffixes: readonly string[], inputIndex = 0): Format {
  return (value, decimals) => {
    const power = value === 0 ? 0 : Math.floor(Math.log10(Math.abs(value)) / Math.log10(base))
    const at = Math.max(0, Math.min(suffixes.length - 1, inputIndex + power))
    return digits(value / base ** (at - inputIndex), decimals) + suffixes[at]!
  }
}

const largePrefixes = ['', 'k', 'M', 'G', 'T', 'P', 'E', 'Z', 'Y']
const siPrefixes = ['f', 'p', 'n', 'µ', 'm', ...largePrefixes]

/** Scales with SI prefixes. @param prefix the prefix that the input values have, such as `k` for kilowatts. */
const si = (symbol: string, prefix = ''): Format =>
  scaled(
    1000,
    siPrefixes.map((one) => ` ${one}${symbol}`.trimEnd()),
    siPrefixes.indexOf(prefix),
  )
const binary = (symbol: string, prefix = ''): Format =>
  scaled(
    1024,
    largePrefixes.map((one) => ` ${one && `${one.toUpperCase()}i`}${symbol}`),
    largePrefixes.indexOf(prefix),
  )
/** Shortens a count: thousands, millions, billions and trillions. */
const counted = scaled(1000, ['', 'K', 'M', 'B', 'T'])

const suffixed =
  (suffix: string, format = digits): Format =>
  (value, decimals) =>
    (format(value, decimals) + suffix).trimEnd()
/** A minus sign precedes the prefix. */
const prefixed =
  (prefix: string, format: Format): Format =>
  (value, decimals) =>
    format(value, decimals).replace(/^-?/, (sign) => sign + prefix)
const words =
  (yes: string, no = '-'): Format =>
  (value) =>
    value === 0 ? no : yes
const money: Format = (value, decimals) => (value < 0 ? '-' : '') + counted(Math.abs(value), decimals)
const hex: Format = (value, decimals) => Number(digits(value, decimals)).toString(16).toUpperCase()

/** By the id of the unit. `withUnit` also caches here the formats that it derives for other ids. */
const formats = new Map<string, Format>(
  Object.entries<Format>({
    ...timeFormats,
    none: digits,
    string: String,
    short: scaled(1000, ['', ' K', ' Mil', ' Bil', ' Tri', ' Quadr', ' Quint', ' Sext', ' Sept']),
    percent: suffixed('%'),
    percentunit: (value, decimals) => `${digits(value * 100, decimals)}%`,
    locale: (value, decimals) => value.toLocaleString('en', { maximumFractionDigits: decimals }),
    hex,
    hex0x: prefixed('0x', hex),
    sci: (value, decimals) => value.toExponential(decimals),
    bool: words('True', 'False'),
    bool_yes_no: words('Yes', 'No'),
    bool_on_off: words('On', 'Off'),
    binBps: binary('B/s'),
    binbps: binary('b/s'),
    pressurepsi: scaled(1000, ['psi', 'ksi', 'Mpsi']),
  }),
)

/** Converts a letter in an id to its SI prefix: `m` means mega there. */
const prefixOf = (letter: string): string => letter.toUpperCase().replace('K', 'k')

function financial(symbol: string, position: string): Format {
  return (value, decimals) => {
    const text = value.toLocaleString('en', {
      minimumFractionDigits: decimals ?? 0,
      maximumFractionDigits: decimals ?? 1,
    })
    return position === '' ? symbol + text : text + symbol
  }
}

/** Families of ids, such as `deckbytes` or `KiBs`. The first matching pattern's groups are passed to its function. */
const rules: readonly (readonly [RegExp, (first: string, second: string, third: string) => Format])[] = [
  [
    /^(dec)?([kmgtp]?)b(yte|it)s$/,
    (dec, letter, what) => (dec === '' ? binary : si)(what === 'it' ? 'b' : 'B', prefixOf(letter)),
  ],
  [/^([KMGTP])(i?)(B|bit)s$/, (letter, i, what) => (i === '' ? si : binary)(`${what[0]!}/s`, prefixOf(letter))],
  [/^([mgtpezy]?)flops$/, (letter) => si('FLOPS', prefixOf(letter))],
  [/^([KMGTPE]?)Hs$/, (letter) => si('H/s', prefixOf(letter))],
  [/^currency:financial:([^:]+)(:suffix)?/, financial],
  [/^currency:(.*)/, (symbol) => prefixed(symbol, money)],
  [
    /^currency(.+)/,
    (code) =>
      trailingCurrencies.has(code)
        ? suffixed(trailingCurrencies.get(code)!, money)
        : prefixed(leadingCurrencies.get(code) ?? code, money),
  ],
  // The micro sign is often typed as the Greek letter
  [/^si:([fpnµ\u03bcmkMGTPEZY]?)(.*)/, (prefix, symbol) => si(symbol, prefix.replace('\u03bc', 'µ'))],
  [/^count:(.*)/, (what) => suffixed(` ${what}`, counted)],
  [/^prefix:(.*)/, (prefix) => (value, decimals) => prefix + digits(value, decimals)],
  [/^suffix:(.*)/, (suffix) => suffixed(` ${suffix}`)],
  [/^time:(.*)/, (format) => (ms) => dateText(ms, format)],
  [/^bool:([^/]*)(\/?)(.*)/, (yes, slash, no) => words(yes, slash === '' ? undefined : no)],
]

/** As in Grafana, an unknown unit is text after the number. */
function formatOf(unit: string): Format {
  // An entry is a symbol, or a prefix and a symbol such as `k W`
  const [symbol, prefix] = siSymbols.get(unit)?.split(' ').reverse() ?? []
  if (symbol !== undefined) return si(symbol, prefix)
  if (rateSymbols.has(unit)) return suffixed(` ${rateSymbols.get(unit)!}`, counted)

  for (const [pattern, make] of rules) {
    const [whole, first = '', second = '', third = ''] = pattern.exec(unit) ?? []
    if (whole !== undefined) return make(first, second, third)
  }
  return suffixed(` ${fixedSymbols.get(unit) ?? unit.trim()}`)
}

export function withUnit(value: number, unit = '', decimals?: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf'
  if (!formats.has(unit)) formats.set(unit, formatOf(unit))
  return formats.get(unit)!(value, decimals === undefined ? undefined : Math.max(0, Math.min(20, Math.round(decimals))))
}
