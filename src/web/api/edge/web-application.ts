// Serves the web application in every program: one page for all paths of the application, and its files.
import type { Caller } from './access/caller.ts'
import { plainError, type ApiResponse } from './envelope.ts'
import { escapeHtml } from '../../../core/base/escapes.ts'

/** Files by their path relative to a directory. */
export interface AssetsBackend {
  /** Null if there is no such file. `path` has no dot segments. */
  find(path: string): Promise<Readonly<{ bytes: Uint8Array; contentType: string }> | null>
}

/** The content security policy: forbids resources from other servers, and keeps scraped text from being executed. */
const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; frame-ancestors 'self'"

/** Files that browsers request with these paths. */
export const wellKnownFiles = ['/favicon.svg', '/favicon.ico', '/manifest.json']

/**
 * Null if the application is not built.
 * @param page `index.html`, or `alertmanager.html` for the pages of an Alertmanager.
 * @param caller is written into the page, which then hides what the caller may not do.
 * @param title the configured title of the pages; '' for the application's own name.
 * @param consoles the path of the index of console templates, relative to the pages; '' if there is none.
 * @param isTrial the server runs on trial beside a Prometheus, which the page is told.
 */
export async function applicationPage(
  assets: AssetsBackend | null,
  page: string,
  caller: Caller | null,
  title = '',
  consoles = '',
  isTrial = false,
): Promise<ApiResponse | null> {
  const found = (await assets?.find(page)) ?? null
  if (found === null) return null
  const text = new TextDecoder().decode(found.bytes)
  const named = title === '' ? text : text.replace(/<title>[^<]*/, () => `<title>${escapeHtml(title)}`)
  const data = (name: string, value: string): string => (value === '' ? '' : `data-${name}="${escapeHtml(value)}" `)
  const attributes =
    data('consoles', consoles) +
    data('trial', isTrial ? 'true' : '') +
    data('caller', caller === null ? '' : JSON.stringify(caller.data()))
  const body = named.replace('<html ', () => `<html ${attributes}`)
  // the page contains the names of its scripts, which change with their content, so it must not be cached across an
  // update
  const headers = { 'Content-Security-Policy': policy, 'Cache-Control': caller === null ? 'no-cache' : 'no-store' }
  return { status: 200, contentType: found.contentType, body, headers }
}

/** @param encodings the client's Accept-Encoding. With gzip, the file that the build has compressed is sent. */
export async function applicationFile(
  assets: AssetsBackend | null,
  path: string,
  encodings = '',
): Promise<ApiResponse> {
  const safe = safePath(path)
  const found = safe === null ? null : ((await assets?.find(safe)) ?? null)
  if (found === null) return plainError(404, '404 page not found')
  // The names of files in assets/ change with their content, so browsers may keep them
  const headers: Record<string, string> = safe!.startsWith('assets/')
    ? { 'Cache-Control': 'public, max-age=31536000, immutable', Vary: 'Accept-Encoding' }
    : {}
  const packed = /\bgzip\b/.test(encodings) ? ((await assets?.find(`${safe}.gz`)) ?? null) : null
  if (packed !== null) headers['Content-Encoding'] = 'gzip'
  return { status: 200, contentType: found.contentType, body: [(packed ?? found).bytes], headers }
}

/** Null if the path leaves the directory. */
export function safePath(path: string): string | null {
  const parts = path.split('/')
  if (path.includes('\0') || path.includes('\\') || parts.some((part) => part === '..' || part === '.')) return null
  return parts.filter((part) => part !== '').join('/')
}
