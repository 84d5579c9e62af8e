// Applies --web.access.file to requests: identifies their callers, and logs their changes.
import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { messageOf, PromhiveError } from '../../../../core/base/errors.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { withoutCredentials } from '../../../../core/model/net/url.ts'
import { type ApiResponse, plainError } from '../envelope.ts'
import {
  prefixOf,
  type ApiRequest,
  type EdgeClock,
  type Handler,
  type Route,
  type Streaming,
  type Surface,
} from '../routes.ts'
import type { WebGuard } from '../web-security.ts'
import { Authenticator, type AuthenticatorDependencies, type Identified } from './authenticator.ts'
import { Caller } from './caller.ts'
import { FailedLogins } from './failed-logins.ts'
import { loginPage, redirect } from './login-page.ts'
import type { AccessSource, Identity } from './options.ts'
import type { Sessions } from './sessions.ts'

/** Longer values are cut in the audit log. */
const auditCharsMax = 2_000
/** The name under which failed logins at the provider are counted. No user of basic authentication has a colon. */
const providerUser = ':oidc'

/** The paths of the APIs, below the route prefix. */
const apiPath = /^\/(mimir\/)?(alertmanager\/)?api\//

export type GuardDependencies = Readonly<{
  source: AccessSource
  /** The program's routes, with its route prefix and external URL. */
  surface: Surface
  /** Has the users and passwords of --web.config.file. */
  web: WebGuard
  clock: EdgeClock
  logger: Logger
}>

export class AccessGuard {
  readonly #source: AccessSource
  readonly #deps: AuthenticatorDependencies
  readonly #prefix: string
  readonly #auditLogger: Logger
  #cachedAuthenticator: Authenticator | null = null

  constructor({ source, surface, web, clock, logger }: GuardDependencies) {
    this.#source = source
    this.#prefix = prefixOf(surface)
    this.#deps = {
      web,
      logger,
      clock,
      externalUrl: withoutCredentials(surface.externalUrl),
      failures: new FailedLogins(clock),
    }
    this.#auditLogger = logger.child({}, { ignoresLevel: true })
  }

  /** The authenticator for the current version of the access file. */
  get #authenticator(): Authenticator {
    const options = this.#source.current()
    if (this.#cachedAuthenticator?.options !== options)
      this.#cachedAuthenticator = new Authenticator(options, this.#deps)
    return this.#cachedAuthenticator
  }

  /** Null without single sign-on. */
  get sessions(): Sessions | null {
    return this.#authenticator.sessions
  }

  /**
   * Returns the caller, or the response that asks for credentials. A known caller's right is checked by `demandRight`.
   */
  identify(request: IncomingMessage, { right }: Pick<Route, 'right'>): Identified | Promise<Identified> {
    const authenticator = this.#authenticator
    const caller = authenticator.identify(request)
    if (!(caller instanceof Caller) || caller.credential !== 'anonymous') return caller

    // The caller is anonymous. A route with `none` is open to everybody. A route with `login` admits any known caller,
    // but an anonymous one only if it may read
    const isOpen = right === 'none' || caller.may(right === 'login' ? 'read' : right)
    return isOpen ? caller : (this.#loginRedirect(request) ?? this.challenge())
  }

  /**
   * Leads a browser that opens a page to the single sign-on. Returns null for all other requests, because a script
   * would see the redirect as a network error.
   */
  #loginRedirect(request: IncomingMessage): ApiResponse | null {
    const { sessions } = this
    const returnPath = (request.url ?? '').slice(this.#prefix.length)
    const acceptsHtml = request.headers.accept?.includes('text/html') === true
    const isPage = request.method === 'GET' && acceptsHtml && !apiPath.test(returnPath)
    if (sessions === null || !isPage) return null

    const location = sessions.loginUrl(returnPath)
    // If the user has signed out on purpose, no new login begins without a click
    const hasSignedOut = sessions.userOf(request) === null
    return hasSignedOut ? loginPage(200, 'You are signed out.', location) : redirect({ location, cookies: [] })
  }

  /**
   * Logs a failed single sign-on, at most a few times a minute for each address. Such failures block nobody, because
   * passwords are checked by the identity provider.
   */
  noteFailedLogin(request: IncomingMessage, { message }: PromhiveError): void {
    const { failures, logger } = this.#deps
    const client = this.#authenticator.addressOf(request)
    if (failures.blockedForMs(client, providerUser) > 0) return
    const isNewFailure = failures.record(client, providerUser, hash('sha256', message, 'base64'))
    if (isNewFailure) logger.warn({ client, err: message }, 'Login failed')
  }

  /** Writes the beginning or end of a session to the audit log. */
  noteSession(
    request: IncomingMessage,
    { name: user, warning }: Pick<Identity, 'name' | 'warning'>,
    outcome: 'signed in' | 'signed out',
  ): void {
    this.#auditLogger.info(
      { user, credential: 'session', client: this.#authenticator.addressOf(request), outcome, warning },
      'Audit',
    )
  }

  challenge(): ApiResponse {
    return this.#authenticator.challenge('this server needs a login or a token')
  }

  /**
   * Reloads the access file after a successful reload of the configuration. An invalid file fails the request, so that
   * a revocation that did not take effect is noticed.
   */
  async reloadAfter(handled: ReturnType<Handler>): Promise<ApiResponse | Streaming> {
    const response = await handled
    // A function is a response that the handler streams itself, whose status is unknown here
    if (typeof response === 'function' || response.status !== 200) return response

    const problem = this.#source.reload()
    return problem === null
      ? response
      : plainError(500, `failed to reload the access file; the last valid one stays in force: ${problem}`)
  }

  /** Runs a request that changes something, and logs its outcome, even if the client has gone by then. */
  async audit(request: ApiRequest, run: () => ReturnType<Handler>): Promise<ApiResponse | Streaming> {
    try {
      const response = await run()
      const status = typeof response === 'function' ? 200 : response.status
      this.#logChange(request, auditOutcome(status), { status: String(status) })
      return response
    } catch (thrown) {
      const isRefused = thrown instanceof PromhiveError && thrown.code === 'FORBIDDEN'
      this.#logChange(request, isRefused ? 'refused' : 'failed', { err: messageOf(thrown) })
      throw thrown
    }
  }

  #logChange(
    { raw, caller, method, path, form, scope, audited }: ApiRequest,
    outcome: string,
    result: Readonly<Record<string, string>>,
  ): void {
    const parameters = JSON.stringify(form.entries())
    const fields = {
      user: caller!.name,
      credential: caller!.credential,
      client: this.#authenticator.addressOf(raw),
      method,
      path,
      ...(parameters !== '{}' && { parameters }),
      ...(scope !== null && { scope: scope.text }),
      ...audited,
      outcome,
      ...result,
    }
    const shortenedFields = Object.entries(fields).map(([name, text]) => [name, text.slice(0, auditCharsMax)])
    this.#auditLogger.info(Object.fromEntries(shortenedFields), 'Audit')
  }
}

function auditOutcome(status: number): string {
  if (status === 403) return 'refused'
  return status < 400 ? 'done' : 'failed'
}
