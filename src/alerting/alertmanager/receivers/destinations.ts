// The servers to which receivers may connect if users have saved them, outside of the configuration file. These users
// are not administrators, and could otherwise reach every internal service.
import { PromhiveError } from '../../../core/base/errors.ts'
import { quote } from '../../../core/model/labels.ts'
import { parseHttpUrl } from '../../../core/ports/http-url.ts'

const flag = '--alertmanager.allowed-destination'
const defaultPorts: Readonly<Record<string, string>> = {
  'http:': '80',
  'https:': '443',
  'smtp:': '25',
  'socks5:': '1080',
}

/**
 * A pattern is only a scheme, a host that may begin with `*.`, and an optional port. Paths cannot be restricted
 * reliably, because servers differ in how they decode them.
 */
const originPattern = /^\w+:\/\/(\*\.)?[^*/\\?#@,\s]+\/?$/
const hostAndPortCharacters = /^[\w.:[\]-]+$/

export class Destinations {
  /** Origins such as `https://hooks.slack.com`, `https://*.example.org` and `smtp://mail:587`. */
  readonly patterns: readonly string[]
  readonly #allowed: readonly URL[]

  /** Throws CONFIG_INVALID. */
  constructor(patterns: readonly string[]) {
    this.patterns = patterns
    this.#allowed = patterns.map((pattern) => {
      const url = originPattern.test(pattern) ? parseHttpUrl(pattern) : null
      if (url !== null && url.protocol in defaultPorts) return url
      const expected =
        'a scheme and a host without a path, such as https://hooks.slack.com, https://*.example.org or smtp://mail:587'
      throw new PromhiveError('CONFIG_INVALID', `cannot use ${flag}=${quote(pattern)}: expected ${expected}`)
    })
  }

  /** Why a URL is not allowed; null if it is. The message has only its origin, because the rest is often secret. */
  refusalOf(text: string): string | null {
    const url = parseHttpUrl(text)
    if (url === null) return 'the destination is not a valid URL'
    if (this.#allowed.some((pattern) => matches(pattern, url))) return null
    return `the destination ${url.protocol}//${url.host} is not allowed: an administrator can add it with ${flag}`
  }

  /** Whether `host:port` is allowed with any scheme. */
  allowsServer(address: string): boolean {
    return Object.keys(defaultPorts).some((scheme) => this.refusalOf(`${scheme}//${address}`) === null)
  }

  /** Like `refusalOf`, for `host:port` of a mail server. */
  mailRefusalOf(address: string): string | null {
    if (!hostAndPortCharacters.test(address)) return 'the destination is not a valid host and port'
    return this.refusalOf(`smtp://${address}`)
  }
}

function matches(pattern: URL, url: URL): boolean {
  const portOf = ({ port, protocol }: URL) => port || defaultPorts[protocol]
  const patternHost = pattern.hostname.toLowerCase()
  const host = url.hostname.toLowerCase()
  const matchesHost = patternHost.startsWith('*.') ? host.endsWith(patternHost.slice(1)) : host === patternHost
  return matchesHost && pattern.protocol === url.protocol && portOf(pattern) === portOf(url)
}
