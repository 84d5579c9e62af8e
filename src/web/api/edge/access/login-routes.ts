// The routes that every program with an access file has: who the caller is, signing in and signing out.
//
// The access file (--web.access.file) says how callers log in, and grants them rights. `guard.sessions` is null if it
// configures no single sign-on.
import { errorCodes, PromhiveError } from '../../../../core/base/errors.ts'
import { pathOf } from '../../../../core/base/url-path.ts'
import { noContent, success, type ApiResponse } from '../envelope.ts'
import type { ApiRequest, Route, Surface } from '../routes.ts'
import { Caller } from './caller.ts'
import type { AccessGuard } from './guard.ts'
import { loginPage, redirect } from './login-page.ts'
import type { Sessions } from './sessions.ts'

export function loginRoutes(guard: AccessGuard, { externalUrl }: Surface): Route[] {
  const getRoute = { methods: ['GET'], needsReady: false }
  /**
   * Runs one step of the single sign-on. A failure is shown as a page, because a redirect to the provider could loop.
   */
  const runLoginStep = async (
    sessions: Sessions,
    run: () => Promise<ApiResponse>,
    request: ApiRequest,
  ): Promise<ApiResponse> => {
    try {
      return await run()
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      guard.noteFailedLogin(request.raw, thrown)
      return loginPage(errorCodes[thrown.code].status, `The login failed: ${thrown.message}`, sessions.loginUrl('/'))
    }
  }

  const login = async (request: ApiRequest): Promise<ApiResponse> => {
    const { sessions } = guard
    if (sessions !== null) {
      const begin = async () => redirect(await sessions.begin(request.raw, request.form.first('to')))
      return runLoginStep(sessions, begin, request)
    }

    // Without single sign-on, this route makes the browser ask for a password. If anonymous callers may read, no other
    // page does that.
    const caller = await guard.identify(request.raw, { right: 'login' })
    // Anything but a caller is the response that refuses the request
    if (!(caller instanceof Caller)) return caller
    return caller.credential === 'anonymous'
      ? guard.challenge()
      : redirect({ location: `${pathOf(externalUrl)}/`, cookies: [] })
  }

  const callback = async (request: ApiRequest): Promise<ApiResponse> => {
    const { sessions } = guard
    if (sessions === null) throw new PromhiveError('FORBIDDEN', 'the access file has no section oidc')
    const finish = async (): Promise<ApiResponse> => {
      const result = await sessions.finish(request.raw, request.query)
      // Without a user, the provider has refused a scope, and the redirect starts another attempt
      if (result.user !== undefined) guard.noteSession(request.raw, result.user, 'signed in')
      return redirect(result)
    }
    return runLoginStep(sessions, finish, request)
  }

  const logout = ({ raw }: ApiRequest): ApiResponse => {
    const user = guard.sessions?.userOf(raw)
    if (guard.sessions === null || !user) return noContent
    guard.noteSession(raw, { name: user.name }, 'signed out')
    return { ...noContent, headers: { 'Set-Cookie': guard.sessions.end() } }
  }

  return [
    {
      ...getRoute,
      path: '/api/promhive/caller',
      right: 'login',
      api: true,
      handler: ({ caller }) => ({ ...success(caller!.data()), headers: { 'Cache-Control': 'no-store' } }),
    },
    { ...getRoute, path: '/login', right: 'none', handler: login },
    { ...getRoute, path: '/login/callback', right: 'none', handler: callback },
    { methods: ['POST'], needsReady: false, path: '/logout', right: 'none', handler: logout },
  ]
}
