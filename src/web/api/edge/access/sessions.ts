// Single sign-on with OpenID Connect. All state is in signed cookies, so each step may reach another node of a hive.
//
//   page ─▶ /login ─▶ provider ─▶ /login/callback ─▶ page ─ … ─▶ POST /logout
//           sets the login cookie   replaces it by the session cookie
//
// Grants are the entries of the access file that give rights to users and groups.
import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { PromhiveError } from '../../../../core/base/errors.ts'
import type { EdgeClock } from '../routes.ts'
import { groupNames } from './caller.ts'
import type { AccessOptions, CookieOptions, Identity, LoginChecks, SingleSignOn } from './options.ts'
import { returnPathOf } from './return-path.ts'
import { cookieBytesMax, expiredMs, SignedCookies } from './signed-cookies.ts'

/** The time that a user has for the provider's pages. */
const loginMs = 15 * 60_000
/** How long the browser remembers that its user signed out. */
const signedOutMs = 30 * 86_400_000
/** The URL to return to after a login is kept in a cookie. If it is longer than this, the user returns to `/`. */
const returnCharsMax = 2_000
/**
 * The limit for the session cookie and the redirect's URL together. By default, nginx refuses a response with more than
 * 4 KiB of headers.
 */
const headerBytesMax = 3_400

/** The content of a session cookie. If the groups' names are too long, `hashes` replaces them, separated by spaces. */
type Session = Identity & Readonly<{ hashes?: string }>
/** The content of a login cookie: the secrets of the login, and the path to return to. */
type PendingLogin = LoginChecks & Readonly<{ to: string }>
/** The response of a step: its redirect and the values of its Set-Cookie headers. */
export type LoginStep = Readonly<{ location: string; cookies: readonly string[] }>

export class Sessions {
  readonly #options: SingleSignOn
  /** The groups that grants name, by their hashes. */
  readonly #grantedGroups: ReadonlyMap<string, string>
  readonly #cookies: SignedCookies
  readonly #externalUrl: string
  readonly #isSecure: boolean

  constructor(
    options: SingleSignOn & CookieOptions,
    grants: AccessOptions['grants'],
    externalUrl: string,
    clock: Pick<EdgeClock, 'nowMs'>,
  ) {
    this.#options = options
    const grantedGroups = grants.flatMap(({ groups }) => groups)
    this.#grantedGroups = new Map(grantedGroups.map((group) => [hashOf(group), group]))
    this.#cookies = new SignedCookies(options, clock)
    this.#externalUrl = externalUrl
    this.#isSecure = externalUrl.startsWith('https:')
  }

