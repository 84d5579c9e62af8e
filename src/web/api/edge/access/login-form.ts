// Shows the form for users with a password, and takes what they type into it.
import { CrossOriginPolicy, crossOriginRefusal } from '../cross-origin.ts'
import { plainError, type ApiResponse } from '../envelope.ts'
import { Form } from '../form.ts'
import { readBody } from '../read-body.ts'
import type { ApiRequest, Surface } from '../routes.ts'
import { bearerChallenge } from './authenticator.ts'
import type { AccessGuard } from './guard.ts'
import { formPage, redirect } from './login-page.ts'
import type { PasswordSessions } from './password-sessions.ts'
import { returnPathOf } from './return-path.ts'

/** Everybody may send the form, so it gets far less room than others. */
const bodyBytesMax = 8 << 10

export function emptyForm(sessions: PasswordSessions, { raw }: ApiRequest): ApiResponse {
  const { token, cookie } = sessions.newFormToken(raw)
  return formPage(200, { token, user: '', problem: '' }, { 'Set-Cookie': [cookie] })
}

/** Leads from /login to the page that its parameter `to` names. */
export const returnToPage = ({ form }: ApiRequest, cookies: readonly string[] = []): ApiResponse =>
  redirect({ location: `.${returnPathOf(form.first('to'))}`, cookies }, 303)

export async function submitForm(guard: AccessGuard, surface: Surface, request: ApiRequest): Promise<ApiResponse> {
  const { raw } = request
  const fields = await readFields(request)
  if (fields === null) return plainError(413, `request body exceeds the ${bodyBytesMax} bytes limit`)

  const sessions = guard.passwordSessions
  // Over plain HTTP, a proxy that replaces Host makes the server's own form look foreign. Its token then tells
  const hasToken = raw.headers['sec-fetch-site'] === undefined && sessions?.formTokenOf(raw) === fields.first('token')
  // Only the server's own pages may sign in, even if other origins may write
  const policy = new CrossOriginPolicy({ corsOrigin: '.*', externalUrl: surface.externalUrl })
  if (!hasToken && !policy.allowsChange(raw.headers)) return crossOriginRefusal
  if (sessions === null) return plainError(403, 'no user of this server has a password')

  const user = fields.first('username')
  const result = await guard.signIn(raw, { user, password: fields.first('password') })
  if (Array.isArray(result)) return returnToPage(request, result)

  const { status, headers } = result
  const { token, cookie } = sessions.newFormToken(raw)
  const form = { token, user, problem: problemOf(result) }
  const challenge = status === 401 && { 'WWW-Authenticate': bearerChallenge }
  return formPage(status, form, { ...headers, ...challenge, 'Set-Cookie': [cookie] })
}

/** The fields of the body alone, because a password in a URL would end up in logs. Null if the body is too large. */
async function readFields(request: ApiRequest): Promise<Form | null> {
  const body = await readBody(request, bodyBytesMax)
  if (body === null) return null
  const fields = new Form()
  fields.add(new TextDecoder().decode(body.bytes))
  body.release()
  return fields
}

function problemOf({ status, headers }: ApiResponse): string {
  if (status === 401) return 'The user or the password is wrong.'
  const reason = status === 429 ? 'Too many logins have failed.' : 'The password cannot be checked now.'
  return `${reason} Try again in ${String(headers?.['Retry-After'])} seconds.`
}
