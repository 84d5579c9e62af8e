// A redirect with status 301, 302 or 303 turns a POST, PUT or DELETE into a GET without a body. Go's client returns the
// response to that GET, so the login page of a proxy passes for a delivered notification or a stored block. Here such
// a request fails. That includes 303, which should mean "processed", because login proxies use it too.
// A heartbeat needs no content, so it fails only if it may have ended at a login page.
import { PromhiveError } from '../base/errors.ts'

/** Google Apps Script redirects to this host only after the script has run. Its login page is on another one. */
const resultHost = 'script.googleusercontent.com'
/** A part of a path that is too plain to be a token, such as `login` or `oauth2`. */
const plainWord = /^[a-z_-]{0,15}\d?$/
const loginPath = /\/(log[-_]?[io]n|sign[-_]?in|sso|o?auth\d?|authorize)\b/i

/** The message contains no secret of either URL. */
export class LossyRedirect extends Error {
  constructor(status: number, from: URL, to: URL, problem: string) {
    super(`redirected with status ${status} to ${printTarget(from, to)}, which ${problem}`)
  }
}

/** Whether a redirect to this URL shows that the server has processed the request. */
export function isResultPage({ hostname }: URL): boolean {
  return hostname === resultHost
}

/**
 * Whether redirects from one URL may have ended at a login page. A URL that has moved, as from http to https, keeps its
 * path. A short link does not, but the service behind it responds with plain text or JSON.
 */
export function mayBeLoginPage(from: URL, to: URL, contentType: string): boolean {
  const pathOf = ({ pathname }: URL): string => pathname.replace(/\/$/, '')
  if (pathOf(to) === pathOf(from)) return false
  return /html/i.test(contentType) || loginPath.test(to.pathname)
}

/** The redirect that has made a request fail; null if the error has another cause. */
export function lossyRedirectOf(thrown: unknown): LossyRedirect | null {
  return thrown instanceof PromhiveError && thrown.cause instanceof LossyRedirect ? thrown.cause : null
}

/** The path of a webhook is its password, and a login page gets the original URL in its query. */
function printTarget(from: URL, to: URL): string {
  const origin = `${to.protocol}//${to.host}`
  if (to.pathname === from.pathname) return `the same path at ${origin}`

  const originalParts = new Set([
    ...from.pathname.split('/'),
    ...from.searchParams.values(),
    from.username,
    from.password,
  ])
  const isPublic = (part: string): boolean => part === '' || (plainWord.test(part) && !originalParts.has(part))
  const parts = to.pathname.split('/').map((part) => (isPublic(part) ? part : '<redacted>'))
  return origin + parts.join('/')
}
