// Tells the requests of browsers from those of programs, which get a different response if they lack a login. Browsers
// send Sec-Fetch-* only over HTTPS and to localhost, so other headers count as well. None of them grants anything.
import type { IncomingMessage } from 'node:http'
import { ownPageHeader } from '../../../../../protocols/http/own-page.ts'

/** The paths of the APIs, below the route prefix. */
const apiPath = /^\/(mimir\/)?(alertmanager\/)?api\//

/** Whether a browser will show the response as a page. */
const isNavigation = ({ headers }: IncomingMessage): boolean =>
  headers['sec-fetch-mode'] === 'navigate' || headers['upgrade-insecure-requests'] !== undefined

/** @param path below the route prefix. */
export function opensPage(request: IncomingMessage, path: string): boolean {
  const { accept = '', 'user-agent': userAgent = '' } = request.headers
  // Up to version 18, Java asks for HTML by default, and sends a password only after a challenge
  const wantsHtml = request.method === 'GET' && accept.includes('text/html') && !userAgent.startsWith('Java/')
  return wantsHtml && (isNavigation(request) || !apiPath.test(path))
}

/** Whether a page that is already open has sent the request. */
export function isBackgroundRequest(request: IncomingMessage): boolean {
  // Sec-Fetch-Mode is no sign of a browser, because Node's fetch sends it too
  const isFromBrowser = ['sec-fetch-site', 'referer', ownPageHeader].some((name) => name in request.headers)
  return isFromBrowser && !isNavigation(request)
}
