// The responses that a browser gets before its user is signed in.
import type { ApiResponse } from '../envelope.ts'
import { escapeHtml } from '../../../../core/base/escapes.ts'
import { baseStyle, logoHtml, policyHash } from '../page-design.ts'
import type { LoginStep } from './sessions.ts'

const noStore = { 'Cache-Control': 'no-store' }
// Phones zoom in on a field whose text is smaller than 16px
const style = `${baseStyle}
main{max-width:24rem;margin:14vh auto 0;padding:2rem;background:var(--raised);border:1px solid var(--rule);border-radius:14px}
p{margin:1.25rem 0 0;overflow-wrap:anywhere}
a{display:block;color:var(--main);text-align:center}
label{display:block;margin:1rem 0 .25rem;font-weight:500}
input{width:100%;padding:.5rem .625rem;background:var(--raised);border:1px solid var(--line);border-radius:6px;color:inherit;font:inherit;font-size:16px}
.action{width:100%;padding:.75rem;background:var(--honey);border:0;border-radius:6px;color:var(--on-honey);font:inherit;font-weight:600;text-decoration:none;cursor:pointer}
[role=alert]{padding:.5rem .75rem;background:var(--bad-ground);border-radius:6px;color:var(--bad)}`
/** The content security policy, which allows only the style above, and keeps other sites from framing the form. */
const policy = `default-src 'none'; style-src ${policyHash(style)}; img-src 'self'; base-uri 'none'; frame-ancestors 'self'`

export function redirect({ location, cookies }: LoginStep, status = 302): ApiResponse {
  return { status, contentType: '', body: '', headers: { ...noStore, Location: location, 'Set-Cookie': cookies } }
}

/** A message with a link to the single sign-on, and with one to the login form if there is one. */
export function messagePage(
  status: number,
  message: string,
  { loginUrl, formUrl }: Readonly<{ loginUrl: string; formUrl: string | null }>,
): ApiResponse {
  const formLink = formUrl === null ? '' : `<p><a href="${escapeHtml(formUrl)}">Use a password instead</a></p>`
  const content = `<p>${escapeHtml(message)}</p><p><a class="action" href="${escapeHtml(loginUrl)}">Sign in</a></p>`
  return page(status, content + formLink)
}

/** `user` is what was typed before, and `problem` why that login was refused. Both are '' at first. */
export type LoginForm = Readonly<{ token: string; user: string; problem: string }>

/** The form has no `action`, so it is sent to the page's own URL, whose fragment then survives the login. */
export function formPage(
  status: number,
  { token, user, problem }: LoginForm,
  headers: ApiResponse['headers'],
): ApiResponse {
  const [userFocus, passwordFocus] = user === '' ? [' autofocus', ''] : ['', ' autofocus']
  const content = `${problem === '' ? '' : `<p role="alert">${escapeHtml(problem)}</p>`}
<form method="post"><input type="hidden" name="token" value="${escapeHtml(token)}">
<label for="username">User</label>
<input id="username" name="username" type="text" value="${escapeHtml(user)}" autocomplete="username" autocapitalize="none" autocorrect="off" spellcheck="false" required${userFocus}>
<label for="password">Password</label>
<input id="password" name="password" type="password" autocomplete="current-password" required${passwordFocus}>
<p><button class="action" type="submit">Sign in</button></p></form>`
  return page(status, content, headers)
}

/** The page sets its own referrer policy, because a form has no Origin under a proxy's `no-referrer`. */
function page(status: number, content: string, headers: ApiResponse['headers'] = {}): ApiResponse {
  const body = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<meta name="referrer" content="same-origin"><link rel="icon" href="favicon.svg">
<title>Sign in · Promhive</title><style>${style}</style></head>
<body><main><h1>${logoHtml}Promhive</h1>${content}</main></body></html>
`
  return {
    status,
    contentType: 'text/html; charset=utf-8',
    body,
    headers: { ...headers, ...noStore, 'Content-Security-Policy': policy },
  }
}
