// The responses that a browser gets before its user is signed in.
import type { ApiResponse } from '../envelope.ts'
import { escapeHtml } from '../escape-html.ts'
import type { LoginStep } from './sessions.ts'

const noStore = { 'Cache-Control': 'no-store' }

export function redirect({ location, cookies }: LoginStep): ApiResponse {
  return { status: 302, contentType: '', body: '', headers: { ...noStore, Location: location, 'Set-Cookie': cookies } }
}

/** A message with a link to sign in. */
export function loginPage(status: number, message: string, loginUrl: string): ApiResponse {
  const body = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<title>Promhive</title></head>
<body><main><h1>Promhive</h1><p>${escapeHtml(message)}</p><p><a href="${escapeHtml(loginUrl)}">Sign in</a></p></main></body></html>
`
  return { status, contentType: 'text/html; charset=utf-8', body, headers: { ...noStore, 'Content-Security-Policy': "default-src 'none'" } }
}
