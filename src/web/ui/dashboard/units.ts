// Formats numbers with units, by Grafana's ids for units. Ids that follow a pattern are covered by rules instead of a
// list.
import { dateText } from '../time/date-format.ts'
import { digits, type Format } from './units/digits.ts'
import { fixedSymbols, leadingCurrencies, rateSymbols, siSymbols, trailingCurrencies } from './units/symbols.ts'
import { timeFormats } from './units/times.ts'

/**
 * Divides by a power of `base`, and appends that power's suffix.
 * @param inputIndex the index of the suffix that the values have before they are scaled.
 */
function scaled(base: number, suffixes: readonly string[], inputIndex = 0): Format {
  return (value, decimals) => {
    const power = value === 0 ? 0 : Math.floor(Math.log10(Math.abs(value)) / Math.log10(base))
    const index = Math.max(0, Math.min(suffixes.length - 1, inputIndex + power))
    return digits(value / base ** (index - inputIndex), decimals) + suffixes[index]!
  }
}

const largePrefixes = ['', 'k', 'M', 'G', 'T', 'P', 'E', 'Z', 'Y']
const siPrefixes = ['f', 'p', 'n', 'µ', 'm', ...largePrefixes]

/** Scales with SI prefixes. @param prefix the prefix that the input values have, such as `k` for kilowatts. */
function si(symbol: string, prefix = ''): Format {
  const suffixes = siPrefixes.map((siPrefix) => ` ${siPrefix}${symbol}`.trimEnd())
  return scaled(1000, suffixes, siPrefixes.indexOf(prefix))
}

/** Like `si`, with the prefixes `Ki`, `Mi` and so on. @param prefix the SI prefix of the same power, such as `k`. */
function binary(symbol: string, prefix = ''): Format {
  const binaryPrefixes = largePrefixes.map((siPrefix) => (siPrefix === '' ? '' : `${siPrefix.toUpperCase()}i`))
  const suffixes = binaryPrefixes.map((binaryPrefix) => ` ${binaryPrefix}${symbol}`)
  return scaled(1024, suffixes, largePrefixes.indexOf(prefix))
}

/** Shortens a count: thousands, millions, billions and trillions. */
const shortCount = scaled(1000, ['', 'K', 'M', 'B', 'T'])

const suffixed =
  (suffix: string, format = digits): Format =>
  (value, decimals) =>
    (format(value, decimals) + suffix).trimEnd()
/** A minus sign precedes the prefix. */
const prefixed =
  (prefix: string, format: Format): Format =>
  (value, decimals) =>
    format(value, decimals).replace(/^-?/, (sign) => sign + prefix)
const booleanWords =
  (yes: string, no = '-'): Format =>
  (value) =>
    value === 0 ? no : yes
const money: Format = (value, decimals) => (value < 0 ? '-' : '') + shortCount(Math.abs(value), decimals)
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
    bool: booleanWords('True', 'False'),
    bool_yes_no: booleanWords('Yes', 'No'),
    bool_on_off: booleanWords('On', 'Off'),
    binBps: binary('B/s'),
    binbps: binary('b/s'),
    pressurepsi: scaled(1000, ['psi', 'ksi', 'Mpsi']),
  }),
)

/** Converts a letter in an id to its SI prefix: `m` means mega there. */
const siPrefixOf = (letter: string): string => letter.toUpperCase().replace('K', 'k')

/** @param position `:suffix` puts the symbol after the number, and '' before it. */
function financial(symbol: string, position: string): Format {
  return (value, decimals) => {
    const text = value.toLocaleString('en', {
      minimumFractionDigits: decimals ?? 0,
      maximumFractionDigits: decimals ?? 1,
    })
    return position === '' ? symbol + text : text + symbol
  }
}

/** For ids such as `bytes`, `kbits` and `decmbytes`. Those that begin with `dec` count in powers of 1000. */
function dataSize(decimalMark: string, letter: string, unit: string): Format {
  const scale = decimalMark === '' ? binary : si
  return scale(unit === 'bit' ? 'b' : 'B', siPrefixOf(letter))
}

/** For ids such as `KBs`, `MiBs` and `Gbits`. Those with an `i` after the prefix count in powers of 1024. */
function dataRate(letter: string, binaryMark: string, unit: string): Format {
  const scale = binaryMark === '' ? si : binary
  return scale(unit === 'bit' ? 'b/s' : 'B/s', siPrefixOf(letter))
}

/** Families of ids, such as `deckbytes` or `KiBs`. The first matching pattern's groups are passed to its function. */
const rules: readonly (readonly [RegExp, (first: string, second: string, third: string) => Format])[] = [
  [/^(dec)?([kmgtp]?)(byte|bit)s$/, dataSize],
  [/^([KMGTP])(i?)(B|bit)s$/, dataRate],
  [/^([mgtpezy]?)flops$/, (letter) => si('FLOPS', siPrefixOf(letter))],
  [/^([KMGTPE]?)Hs$/, (letter) => si('H/s', siPrefixOf(letter))],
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
  [/^count:(.*)/, (noun) => suffixed(` ${noun}`, shortCount)],
  [/^prefix:(.*)/, (prefix) => (value, decimals) => prefix + digits(value, decimals)],
  [/^suffix:(.*)/, (suffix) => suffixed(` ${suffix}`)],
  [/^time:(.*)/, (format) => (ms) => dateText(ms, format)],
  [/^bool:([^/]*)(\/?)(.*)/, (yes, slash, no) => booleanWords(yes, slash === '' ? undefined : no)],
]

/** As in Grafana, an unknown unit is text after the number. */
function deriveFormat(unit: string): Format {
  // An entry is a symbol, or a prefix and a symbol such as `k W`
  const [symbol, prefix] = siSymbols.get(unit)?.split(' ').reverse() ?? []
  if (symbol !== undefined) return si(symbol, prefix)
  if (rateSymbols.has(unit)) return suffixed(` ${rateSymbols.get(unit)!}`, shortCount)

  for (const [pattern, make] of rules) {
    const [whole, first = '', second = '', third = ''] = pattern.exec(unit) ?? []
    if (whole !== undefined) return make(first, second, third)
  }
  return suffixed(` ${fixedSymbols.get(unit) ?? unit.trim()}`)
}

const decimalsMax = 20

export function withUnit(value: number, unit = '', decimals?: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'

  if (!formats.has(unit)) formats.set(unit, deriveFormat(unit))
  const validDecimals = decimals === undefined ? undefined : Math.max(0, Math.min(decimalsMax, Math.round(decimals)))
  return formats.get(unit)!(value, validDecimals)
}
