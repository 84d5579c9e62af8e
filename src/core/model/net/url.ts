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

const none = { scheme: '', host: '', path: '' }

/** Returns problems in Go's words, but without the password. @see Go net/url Parse */
export function parseGoUrl(text: string): GoUrl {
  const url = parse(text)
  if (url.problem === null) return url
  const redacted = redactUrl(text)
  return { ...none, problem: `parse ${quote(redacted)}: ${parse(redacted).problem ?? 'net/url: invalid userinfo'}` }
}

function parse(text: string): GoUrl {
  const fail = (problem: string): GoUrl => ({ ...none, problem })
  // oxlint-disable-next-line no-control-regex
  if (/[\x00-\x1f\x7f]/.test(text)) return fail('net/url: invalid control character in URL')

  const hash = text.indexOf('#')
  let rest = hash < 0 ? text : text.slice(0, hash)
  if (rest.startsWith(':')) return fail('missing protocol scheme')
  const scheme = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(rest)
  if (scheme !== null) rest = rest.slice(scheme[0].length)
  const question = rest.indexOf('?')
  if (question >= 0) rest = rest.slice(0, question)

  if (scheme !== null && !rest.startsWith('/')) {
    return { problem: null, scheme: scheme[1]!.toLowerCase(), host: '', path: '' } // an opaque URL, such as mailto:
  }
  if (scheme === null && !rest.startsWith('/') && rest.split('/')[0]!.includes(':')) {
    return fail('first path segment in URL cannot contain colon')
  }

  let host = ''
  let path = rest
  if (rest.startsWith('//')) {
    const slash = rest.indexOf('/', 2)
    const authority = slash < 0 ? rest.slice(2) : rest.slice(2, slash)
    path = slash < 0 ? '' : rest.slice(slash)
    const at = authority.lastIndexOf('@')
    if (at >= 0 && !/^[A-Za-z0-9\-._:~!$&'()*+,;=%@]*$/.test(authority.slice(0, at)))
      return fail('net/url: invalid userinfo')

    host = authority.slice(at + 1)
    const problem = hostProblem(host)
    if (problem !== null) return fail(problem)
  }

  const escape = badEscape(path)
  if (escape !== null) return fail(`invalid URL escape ${quote(escape)}`)
  return { problem: null, scheme: scheme === null ? '' : scheme[1]!.toLowerCase(), host, path }
}

/** Checks a host with its optional port. */
function hostProblem(host: string): string | null {
  const isIpv6 = host.startsWith('[')
  if (isIpv6 && !host.includes(']')) return "missing ']' in host"

  const portStart = isIpv6 ? host.lastIndexOf(']') + 1 : host.lastIndexOf(':')
  const port = portStart < 0 ? '' : host.slice(portStart)
  if (port !== '' && !/^:\d*$/.test(port)) return `invalid port ${quote(port)} after host`

  const odd = /[ "<>\\^`{|}]/.exec(host)
  if (odd !== null) return `invalid character ${quote(odd[0])} in host name`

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
  const at = (isValid ? authority : rest).lastIndexOf('@')
  return at < 0 ? null : { before, userinfo: rest.slice(0, at), after: rest.slice(at + 1) }
}

/** Replaces the password in a URL, and Azure's shared access signature, by `xxxxx`. @see Go net/url URL.Redacted */
export function redactUrl(text: string): string {
  const url = splitAtUserinfo(text)
  const shown = url?.userinfo.includes(':') ? `${url.before}${url.userinfo.split(':', 1)[0]}:xxxxx@${url.after}` : text
  return shown.replace(/(?<=[?&]sig=)[^&#]+/g, 'xxxxx')
}

/** Removes `user:password@` from a URL. Unlike `redactUrl`, it also removes the user, which may be a token. */
export function withoutCredentials(text: string, replacement = ''): string {
  const url = splitAtUserinfo(text)
  return url === null ? text : url.before + replacement + url.after
}

/** Whether an absolute URL leads to the machine that requests it. */
export function isLoopbackUrl(text: string): boolean {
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
