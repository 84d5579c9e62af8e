// Identifies the caller of a request under one version of the access file. The first kind of credentials that the
// request has decides:
//
//   headers of a trusted proxy ─▶ Authorization (token, JWT or password) ─▶ session cookie ─▶ anonymous
//
// The proxy comes first, because it may pass on an Authorization header that was meant for itself.
//
// The access file (--web.access.file) lists tokens and ways to log in, and grants rights to callers.
import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { PromhiveError } from '../../../../core/base/errors.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { unmapped } from '../../../../core/model/net/address.ts'
import { plainError, type ApiResponse } from '../envelope.ts'
import type { EdgeClock } from '../routes.ts'
import { basicCredentials, type WebGuard } from '../web-security.ts'
import { isBackgroundRequest } from './browser-requests.ts'
import { Caller, isSameEmail } from './caller.ts'
import type { Client, FailedLogins } from './failed-logins.ts'
import type { AccessOptions } from './options.ts'
import { PasswordSessions, type Login } from './password-sessions.ts'
import { Sessions } from './sessions.ts'
import { SignedCookies } from './signed-cookies.ts'
import { forwardedAddress, TrustedProxy } from './trusted-proxy.ts'

export type AuthenticatorDependencies = Readonly<{
  /** Has the users and passwords of --web.config.file. */
  web: WebGuard
  failures: FailedLogins
  logger: Logger
  clock: EdgeClock
  externalUrl: string
}>

/** The user name under which failed logins are counted if their credentials name no user. */
const noUser = ''
/** The length of the passwords that Promhive generates, such as that of the server's own login. */
const unguessableLength = 32

const basicChallenge = 'Basic realm="Promhive", charset="UTF-8"'
/** Browsers open no dialog for this scheme. */
export const bearerChallenge = 'Bearer realm="Promhive"'

export type Credentials = Readonly<{ user: string; password: string }>
/** A caller, or the response to wrong credentials. */
export type Identified = Caller | ApiResponse

export class Authenticator {
  readonly options: AccessOptions
  /** Null without single sign-on. */
  readonly sessions: Sessions | null
  readonly passwordSessions: PasswordSessions
  readonly anonymous: Caller
  readonly #deps: AuthenticatorDependencies
  readonly #proxy: TrustedProxy | null
  readonly #callersByTokenHash = new Map<string, Caller>()

  constructor(options: AccessOptions, deps: AuthenticatorDependencies) {
    this.options = options
    this.#deps = deps
    const { singleSignOn, cookies, grants } = options
    this.sessions = singleSignOn && new Sessions({ ...singleSignOn, ...cookies }, grants, deps.externalUrl, deps.clock)
    this.passwordSessions = new PasswordSessions(new SignedCookies(cookies, deps.clock), (login) =>
      this.#hashesOf(login),
    )
    this.#proxy = options.proxy === null ? null : new TrustedProxy(options.proxy)
    this.anonymous = new Caller(options, 'anonymous', { name: '', groups: [] })
    for (const [digest, name] of options.tokens)
      this.#callersByTokenHash.set(digest, new Caller(options, 'token', { name, groups: [] }))
  }

  /** Returns a promise only for a token that is not listed, and while a password is compared for the first time. */
  identify(request: IncomingMessage): Identified | Promise<Identified> {
    const user = this.#proxy?.userOf(request) ?? null
    if (user !== null) return new Caller(this.options, 'proxy', user)

    const { authorization = '' } = request.headers
    if (authorization === '') return this.sessionOf(request) ?? this.anonymous

    // Tokens are too long to guess, so a valid one also works from an address that is blocked.
    const [, bearer] = /^bearer +(\S+) *$/i.exec(authorization) ?? []
    if (bearer !== undefined)
      return this.#callersByTokenHash.get(hash('sha256', bearer)) ?? this.#checkJwt(request, bearer)

    const basic = basicCredentials(authorization)
    return basic === null ? this.#reject(request, noUser, authorization) : this.#checkLogin(request, basic)
  }

  /** The caller that the request's cookies name; null without a session. */
  sessionOf(request: IncomingMessage): Caller | null {
    const user = this.sessions?.userOf(request)
    if (user) return new Caller(this.options, 'session', user)
    const login = this.passwordSessions.loginOf(request)
    return login && new Caller(this.options, 'session', { name: login.name, groups: [] }, login.kind)
  }

  /** Checks what was typed into the login form. Returns the cookie of a session, or the response that refuses it. */
  async signIn(request: IncomingMessage, credentials: Credentials): Promise<string | ApiResponse> {
    // Read first, so that a password that is replaced during its check gives no valid session
    const passwordHash = this.#deps.web.passwordHashOf(credentials.user)
    const caller = await this.#checkLogin(request, credentials)
    if (!(caller instanceof Caller)) return caller

    const { name } = caller
    return caller.credential === 'token'
      ? this.passwordSessions.begin(request, { kind: 'token', name }, hash('sha256', credentials.password))
      : this.passwordSessions.begin(request, { kind: 'password', name }, passwordHash!)
  }

