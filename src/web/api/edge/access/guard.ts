// Applies --web.access.file to requests: identifies their callers, and logs their logins.
import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Right } from '../../../../../protocols/http/caller.ts'
import type { PromhiveError } from '../../../../core/base/errors.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { withoutCredentials } from '../../../../core/model/net/url.ts'
import { type ApiResponse, plainError } from '../envelope.ts'
import {
  prefixOf,
  splitUrl,
  type ApiRequest,
  type EdgeClock,
  type Handler,
  type Route,
  type Streaming,
  type Surface,
} from '../routes.ts'
import type { WebGuard } from '../web-security.ts'
import { AuditLog, type Author } from './audit-log.ts'
import { Authenticator, type AuthenticatorDependencies, type Credentials, type Identified } from './authenticator.ts'
import { opensPage } from './browser-requests.ts'
import { Caller } from './caller.ts'
import { FailedLogins } from './failed-logins.ts'
import { messagePage, redirect } from './login-page.ts'
import type { AccessSource, Identity } from './options.ts'
import type { PasswordSessions } from './password-sessions.ts'
import { isForSenders } from './rights.ts'
import type { Sessions } from './sessions.ts'

/** The name under which failed logins at the provider are counted. No user of basic authentication has a colon. */
const providerUser = ':oidc'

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
  readonly #auditLog: AuditLog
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
    this.#auditLog = new AuditLog(logger)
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

  /** Null if no user has a password, so that there is no login form. */
  get passwordSessions(): PasswordSessions | null {
    return this.#deps.web.hasUsers ? this.#authenticator.passwordSessions : null
  }

  /**
   * Returns the caller, or the response that asks for credentials. A known caller's right is checked by `demandRight`.
   */
  identify(request: IncomingMessage, { right }: Pick<Route, 'right'>): Identified | Promise<Identified> {
    const caller = this.#authenticator.identify(request)
    if (!(caller instanceof Caller)) {
      if (!isForSenders(right)) return caller
      const refuse = (identified: Identified): Identified =>
        identified instanceof Caller ? identified : this.#refuseSender(identified, right)
      return caller instanceof Promise ? caller.then(refuse) : refuse(caller)
    }
    if (caller.credential !== 'anonymous') return caller

    // The caller is anonymous. A route with `none` is open to everybody. A route with `login` admits any known caller,
    // but an anonymous one only if it may read
    const isOpen = right === 'none' || caller.may(right === 'login' ? 'read' : right)
    return isOpen ? caller : (this.#loginRedirect(request) ?? this.challenge(request))
  }

  /** Senders drop their samples after status 401 or 429, but retry after 503. */
  #refuseSender(refusal: ApiResponse, right: Right): Identified {
    // What needs no login is also taken with a wrong one, such as that of a proxy. But it would lose its tenant
    const { anonymous } = this.#authenticator
    if (anonymous.may(right) && anonymous.scopeLabel === '') return anonymous
    return refusal.status === 429 ? { ...refusal, status: 503 } : refusal
  }

  /**
   * Leads a browser that opens a page to the login. Returns null for all other requests, because a script would see the
   * redirect as a network error.
   */
  #loginRedirect(request: IncomingMessage): ApiResponse | null {
    const { url = '' } = request
    // A few routes are also served outside of the prefix, for programs
    if (!url.startsWith(`${this.#prefix}/`)) return null
    const returnPath = url.slice(this.#prefix.length)
    if (!opensPage(request, returnPath)) return null

    const { sessions, passwordSessions } = this
    const formUrl = passwordSessions === null ? null : relativeLoginUrl(returnPath)
    if (sessions === null) return formUrl === null ? null : redirect({ location: formUrl, cookies: [] })

    const loginUrl = sessions.loginUrl(returnPath)
    // If the user has signed out on purpose, no new login begins without a click
    const hasSignedOut = sessions.userOf(request) === null
    return hasSignedOut
      ? messagePage(200, 'You are signed out.', { loginUrl, formUrl: formUrl && `${formUrl}&with=password` })
      : redirect({ location: loginUrl, cookies: [] })
  }

  /** Checks what was typed into the login form. Returns the cookies to set, or the response that refuses the login. */
  async signIn(request: IncomingMessage, credentials: Credentials): Promise<string[] | ApiResponse> {
    const cookie = await this.#authenticator.signIn(request, credentials)
    if (typeof cookie !== 'string') return cookie
    const earlierCookies = this.signOut(request)
    this.noteSession(request, { name: credentials.user }, 'signed in')
    return [...earlierCookies, cookie]
  }

  /** Ends the request's sessions, and returns the cookies to set. */
  signOut(request: IncomingMessage): string[] {
    const { sessions, passwordSessions } = this.#authenticator
    const caller = this.#authenticator.sessionOf(request)
    if (caller === null) return []
    this.noteSession(request, caller, 'signed out')
    return [...passwordSessions.end(request), ...(sessions === null ? [] : [sessions.end(request)])]
  }

  /**
   * Logs a failed single sign-on, at most a few times a minute for each address. Such failures block nobody, because
   * passwords are checked by the identity provider.
   */
  noteFailedLogin(request: IncomingMessage, { message }: PromhiveError): void {
    const { failures, logger } = this.#deps
    const client = this.#authenticator.clientOf(request)
    if (failures.blockedForMs(client, providerUser) > 0) return
    const isNewFailure = failures.record(client, providerUser, hash('sha256', message, 'base64'))
    if (isNewFailure) logger.warn({ client: client.address, err: message }, 'Login failed')
  }

  /** Writes the beginning or end of a session to the audit log. */
  noteSession(
    request: IncomingMessage,
    { name: user, warning }: Pick<Identity, 'name' | 'warning'>,
    outcome: 'signed in' | 'signed out',
  ): void {
    const client = this.#authenticator.clientOf(request).address
    this.#auditLog.noteSession({ user, credential: 'session', client }, outcome, warning)
  }

  challenge(request: IncomingMessage): ApiResponse {
    return this.#authenticator.challenge(request, 'this server needs a login or a token')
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

  /** Who has made a request whose caller is known, for the audit log. */
  authorOf({ caller, raw }: ApiRequest): Author {
    return { user: caller!.name, credential: caller!.credential, client: this.#authenticator.clientOf(raw).address }
  }
}

/**
 * The URL of the login form, relative to the page at `path`. Unlike the external URL, it also holds through a tunnel,
 * at each node of a hive, and behind a proxy that strips the prefix.
 */
function relativeLoginUrl(path: string): string {
  const folders = splitUrl(path).path.split('/').slice(1, -1)
  return `${'../'.repeat(folders.length)}login?to=${encodeURIComponent(path.toWellFormed())}`
}
