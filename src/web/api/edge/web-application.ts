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
 * The HTML page of the application. Null if the application is not built.
 * @param page `index.html`, or `alertmanager.html` for the pages of an Alertmanager.
 * @param caller is written into the page, which then hides what the caller may not do.
 * @param title the configured title of the pages; '' for the application's own name.
 * @param consoles the path of the index of console templates, relative to the pages; '' if there is none.
 * @param isTrial the server runs on trial beside a Prometheus (`promhive try`).
 */
export async function applicationPage(
  assets: AssetsBackend | null,
  page: string,
  caller: Caller | null,
  title = '',
  consoles = '',
  isTrial = false,
): Promise<ApiResponse | null> {
  const file = (await assets?.find(page)) ?? null
  if (file === null) return null
  const text = new TextDecoder().decode(file.bytes)
  const withTitle = title === '' ? text : text.replace(/<title>[^<]*/, () => `<title>${escapeHtml(title)}`)

  const dataAttribute = (name: string, value: string): string => `data-${name}="${escapeHtml(value)}" `
  let attributes = ''
  if (consoles !== '') attributes += dataAttribute('consoles', consoles)
  if (isTrial) attributes += dataAttribute('trial', 'true')
  if (caller !== null) attributes += dataAttribute('caller', JSON.stringify(caller.data()))
  const body = withTitle.replace('<html ', () => `<html ${attributes}`)

  // The page contains the names of its scripts, which change with their content, so it must not be cached across an
  // update
  const headers = { 'Content-Security-Policy': policy, 'Cache-Control': caller === null ? 'no-cache' : 'no-store' }
  return { status: 200, contentType: file.contentType, body, headers }
}

/** @param encodings the client's Accept-Encoding. With gzip, the file that the build has compressed is sent. */
export async function applicationFile(
  assets: AssetsBackend | null,
  path: string,
  encodings = '',
): Promise<ApiResponse> {
  const cleanPath = safePath(path)
  if (cleanPath === null) return plainError(404, '404 page not found')
  const file = (await assets?.find(cleanPath)) ?? null
  if (file === null) return plainError(404, '404 page not found')

  // The names of files in assets/ change with their content, so browsers may keep them
  const headers: Record<string, string> = cleanPath.startsWith('assets/')
    ? { 'Cache-Control': 'public, max-age=31536000, immutable', Vary: 'Accept-Encoding' }
    : {}
  const acceptsGzip = /\bgzip\b/.test(encodings)
  const gzippedFile = acceptsGzip ? ((await assets?.find(`${cleanPath}.gz`)) ?? null) : null
  if (gzippedFile !== null) headers['Content-Encoding'] = 'gzip'
  return { status: 200, contentType: file.contentType, body: [(gzippedFile ?? file).bytes], headers }
}

/** The path without empty segments. Null if it might lead out of the directory. */
export function safePath(path: string): string | null {
  const parts = path.split('/')
  if (path.includes('\0') || path.includes('\\') || parts.some((part) => part === '..' || part === '.')) return null
  return parts.filter((part) => part !== '').join('/')
}
