// Parses the argument of `promhive add` and `promhive remove`:
//
//   HOST                                          a machine, on which exporters are looked for
//   HOST:PORT, or a URL that ends in /metrics     one exporter
//   any other http:// or https:// URL             a web site, which is only checked for being up
//   tcp://, tls://, ping://, cron://              the other kinds of checks
import { isIPv6 } from 'node:net'
import { PromhiveError } from '../../core/base/errors.ts'
import { isLoopbackUrl, withoutQuery } from '../../core/model/net/url.ts'
import { kindOfAddress, parseCheck } from '../../ingest/checks/definition.ts'
import { portOf } from './exporters.ts'

export type HttpArgument = Readonly<{ kind: 'machine' | 'exporter' | 'site'; url: URL }>
export type Argument = HttpArgument | Readonly<{ kind: 'tcp' | 'tls' | 'ping' | 'cron'; address: string }>

/** Stands in for the hash of a cron job's token, which is made only when the job is saved. */
export const unsetTokenHash = '0'.repeat(64)

export const nameRule = 'up to 100 letters, digits, single spaces and the characters _ . -'
export const jobRule = 'up to 100 letters, digits and the characters _ . -'

/** Whether `--name` accepts this text. */
export const isName = (text: string): boolean => /^[\p{L}\p{N}_. -]{1,100}$/u.test(text) && hasSingleSpaces(text)

/** Whether `--job` accepts this text. */
export const isJobName = (text: string): boolean => isName(text) && !text.includes(' ')

/** A name need not be a valid host, as with ubuntu-24.04. That of an exporter ends in its port. */
export function isOnlyAName(text: string): boolean {
  const name = text.replace(/:\d+$/, '')
  return isName(name) && !URL.canParse(`http://${name}`)
}

/** Pages would not show other spaces, so that different names would look the same. */
const hasSingleSpaces = (text: string): boolean => !text.split(' ').includes('')

/** Whether `--machine` accepts this text. Unlike other names, it may be any host, because that is its default. */
export const isMachineName = (text: string): boolean =>
  /^[\p{L}\p{N}_.:[\] -]{1,253}$/u.test(text) && hasSingleSpaces(text)

/** Whether `--team` accepts this text. It allows more than other names, because people also write it by hand. */
export const isTeamName = (text: string): boolean => /^\P{C}{1,100}$/u.test(text) && text === text.trim()

/** Matches an HTTP or HTTPS URL whose host has only the characters of names, IP addresses and ports. */
const plainHttpUrl = /^https?:\/\/[\w.:[\]-]+\//

/** @param isPage makes a URL a web site even if it ends in /metrics. */
export function parseArgument(given: string, { isPage = false } = {}): Argument {
  const text = given.trim()
  const kind = kindOfAddress(text)
  if (kind === null || kind === 'http') return parseHttpArgument(text, isPage)

  // Only the address matters here, but a cron job is not valid without its options
  const { value: check, problem } = parseCheck(text, kind === 'cron' ? { every: '1d', tokenHash: unsetTokenHash } : {})
  if (problem !== null) throw new PromhiveError('BAD_REQUEST', `cannot use this ${kind}:// address: ${problem}`)
  return { kind, address: check.address }
}

function parseHttpArgument(text: string, isPage: boolean): HttpArgument {
  const hasScheme = text.includes('://')
  const host = isIPv6(text) ? `[${text}]` : text
  const url = URL.parse(hasScheme ? text : `http://${host}`)

  if (url !== null && (url.username !== '' || url.password !== ''))
    throw new PromhiveError(
      'BAD_REQUEST',
      'cannot use a target with a user or a password: pages and notifications would show them. For a web site, `promhive add` has --user',
    )
  // A path, query or fragment is allowed only together with a scheme
  const lacksNeededScheme = !hasScheme && /[/?#]/.test(text)
  if (url === null || !plainHttpUrl.test(url.href) || url.port === '0' || lacksNeededScheme)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot use ${JSON.stringify(text.replace(/\?.+/s, '?…'))}: ${mistakeIn(text)}`,
    )

  url.hash = ''
  const isMetrics = !isPage && /\/metrics\/?$/.test(url.pathname)
  if (isMetrics && url.search !== '')
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot use ${withoutQuery(text)}: an exporter with parameters needs a job in prometheus.yml`,
    )
  if (hasScheme && !isMetrics) return { kind: 'site', url }

  // `init` writes this machine as 127.0.0.1, so use the same spelling, or it would be added twice. With HTTPS the name
  // stays, because the certificate may be issued for it
  if (url.hostname === 'localhost' && url.protocol === 'http:') url.hostname = '127.0.0.1'
  if (hasScheme) return { kind: 'exporter', url }
  url.pathname = '/metrics'
  const hasPort = /:\d+$/.test(host)
  return { kind: hasPort ? 'exporter' : 'machine', url }
}

/** What is wrong with an address that `parseHttpArgument` cannot use, and how to correct it. */
function mistakeIn(text: string): string {
  const schemes = 'http://, https://, tcp://, tls://, ping:// or cron://'
  const [, scheme = '', authority = '', rest = ''] = /^(\w+:\/+)?([^/?#]*)(.*)$/s.exec(text)!
  const port = /^(?:\[.*\]|[^:]*):([^:]*)$/.exec(authority)?.[1]

  if (/\s/.test(authority)) return 'an address has no spaces. Remove them, or give the host instead of its name'
  if (scheme !== '' && !/^https?:\/\/$/i.test(scheme)) return `give a URL that begins with ${schemes}`
  if (port !== undefined && port !== '' && !(Number(port) >= 1 && Number(port) <= 65_535))
    return 'the port must be a number from 1 to 65535'
  if (scheme === '' && rest !== '') return 'for a web site, give a URL that begins with http:// or https://'
  if (scheme !== '') return 'its host is neither a valid name nor an IP address'
  return `give HOST, HOST:PORT, or a URL that begins with ${schemes}`
}

/** The target as it is written to a file. */
export function addressOf(argument: Argument): string {
  if ('address' in argument) return argument.address
  const { kind, url } = argument
  if (kind === 'site') return url.href === `${url.origin}/` ? url.origin : url.href
  return kind === 'machine' ? url.hostname : `${url.hostname}:${portOf(url)}`
}

/** The name of a cron job is no host. */
export function isOnLoopback(argument: Argument): boolean {
  return argument.kind !== 'cron' && isLoopbackUrl('url' in argument ? argument.url.href : argument.address)
}
