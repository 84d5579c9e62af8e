// Parses the values of the flags of `promhive init`, and the answers to its questions. Each function throws an
// InvalidArgumentError that says what is expected.
import { InvalidArgumentError } from 'commander'
import { isDiskPercent } from '../../config/built-in-rules/section.ts'
import { dayMs } from '../../core/base/time/units.ts'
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
  if (!isDiskPercent(percent)) throw new InvalidArgumentError('It must be a percentage such as 90.')
  return percent
}

/** At most 2m, because the built-in rules have windows of five minutes, which need several samples. */
export const readInterval = (text: string): number =>
  readDuration(text, { minMs: 1_000, maxMs: 120_000, description: 'from 1s to 2m' })

/** A host name or IPv4 address (which may be empty), or an IPv6 address in brackets, followed by a port. */
const hostAndPort = /^(?:[\w.-]*|\[[\da-f:.]+\]):(\d+)$/i

export function readAddress(text: string): string {
  const [, port] = hostAndPort.exec(text) ?? []
  if (port === undefined || !isPort(port))
    throw new InvalidArgumentError('It must be an address such as 127.0.0.1:9090 or :9090.')
  return text
}

export const readDownAfter = (text: string): number =>
  readDuration(text, { minMs: 1_000, maxMs: dayMs, description: 'from 1s to 1d' })

/** The lower bound catches `6m`, which means six minutes and not six months. */
export const readRetention = (text: string): number =>
  readDuration(text, { minMs: dayMs, maxMs: Infinity, description: 'of at least a day, such as 90d or 1y' })

/** `description` states the bounds for the error message. */
type DurationBounds = Readonly<{ minMs: number; maxMs: number; description: string }>

/** Returns milliseconds. */
export function readDuration(text: string, { minMs, maxMs, description }: DurationBounds): number {
  const { ms, problem } = parseDuration(text)
  if (problem !== null || ms < minMs || ms > maxMs)
    throw new InvalidArgumentError(`It must be a duration ${description}.`)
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