  /** The client, also behind the trusted proxy or one on this machine. */
  clientOf(request: IncomingMessage): Client {
    const trustedAddress = this.#proxy?.clientOf(request) ?? null
    if (trustedAddress !== null) return { address: trustedAddress, isClaimed: false }

    const address = unmapped(request.socket.remoteAddress ?? '')
    const isLocal = address === '::1' || address.startsWith('127.')
    const claimedAddress = isLocal ? forwardedAddress(request) : null
    return { address: claimedAddress ?? address, isClaimed: claimedAddress !== null }
  }

  /** The response that asks for credentials. */
  challenge(request: IncomingMessage, message: string): ApiResponse {
    // The scheme Basic would make a browser open its own dialog for a password when its session has ended
    const hasLoginPage = this.sessions !== null || (this.#deps.web.hasUsers && isBackgroundRequest(request))
    return plainError(401, message, { 'WWW-Authenticate': hasLoginPage ? bearerChallenge : basicChallenge })
  }

  #hashesOf({ kind, name }: Login): string[] {
    if (kind === 'token') return [...this.options.tokens.keys()].filter((key) => this.options.tokens.get(key) === name)
    const passwordHash = this.#deps.web.passwordHashOf(name)
    return passwordHash === null ? [] : [passwordHash]
  }

  #checkLogin(request: IncomingMessage, { user, password }: Credentials): Identified | Promise<Identified> {
    // A token is also accepted as the password, with its name as the user.
    // Browsers and some senders only support a user and a password.
    const tokenCaller = this.#callersByTokenHash.get(hash('sha256', password))
    return tokenCaller?.name === user ? tokenCaller : this.#checkPassword(request, user, password)
  }

  async #checkJwt(request: IncomingMessage, bearer: string): Promise<Identified> {
    const { verifyJwt } = this.options
    if (verifyJwt === null) return this.#reject(request, noUser, bearer)

    // Grafana forwards a user's access token, which may be opaque or meant for another service, and the ID token in a
    // header of its own.
    const idToken = String(request.headers['x-id-token'] ?? '')
    const tokens = [bearer, idToken].filter(looksLikeJwt)
    const hasPassword = (name: string): boolean =>
      this.#deps.web.userNames.some((user) => user === name || isSameEmail(user, name))
    let reason: string | undefined
    for (const token of tokens) {
      try {
        return new Caller(this.options, 'jwt', await verifyJwt(token, hasPassword))
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        if (thrown.code === 'UNAVAILABLE') return plainError(503, thrown.message, { 'Retry-After': '10' })
        reason = `the token is refused: ${thrown.message}`
      }
    }
    return this.#reject(request, noUser, bearer, reason)
  }

  #checkPassword(request: IncomingMessage, user: string, password: string): Identified | Promise<Identified> {
    const { web, failures } = this.#deps
    const client = this.clientOf(request)
    const blocked = this.#blockedResponse(client, user)
    // Like a token, a long password that is in use also works from an address that is blocked
    if (blocked !== null && !(password.length >= unguessableLength && web.hasAccepted(user, password))) return blocked

    // `isCorrect` is null if too many checks are waiting
    const applyVerdict = (isCorrect: boolean | null): Identified => {
      // Senders drop their samples after 401, but retry after 503.
      if (isCorrect === null) return plainError(503, 'cannot check the password now', { 'Retry-After': '5' })
      if (!isCorrect) return this.#reject(request, user, password)
      failures.noteAccepted(client, user)
      return new Caller(this.options, 'password', { name: user, groups: [] })
    }
    const verdict = web.checkPassword(user, password)
    return verdict instanceof Promise ? verdict.then(applyVerdict) : applyVerdict(verdict)
  }

  /** Counts a failed login, and returns the response to it. */
  #reject(request: IncomingMessage, user: string, secret: string, reason?: string): ApiResponse {
    const { failures, logger, web } = this.#deps
    const client = this.clientOf(request)
    const blocked = this.#blockedResponse(client, user)
    if (blocked !== null) return blocked

    const digest = hash('sha256', JSON.stringify([user, secret]), 'base64')
    // Credentials that this address has recently sent are not logged again
    const isNewFailure = failures.record(client, user, digest)
    if (isNewFailure) {
      // An unknown name may be a password or a token that was typed into the wrong field.
      logger.warn({ client: client.address, user: web.hasUser(user) ? user : undefined, err: reason }, 'Login failed')
    }
    return this.challenge(request, reason ?? 'the token or the password is wrong')
  }

  /** The response while this address has too many failed logins; otherwise null. */
  #blockedResponse(client: Client, user: string): ApiResponse | null {
    const seconds = Math.ceil(this.#deps.failures.blockedForMs(client, user) / 1000)
    return seconds === 0
      ? null
      : plainError(429, `too many failed logins; try again in ${seconds}s`, { 'Retry-After': String(seconds) })
  }
}

/** A JWT has three parts: header, payload and signature. */
const looksLikeJwt = (token: string): boolean => token.split('.').length === 3
