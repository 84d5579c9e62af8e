// Formats numbers with units, by Grafana's names for units. Names that follow a pattern are covered by rules instead of a list.
import { nowMs } from '../server/clock.ts'
import { durationText, timeText } from '../text.ts'

export type Shown = Readonly<{ text: string; suffix: string }>
type Format = (value: number, decimals: number | undefined) => Shown

const binary = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei']
const decimal = ['', 'k', 'M', 'G', 'T', 'P', 'E']
const counted = ['', 'K', 'M', 'B', 'T', 'Q']
const spoken = ['', ' K', ' Mil', ' Bil', ' Tri', ' Quadr']
const small = ['', 'm', 'µ', 'n', 'p']

/** Formats a number with three significant digits and without zeros at the end, unless the number of decimals is given. */
export function digits(value: number, decimals: number | undefined): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf'
  if (decimals !== undefined) return value.toFixed(Math.max(0, Math.min(20, Math.round(decimals))))
  if (value === 0) return '0'
  const size = Math.floor(Math.log10(Math.abs(value))) + 1
  const found = Number(value.toFixed(Math.max(0, Math.min(20, 3 - size))))
  return Math.abs(found) >= 1e21 ? found.toExponential(2) : String(found).includes('e') ? found.toExponential(1) : String(found)
}

/** @param start number of prefixes that the unit already has: `KBs` counts thousands. */
function scaled(base: number, prefixes: readonly string[], suffix: string, start = 0): Format {
  return (value, decimals) => {
    let [rest, step] = [value, start]
    while (Math.abs(rest) >= base && step < prefixes.length - 1) [rest, step] = [rest / base, step + 1]
    return { text: digits(rest, decimals), suffix: prefixes[step]! + suffix }
  }
}

/** Formats counts with `K`, `M` or `B`, followed by what is counted. */
const counts = (what: string): Format => scaled(1000, counted, ` ${what}`)

function physical(unit: string, start = 0): Format {
  const large = scaled(1000, decimal.map((prefix) => ` ${prefix}`), unit, start) // prettier-ignore
  return (value, decimals) => {
    if (value === 0 || Math.abs(value) >= 1 || start > 0) return large(value, decimals)
    let [rest, step] = [value, 0]
    while (Math.abs(rest) < 1 && step < small.length - 1) [rest, step] = [rest * 1000, step + 1]
    return { text: digits(rest, decimals), suffix: ` ${small[step]!}${unit}` }
  }
}

const plain =
  (suffix: string): Format =>
  (value, decimals) => ({ text: digits(value, decimals), suffix })

const spans: readonly (readonly [seconds: number, unit: string])[] = [
  [31_536_000, ' years'], [604_800, ' weeks'], [86_400, ' days'], [3_600, ' hours'], [60, ' min'], [1, ' s'], [1e-3, ' ms'], [1e-6, ' µs'], [1e-9, ' ns'],
] // prettier-ignore

/** Chooses the most readable unit: 90 s are 1.5 min. */
function time(seconds: number): Format {
  return (value, decimals) => {
    const all = value * seconds
    if (all === 0) return { text: digits(0, decimals), suffix: spans.find(([one]) => one === seconds)?.[1] ?? ' s' }
    const [step, unit] = spans.find(([one]) => Math.abs(all) >= one * 0.9999) ?? spans.at(-1)!
    return { text: digits(all / step, decimals), suffix: unit }
  }
}

const longUnits: readonly (readonly [seconds: number, name: string])[] = [
  [31_536_000, 'year'], [2_592_000, 'month'], [604_800, 'week'], [86_400, 'day'], [3_600, 'hour'], [60, 'minute'], [1, 'second'],
] // prettier-ignore

/** `1 day, 2 hours`: two units, or more if there are more decimals. */
function longDuration(seconds: number): Format {
  return (value, decimals = 1) => {
    let rest = Math.abs(value * seconds)
    if (rest < 1) return time(seconds)(value, undefined)
    const parts: string[] = []
    for (const [length, name] of longUnits) {
      const count = Math.floor(rest / length)
      if (count === 0 && parts.length === 0) continue
      if (count > 0) parts.push(`${count} ${name}${count === 1 ? '' : 's'}`)
      rest -= count * length
      if (parts.length > Math.max(0, decimals)) break
    }
    return { text: `${value < 0 ? '-' : ''}${parts.join(', ')}`, suffix: '' }
  }
}

const two = (value: number): string => String(Math.floor(value)).padStart(2, '0')
const clock =
  (seconds: number, days: boolean): Format =>
  (value) => {
    const all = Math.abs(Math.round(value * seconds))
    const day = days ? Math.floor(all / 86_400) : 0
    const rest = all - day * 86_400
    return {
      text: `${value < 0 ? '-' : ''}${day > 0 ? `${day} d ` : ''}${two(rest / 3600)}:${two((rest / 60) % 60)}:${two(rest % 60)}`,
      suffix: '',
    }
  }

const words =
  (yes: string, no: string): Format =>
  (value) => ({ text: value === 0 ? no : yes, suffix: '' })
const date: Format = (value) => ({ text: Number.isNaN(new Date(value).getTime()) ? digits(value, 0) : timeText(value), suffix: '' })
const grouped: Format = (value, decimals) => {
  const [whole, rest] = digits(value, decimals ?? (Number.isInteger(value) ? 0 : undefined)).split('.') as [string, string?]
  return { text: whole.replace(/\B(?=(\d{3})+$)/g, ',') + (rest === undefined ? '' : `.${rest}`), suffix: '' }
}

