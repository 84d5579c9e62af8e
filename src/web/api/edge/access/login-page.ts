// The responses that a browser gets before its user is signed in.
import type { ApiResponse } from '../envelope.ts'
import { escapeHtml } from '../../../../core/base/escapes.ts'
import { baseStyle, logoHtml, policyHash } from '../page-design.ts'
import type { LoginStep } from './sessions.ts'

const noStore = { 'Cache-Control': 'no-store' }
const style = `${baseStyle}
main{max-width:24rem;margin:18vh auto 0;padding:2rem;background:var(--raised);border:1px solid var(--rule);border-radius:14px}
p{margin:1.25rem 0 0;overflow-wrap:anywhere}
a{display:block;padding:.5rem;background:var(--honey);border-radius:6px;color:var(--on-honey);font-weight:600;text-align:center;text-decoration:none}`
/** The content security policy, which allows only the style above. */
const policy = `default-src 'none'; style-src ${policyHash(style)}`

export function redirect({ location, cookies }: LoginStep): ApiResponse {
  return { status: 302, contentType: '', body: '', headers: { ...noStore, Location: location, 'Set-Cookie': cookies } }
}

/** A message with a link to sign in. */
export function loginPage(status: number, message: string, loginUrl: string): ApiResponse {
  const body = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<title>Promhive</title><style>${style}</style></head>
<body><main><h1>${logoHtml}Promhive</h1><p>${escapeHtml(message)}</p><p><a href="${escapeHtml(loginUrl)}">Sign in</a></p></main></body></html>
`
  return {
    status,
    contentType: 'text/html; charset=utf-8',
    body,
    headers: { ...noStore, 'Content-Security-Policy': policy },
  }
}
