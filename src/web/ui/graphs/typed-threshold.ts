// Reads a threshold with a unit, as people type it: `80%`, `5GB`, `1.5k` or `500 ms`.
import { readDuration } from '../text.ts'

export type Threshold = Readonly<{ value: number; problem: null } | { value: null; problem: string }>

const accepted = (value: number): Threshold => ({ value: Number(value.toPrecision(15)), problem: null })
const refused = (problem: string): Threshold => ({ value: null, problem })

const prefixes = 'KMGTP'
/** A prefix, `i` for powers of 1024, and `B` for bytes. Each may be missing. */
const sizeSuffix = /^([KMGTP]?)(i?)(B|bytes?)?(?:\/s)?$/i
/** The units whose values are bytes, or may be. */
const byteUnits = ['', 'none', 'short', 'bytes', 'decbytes', 'Bps', 'binBps']
const msPerValue: Readonly<Record<string, number>> = { '': 1_000, none: 1_000, short: 1_000, s: 1_000, ms: 1 }

/**
 * Null if the text is not a number with a unit, as for a plain number or an expression.
 * @param unit that of the values with which the threshold is compared, by Grafana's name; '' if it is unknown.
 */
export function readThreshold(text: string, unit: string): Threshold | null {
  const ms = readDuration(text)
  if (ms !== null && Object.hasOwn(msPerValue, unit)) return accepted(ms / msPerValue[unit]!)

  const [, digits, suffix = ''] = /^\s*([-+]?(?:\d+(?:\.\d+)?|\.\d+))\s*(%|[a-z]+(?:\/s)?)\s*$/i.exec(text) ?? []
  if (digits === undefined) return null
  const number = Number(digits)
  if (suffix === '%') return readPercentage(number, unit)
  // A number such as `0xff`, or a duration that `readDuration` refuses for being 0
  if (number === 0) return /^x/i.test(suffix) ? null : accepted(0)

  // A lone `m` means minutes
  const [isSize, prefix = '', binary, bytes] = (suffix === 'm' ? null : sizeSuffix.exec(suffix)) ?? []
  if (isSize === undefined || (bytes !== undefined && !byteUnits.includes(unit)))
    return refused(`The unit “${suffix}” does not fit these values. Write a plain number.`)
  const power = prefix === '' ? 0 : prefixes.indexOf(prefix.toUpperCase()) + 1
  return accepted(number * (binary === '' ? 1000 : 1024) ** power)
}

function readPercentage(percent: number, unit: string): Threshold {
  const ratio = accepted(percent / 100)
  if (unit === 'percent') return accepted(percent)
  if (unit === 'percentunit') return ratio
  return refused(`Write ${ratio.value} if the values go from 0 to 1, or ${percent} if they go from 0 to 100.`)
}
