// Parses the values of the flags of `promhive init`, and the answers to its questions. Each function throws an
// InvalidArgumentError that says what is expected.
import { InvalidArgumentError } from 'commander'
import { parseDuration } from '../../core/model/duration.ts'

const isPort = (text: string): boolean => /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535
const portsMax = 100

export function readPorts(text: string): number[] {
  const ports = text.split(/[\s,]+/).filter((port) => port !== '')
  if (!ports.every(isPort) || ports.length > portsMax)
    throw new InvalidArgumentError(`It must be up to ${portsMax} numbers from 1 to 65535.`)
  return ports.map(Number)
}

export function readPercent(text: string): number {
  const percent = /^\d+(\.\d+)? ?%?$/.test(text) ? parseFloat(text) : NaN
  // Values between 0 and 1 are refused, because 0.9 most likely means 90 % and not 0.9 %
  if (!(percent === 0 || (percent >= 1 && percent < 100)))
    throw new InvalidArgumentError('It must be a percentage such as 90.')
  return percent
}

/** At most 2m, because the generated rules have windows of five minutes, which need several samples. */
export const readInterval = (text: string): number => readDuration(text, 1_000, 120_000, 'from 1s to 2m')

export function readAddress(text: string): string {
  const port = /^(?:[\w.-]*|\[[\da-f:.]+\]):(\d+)$/i.exec(text)?.[1]
  if (port === undefined || !isPort(port))
    throw new InvalidArgumentError('It must be an address such as 127.0.0.1:9090 or :9090.')
  return text
}

export const readDownAfter = (text: string): number => readDuration(text, 1_000, 86_400_000, 'from 1s to 1d')

/** The lower bound catches `6m`, which means six minutes and not six months. */
export const readRetention = (text: string): number =>
  readDuration(text, 86_400_000, Infinity, 'of at least a day, such as 90d or 1y')

/** Returns milliseconds. `range` describes the bounds for the error message. */
function readDuration(text: string, minMs: number, maxMs: number, range: string): number {
  const { ms, problem } = parseDuration(text)
  if (problem !== null || ms < minMs || ms > maxMs) throw new InvalidArgumentError(`It must be a duration ${range}.`)
  return ms
}

/**
 * Returns the URL without a trailing slash. It has no character that systemd or YAML would interpret between quotes.
 */
export function readExternalUrl(text: string): string {
  const href = URL.parse(text)?.href ?? ''
  if (!/^https?:\/\/[\w.:[\]-]+\/[\w./~-]*$/.test(href))
    throw new InvalidArgumentError('It must be a URL such as https://monitoring.example.org.')
  return href.replace(/\/+$/, '')
}
