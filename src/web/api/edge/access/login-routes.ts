// The routes that every program with an access file has: who the caller is, signing in and signing out.
//
// The access file (--web.access.file) says how callers log in, and grants them rights. `guard.sessions` is null if it
// configures no single sign-on.
import { errorCodes, PromhiveError } from '../../../../core/base/errors.ts'
import { noContent, success, type ApiResponse } from '../envelope.ts'
import type { ApiRequest, Route, Surface } from '../routes.ts'
import { Caller } from './caller.ts'
import type { AccessGuard } from './guard.ts'
import { emptyForm, returnToPage, submitForm } from './login-form.ts'
import { messagePage, redirect } from './login-page.ts'
import type { Sessions } from './sessions.ts'

export function loginRoutes(guard: AccessGuard, surface: Surface): Route[] {
  const getRoute = { methods: ['GET'], needsReady: false }
  const postRoute = { methods: ['POST'], needsReady: false }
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
      const loginUrl = sessions.loginUrl('/')
      const formUrl = guard.passwordSessions === null ? null : `${loginUrl}&with=password`
      return messagePage(errorCodes[thrown.code].status, `The login failed: ${thrown.message}`, { loginUrl, formUrl })
    }
  }

  const login = async (request: ApiRequest): Promise<ApiResponse> => {
    const { sessions, passwordSessions } = guard
    const method = request.form.first('with')
    if (passwordSessions !== null && method === 'password') return emptyForm(passwordSessions, request)
    if (sessions !== null) {
      const begin = async () => redirect(await sessions.begin(request.raw, request.form.first('to')))
      return runLoginStep(sessions, begin, request)
    }

    const caller = await guard.identify(request.raw, { right: 'none' })
    // Anything but a caller is the response that refuses the request
    if (!(caller instanceof Caller)) return caller
    if (caller.credential !== 'anonymous') return returnToPage(request)
    // The challenge makes the browser ask for a password in its own dialog
    const showsForm = passwordSessions !== null && method !== 'basic'
    return showsForm ? emptyForm(passwordSessions, request) : guard.challenge(request.raw)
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

  const logout = ({ raw }: ApiRequest): ApiResponse => ({ ...noContent, headers: { 'Set-Cookie': guard.signOut(raw) } })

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
    {
      ...postRoute,
      path: '/login',
      right: 'none',
      ownBody: true,
      checksOrigin: true,
      handler: (request) => submitForm(guard, surface, request),
    },
    { ...postRoute, path: '/logout', right: 'none', handler: logout },
  ]
}