const formats: Readonly<Record<string, Format>> = {
  '': plain(''),
  none: plain(''),
  string: plain(''),
  short: scaled(1000, spoken, ''),
  sishort: scaled(1000, decimal, ''),
  percent: plain('%'),
  percentunit: (value, decimals) => ({ text: digits(value * 100, decimals), suffix: '%' }),
  humidity: plain('%H'),
  dB: plain(' dB'),
  locale: grouped,
  hex: (value) => ({ text: Math.round(value).toString(16).toUpperCase(), suffix: '' }),
  hex0x: (value) => ({ text: `0x${Math.round(value).toString(16).toUpperCase()}`, suffix: '' }),
  sci: (value, decimals) => ({ text: value.toExponential(decimals), suffix: '' }),
  bool: words('True', 'False'),
  bool_yes_no: words('Yes', 'No'),
  bool_on_off: words('On', 'Off'),
  ns: time(1e-9),
  µs: time(1e-6),
  ms: time(1e-3),
  s: time(1),
  m: time(60),
  h: time(3600),
  d: time(86_400),
  timeticks: time(0.01),
  dtdurations: longDuration(1),
  dtdurationms: longDuration(1e-3),
  dthms: clock(1, false),
  dtdhms: clock(1, true),
  clocks: clock(1, false),
  clockms: clock(1e-3, false),
  dateTimeFromNow: (value) => ({
    text: value > nowMs() ? `in ${durationText(value - nowMs())}` : `${durationText(nowMs() - value)} ago`,
    suffix: '',
  }),
  celsius: plain(' °C'),
  farenheit: plain(' °F'),
  fahrenheit: plain(' °F'),
  kelvin: plain(' K'),
  rotrpm: plain(' rpm'),
  rothz: physical('Hz'),
  degree: plain('°'),
  ppm: plain(' ppm'),
}

const units: Readonly<Record<string, string>> = {
  watt: 'W', kwatt: 'W', volt: 'V', kvolt: 'V', amp: 'A', joule: 'J', watth: 'Wh', kwatth: 'Wh', hertz: 'Hz', voltamp: 'VA', ohm: 'Ω', lengthm: 'm', massg: 'g',
  masskg: 'g', litre: 'L', pressurepa: 'Pa', pressurebar: 'bar', flops: 'FLOPS',
} // prettier-ignore
const rates: Readonly<Record<string, string>> = {
  cps: 'c/s', ops: 'ops/s', reqps: 'req/s', rps: 'rd/s', wps: 'wr/s', iops: 'io/s', eps: 'evt/s', mps: 'msg/s', recps: 'rec/s', rowsps: 'rows/s', cpm: 'c/min', opm: 'ops/min',
  rpm: 'rd/min', wpm: 'wr/min', mpm: 'msg/min', epm: 'evt/min', reqpm: 'req/min',
} // prettier-ignore
const currencies: Readonly<Record<string, string>> = {
  USD: '$',
  EUR: '€',
  GBP: '£',
  JPY: '¥',
  CNY: '¥',
  INR: '₹',
  CHF: 'CHF ',
  KRW: '₩',
  BTC: '฿',
}
const known = new Map<string, Format>()

function formatOf(unit: string): Format {
  const found = formats[unit]
  if (found !== undefined) return found
  // For kbytes, decmbytes, gbits …, values already have the prefix of the unit
  const data = /^(dec)?([kmgtpe])?(bytes|bits)$/.exec(unit)
  if (data !== null) {
    const start = ' kmgtpe'.indexOf(data[2] ?? ' ')
    const what = data[3] === 'bytes' ? 'B' : 'b'
    return data[1] === undefined ? scaled(1024, binary.map((one) => ` ${one}`), what, start) : scaled(1000, decimal.map((one) => ` ${one}`), what, start) // prettier-ignore
  }
  const speed = /^(?:bin([Bb])ps|([KMGTP])?i?([Bb])(?:it)?p?s)$/.exec(unit)
  if (speed !== null) {
    const isBinary = unit.startsWith('bin') || /^[KMGTP]i/.test(unit)
    const what = `${speed[1] ?? (unit.includes('bit') ? 'b' : speed[3]!)}/s`
    return scaled(isBinary ? 1024 : 1000, (isBinary ? binary : decimal).map((one) => ` ${one}`), what, ' KMGTP'.indexOf(speed[2] ?? ' ')) // prettier-ignore
  }
  if (unit in units) return physical(units[unit]!, unit.startsWith('k') && unit !== 'kelvin' ? 1 : unit === 'masskg' ? 1 : 0)
  if (unit === 'pps') return scaled(1000, decimal.map((one) => ` ${one}`), 'p/s') // prettier-ignore
  if (unit in rates) return counts(rates[unit]!)
  if (unit.startsWith('dateTime') || unit.startsWith('time:')) return date
  const currency = /^currency:?(.+)$/.exec(unit)?.[1]
  if (currency !== undefined) return (value, decimals) => {
    const { text, suffix } = scaled(1000, counted, '')(value, decimals)
    return { text: `${currencies[currency] ?? `${currency} `}${text}`, suffix }
  } // prettier-ignore
  const own = /^(si|suffix|prefix|count):(.*)$/.exec(unit)
  if (own?.[1] === 'si') return physical(own[2]!)
  if (own?.[1] === 'count') return counts(own[2]!)
  if (own?.[1] === 'prefix') return (value, decimals) => ({ text: own[2]! + digits(value, decimals), suffix: '' })
  return plain(` ${own?.[2] ?? unit.trim()}`)
}

export function unitText(value: number, unit = '', decimals?: number): Shown {
  let format = known.get(unit)
  if (format === undefined) known.set(unit, (format = formatOf(unit)))
  if (!Number.isFinite(value)) return { text: digits(value, undefined), suffix: '' }
  return format(value, decimals)
}

export const withUnit = (value: number, unit?: string, decimals?: number): string => {
  const { text, suffix } = unitText(value, unit, decimals)
  return text + suffix
}
