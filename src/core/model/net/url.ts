// Parses URLs like Go, which accepts more than the web's URL class (relative references, unusual schemes).
// Every URL that is shown in a response, a metric or a log passes `redactUrl` or `withoutCredentials`.
import { quote } from '../labels.ts'

export type GoUrl = Readonly<{
  problem: string | null
  scheme: string
  /** Host and port, without the user. */
  host: string
  path: string
}>

const emptyParts = { scheme: '', host: '', path: '' }

/** Returns problems in Go's words, but without the password. @see Go net/url Parse */
export function parseGoUrl(text: string): GoUrl {
  const url = parse(text)
  if (url.problem === null) return url

  const redacted = redactUrl(text)
  // If the redacted URL is valid, the problem was in the password
  const reason = parse(redacted).problem ?? 'net/url: invalid userinfo'
  return { ...emptyParts, problem: `parse ${quote(redacted)}: ${reason}` }
}

const validUserinfo = /^[A-Za-z0-9\-._:~!$&'()*+,;=%@]*$/

function parse(text: string): GoUrl {
  const fail = (problem: string): GoUrl => ({ ...emptyParts, problem })
  // oxlint-disable-next-line no-control-regex
  if (/[\x00-\x1f\x7f]/.test(text)) return fail('net/url: invalid control character in URL')

  const fragmentStart = text.indexOf('#')
  let rest = fragmentStart < 0 ? text : text.slice(0, fragmentStart)
  if (rest.startsWith(':')) return fail('missing protocol scheme')
  const [schemeWithColon = '', schemeName = ''] = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(rest) ?? []
  const scheme = schemeName.toLowerCase()
  rest = rest.slice(schemeWithColon.length)
  const queryStart = rest.indexOf('?')
  if (queryStart >= 0) rest = rest.slice(0, queryStart)

  if (!rest.startsWith('/')) {
    // An opaque URL, such as `mailto:a@b`, has neither host nor path
    if (scheme !== '') return { problem: null, scheme, host: '', path: '' }
    const [firstSegment] = rest.split('/')
    if (firstSegment!.includes(':')) return fail('first path segment in URL cannot contain colon')
  }

  let host = ''
  let path = rest
  if (rest.startsWith('//')) {
    const pathStart = rest.indexOf('/', 2)
    const authority = pathStart < 0 ? rest.slice(2) : rest.slice(2, pathStart)
    path = pathStart < 0 ? '' : rest.slice(pathStart)
    const atSign = authority.lastIndexOf('@')
    if (atSign >= 0 && !validUserinfo.test(authority.slice(0, atSign))) return fail('net/url: invalid userinfo')

    host = authority.slice(atSign + 1)
    const problem = hostProblem(host)
    if (problem !== null) return fail(problem)
  }

  const escape = badEscape(path)
  if (escape !== null) return fail(`invalid URL escape ${quote(escape)}`)
  return { problem: null, scheme, host, path }
}

/** Checks a host with its optional port. */
function hostProblem(host: string): string | null {
  const isIpv6 = host.startsWith('[')
  if (isIpv6 && !host.includes(']')) return "missing ']' in host"

  const portStart = isIpv6 ? host.lastIndexOf(']') + 1 : host.lastIndexOf(':')
  const port = portStart < 0 ? '' : host.slice(portStart)
  if (port !== '' && !/^:\d*$/.test(port)) return `invalid port ${quote(port)} after host`

  const invalidCharacter = /[ "<>\\^`{|}]/.exec(host)
  if (invalidCharacter !== null) return `invalid character ${quote(invalidCharacter[0])} in host name`

  const escape = badEscape(host)
  return escape === null ? null : `invalid URL escape ${quote(escape)}`
}

function badEscape(text: string): string | null {
  for (let i = text.indexOf('%'); i >= 0; i = text.indexOf('%', i + 1)) {
    if (!/^%[0-9a-fA-F]{2}/.test(text.slice(i, i + 3))) return text.slice(i, i + 3)
  }
  return null
}

/** Divides a URL around its `user:password@`. Null if it has none. The scheme may be missing. */
function splitAtUserinfo(text: string): Readonly<{ before: string; userinfo: string; after: string }> | null {
  // The prefix may have two schemes: a whole URL in a setting for a host becomes `https://http//user:password@host`
  const before = /^\s*(?:[a-z][a-z0-9+.-]*:)?\/\/(?:[\w.-]+\/\/)?/i.exec(text)?.[0] ?? ''
  const rest = text.slice(before.length)
  const authority = rest.split(/[/?#]/, 1)[0]!

  // An unescaped / ? or # in a password ends the authority early, and makes it invalid
  const isValid = parse(`//${authority}`).problem === null && !authority.endsWith(':')
  const atSign = (isValid ? authority : rest).lastIndexOf('@')
  return atSign < 0 ? null : { before, userinfo: rest.slice(0, atSign), after: rest.slice(atSign + 1) }
}

/** Replaces the password in a URL, and Azure's shared access signature, by `xxxxx`. @see Go net/url URL.Redacted */
export function redactUrl(text: string): string {
  const url = splitAtUserinfo(text)
  let withoutPassword = text
  if (url?.userinfo.includes(':')) {
    const [user] = url.userinfo.split(':')
    withoutPassword = `${url.before}${user}:xxxxx@${url.after}`
  }
  return withoutPassword.replace(/(?<=[?&]sig=)[^&#]+/g, 'xxxxx')
}

/** Removes `user:password@` from a URL. Unlike `redactUrl`, it also removes the user, which may be a token. */
export function withoutCredentials(text: string, replacement = ''): string {
  const url = splitAtUserinfo(text)
  return url === null ? text : url.before + replacement + url.after
}

/** Removes the query, which may have a token, and the fragment. */
export const withoutQuery = (text: string): string => text.replace(/[?#].*/s, '')

/** Whether an absolute URL leads to the machine that requests it. */
export function isLoopbackUrl(text: string): boolean {
  // A scheme, an optional user, a host that is local or empty, an optional port, and the end of the authority
  return /^\w+:\/\/(?:[^/?#]*@)?(?:localhost\.?|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\]|)(?::\d+)?(?:[/?#]|$)/i.test(text)
}

/** The host of a URL without its port, and `localhost` for all loopback addresses. */
export function machineOf(url: string): string {
  return isLoopbackUrl(url) ? 'localhost' : (URL.parse(url)?.hostname ?? url)
}

/** Whether a scrape URL has a `target` parameter, as for the blackbox exporter, which reports on that target. */
export const isProbeUrl = (url: string): boolean => /[?&]target=/.test(url)

/** Whether a probe's `target` is on the prober's own machine. The target may be a URL, `host:port` or a bare host. */
export function probesLoopback(url: string): boolean {
  const target = URL.parse(url)?.searchParams.get('target') ?? ''
  return target === '::1' || isLoopbackUrl(target.includes('://') ? target : `tcp://${target}`)
}