  /** The signed-in user; null after signing out; undefined without a session. */
  userOf(request: Pick<IncomingMessage, 'headers'>): Identity | null | undefined {
    const session = this.#cookies.read(request, 'session') as Session | null | undefined
    if (session?.hashes === undefined) return session
    const { hashes, ...identity } = session
    return { ...identity, groups: hashes.split(' ').flatMap((groupHash) => this.#grantedGroups.get(groupHash) ?? []) }
  }

  /**
   * Logins begin at the external URL, because the provider returns there, and the login cookie is bound to a host.
   * @param to the path and query of the page to return to, below the external URL.
   */
  loginUrl(to: string): string {
    return `${this.#externalUrl}/login?to=${encodeURIComponent(to.toWellFormed())}`
  }

  /**
   * Redirects to the provider. After signing out, the provider must ask the user again.
   * @param scopes the OAuth scopes to request instead of the usual ones, after the provider has refused one.
   */
  async begin(request: Pick<IncomingMessage, 'headers'>, to: string, scopes?: readonly string[]): Promise<LoginStep> {
    const hasSignedOut = this.userOf(request) === null
    const { url, checks } = await this.#options.provider.begin(this.#redirectUri, hasSignedOut, scopes)
    const pending: PendingLogin = {
      ...checks,
      to: JSON.stringify(to).length <= returnCharsMax ? returnPathOf(to) : '/',
    }
    return {
      location: url,
      cookies: [this.#cookies.write(loginCookiePurpose(checks.state), pending, loginMs, this.#isSecure)],
    }
  }

  /**
   * Completes a login. If the result has no `user`, it redirects to the provider again, with fewer scopes. Rejects with
   * FORBIDDEN or UNAVAILABLE.
   * @param query the provider's parameters.
   */
  async finish(
    request: Pick<IncomingMessage, 'headers'>,
    query: string,
  ): Promise<LoginStep & Readonly<{ user?: Identity }>> {
    const parameters = new URLSearchParams(query)
    const purpose = loginCookiePurpose(parameters.get('state') ?? '')
    const pending = this.#cookies.read(request, purpose) as PendingLogin | undefined
    if (pending === undefined) {
      throw new PromhiveError(
        'FORBIDDEN',
        `this login has expired, or did not begin at ${this.#externalUrl} in this browser`,
      )
    }
    const loginCookieDeletion = this.#cookies.write(purpose, null, expiredMs, this.#isSecure)

    // If the provider has refused a scope, the login begins again with fewer. The refusal is not remembered for other
    // logins, because anybody can forge one.
    if (parameters.get('error') === 'invalid_scope' && pending.fewerScopes !== undefined) {
      const { location, cookies } = await this.begin(request, pending.to, pending.fewerScopes)
      return { location, cookies: [...cookies, loginCookieDeletion] }
    }

    const identity = await this.#options.provider.finish(`${this.#redirectUri}?${query}`, pending)
    const returnUrl = this.#externalUrl + pending.to
    const session = this.#sessionCookie(identity, headerBytesMax - returnUrl.length)
    const fitsInHeaders = session.length + returnUrl.length <= headerBytesMax
    const location = fitsInHeaders ? returnUrl : `${this.#externalUrl}/`
    return { location, cookies: [session, loginCookieDeletion], user: identity }
  }

  /**
   * Ends the request's session, and returns the cookie that marks the user as signed out. If the session cookie were
   * only deleted, the provider would sign the user in again without asking.
   */
  end(request: Pick<IncomingMessage, 'headers'>): string {
    if (this.userOf(request)) this.#cookies.revoke(request, 'session')
    return this.#cookies.write('session', null, signedOutMs, this.#isSecure)
  }

  get #redirectUri(): string {
    return `${this.#externalUrl}/login/callback`
  }

  /**
   * Encodes the session in the most complete form that fits into `bytesWanted`. All groups are kept if possible, so
   * that a new grant applies without another login; otherwise only the groups that have grants, by name or by hash.
   */
  #sessionCookie({ claims = {}, ...user }: Identity, bytesWanted: number): string {
    const groups = [...groupNames(user.groups)].filter((group) => this.#grantedGroups.get(hashOf(group)) === group)
    const warning =
      user.warning ??
      `Of ${user.groups.length} groups, this session has only those with grants. New grants need a new login.`
    const withGrantedGroups = { name: user.name, groups, warning }
    const withHashedGroups = { ...withGrantedGroups, groups: [], hashes: groups.map(hashOf).join(' ') }

    // Six candidates in the order of preference: each form with the provider's claims, and then without them
    const claimsField = Object.keys(claims).length > 0 ? { claims } : {}
    const cookies = [user, withGrantedGroups, withHashedGroups]
      .flatMap((session): Session[] => [{ ...session, ...claimsField }, session])
      .map((session) => this.#cookies.write('session', session, this.#options.sessionMs, this.#isSecure))
    const [shortestCookie] = cookies.toSorted((a, b) => a.length - b.length)
    const cookie = cookies.find(({ length }) => length <= bytesWanted) ?? shortestCookie!
    if (cookie.length <= cookieBytesMax) return cookie
    throw new PromhiveError('FORBIDDEN', 'the user has too many groups with grants to fit into a cookie')
  }
}

/** The purpose is part of a cookie's name. Each login has its own cookie, because several tabs may sign in at once. */
const loginCookiePurpose = (state: string): string => `login${state.slice(0, 8)}`

/** Only groups that the access file names are stored as hashes, so 48 bits are enough to avoid collisions. */
const hashOf = (group: string): string => hash('sha256', group, 'base64url').slice(0, 8)
