// The flag --proxy of `promhive init`, `notify add` and `add`.
//
// The proxy's URL is stored with the channel or the check, also if it comes from the variables: a service and the other
// nodes of a hive do not have the shell's environment. It may have a password, so no message quotes it.
import { PromhiveError } from '../../core/base/errors.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { proxyRule } from '../../core/ports/node/http/proxy-rules.ts'

export type ProxyFlags = Readonly<{ proxy?: string | undefined; 'proxy.passwordFile'?: string | undefined }>
/** The URL of the proxy for a URL; null for a direct connection. */
export type ProxyChoice = (url: string) => string | null
type Environment = Readonly<Record<string, string | undefined>>

/** In place of a URL: the proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY choose. */
export const fromEnvironment = 'env'

export class InvalidProxy extends PromhiveError {
  constructor(message: string) {
    super('BAD_REQUEST', message)
  }
}

/** Null without the flag. */
export function proxyOf(
  { proxy, 'proxy.passwordFile': passwordFile }: ProxyFlags,
  readSecret: (path: string) => string,
  environment: Environment,
): ProxyChoice | null {
  if (proxy === undefined && passwordFile !== undefined)
    throw new InvalidProxy('--proxy.password-file requires --proxy')
  if (proxy === undefined) return null
  return chooseProxy(proxy, passwordFile === undefined ? '' : readSecret(passwordFile), environment)
}

/** @param password '' keeps that of the URL. */
export function chooseProxy(text: string, password: string, environment: Environment): ProxyChoice {
  const isFromEnvironment = text === fromEnvironment
  const rule = proxyRule(isFromEnvironment ? { proxyFromEnvironment: true } : { proxyUrl: text.trim() }, environment)
  if (rule === null && isFromEnvironment)
    throw new InvalidProxy(
      "neither HTTPS_PROXY nor HTTP_PROXY names a proxy. sudo removes them, so give the proxy's URL",
    )
  if (rule === null) throw invalidUrl()

  return (url) => {
    const target = URL.parse(url)
    // A proxy would reach its own machine there
    const proxy = target === null || isLoopbackUrl(url) ? null : rule(target)
    if (proxy === null) return null
    if (!/^(https?|socks5h?):$/.test(proxy.protocol)) throw invalidUrl()
    if (password === '') return proxy.href
    if (proxy.username === '')
      throw new InvalidProxy("the proxy's password needs a user, as in http://ann@proxy.example.org:3128")
    return Object.assign(new URL(proxy), { password: encodeURIComponent(password) }).href
  }
}

const invalidUrl = (): Error =>
  new InvalidProxy('the proxy must be a URL such as http://proxy.example.org:3128 or socks5://proxy.example.org:1080')

export function hasEnvironmentProxy(url: string, environment: Environment): boolean {
  const target = URL.parse(url)
  const rule = proxyRule({ proxyFromEnvironment: true }, environment)
  return target !== null && rule !== null && rule(target) !== null
}

/** How a firewall that enforces a proxy shows in an error. It may also refuse, but so does any stopped server. */
const blockedConnection = /timeout|timed out|deadline exceeded|unreachable|no route|lookup |not permitted/i
const failedConnection = /refused|reset by peer|EOF/

/** What to say after a request without --proxy has failed; null if a proxy is unlikely to help. */
export function proxyAdvice(url: string, error: string, environment: Environment): string | null {
  if (isLoopbackUrl(url) || /proxyconnect|proxy failed/.test(error)) return null
  const isBlocked = blockedConnection.test(error)
  if (hasEnvironmentProxy(url, environment) && (isBlocked || failedConnection.test(error)))
    return `The proxy of HTTPS_PROXY or HTTP_PROXY is not used by default. To use it, give --proxy=${fromEnvironment}.`
  return isBlocked ? 'If this machine needs a proxy for that, give --proxy=URL.' : null
}
