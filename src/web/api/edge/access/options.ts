// The options that the HTTP server takes from `--web.access.file`. src/config/access-config.ts parses and checks the
// file.
import type { Right } from '../../../../../protocols/http/caller.ts'

/** Gives rights to the listed users, groups and tokens. Tokens are listed by name. */
export type Grant = Readonly<{
  users: readonly string[]
  groups: readonly string[]
  tokens: readonly string[]
  /** The grant applies to all callers, including those without credentials. */
  everyone: boolean
  rights: readonly Right[]
  /** The values of `scopeLabel` to which the rights are restricted; null for no restriction. */
  tenants: readonly string[] | null
}>

export type Subnet = Readonly<{ address: string; prefixBits: number; family: 'ipv4' | 'ipv6' }>

/**
 * A reverse proxy that authenticates users and names them in headers. `from` has its addresses. Names of headers are in
 * lower case. `groupsHeader` is '' for none.
 */
export type ProxyOptions = Readonly<{ from: readonly Subnet[]; userHeader: string; groupsHeader: string }>

/** A signed-in user. */
export type Identity = Readonly<{
  name: string
  groups: readonly string[]
  /** What the provider said about the user, shortened for display. */
  claims?: Readonly<Record<string, string>>
  /** Why groups are missing. */
  warning?: string
}>

/** The secrets of one login, which the browser keeps in a cookie until the provider sends it back. */
export type LoginChecks = Readonly<{
  state: string
  nonce: string
  /** The code verifier of PKCE. */
  verifier: string
  /** If the provider refuses a scope, the login restarts with these scopes. Absent if no scope can be left out. */
  fewerScopes?: readonly string[]
}>

/**
 * An OpenID provider. Both methods reject with UNAVAILABLE if it cannot be reached, and with FORBIDDEN if the login is
 * refused.
 */
export interface IdentityProvider {
  /**
   * The provider's page for signing in.
   * @param asksAgain the user must sign in even if the provider still has a session.
   * @param scopes `fewerScopes` of a refused login.
   */
  begin(
    redirectUri: string,
    asksAgain: boolean,
    scopes?: readonly string[],
  ): Promise<Readonly<{ url: string; checks: LoginChecks }>>
  /** @param url the redirect URI with the provider's parameters. */
  finish(url: string, checks: LoginChecks): Promise<Identity>
}

export type SingleSignOn = Readonly<{
  provider: IdentityProvider
  /** How long a user stays signed in. */
  sessionMs: number
}>

/** The sessions that were ended before their cookies expire. */
export interface SignOuts {
  has(id: string): boolean
  /** @param untilMs when the cookie expires. */
  add(id: string, untilMs: number): void
}

/** What decides whether a cookie is valid. It is the same on all nodes of a hive. */
export type CookieOptions = Readonly<{
  /** The key from which the names of cookies derive. */
  cookieKey: () => Uint8Array
  /** The first of these signs cookies, and all are accepted. They can change while the names stay. */
  signingKeys: () => readonly Uint8Array[]
  signOuts: SignOuts
}>

export type AccessOptions = Readonly<{
  /** The label whose values are the tenants; '' if there are no tenants. */
  scopeLabel: string
  proxy: ProxyOptions | null
  singleSignOn: SingleSignOn | null
  cookies: CookieOptions
  /**
   * Null if no JWTs are accepted. Rejects with FORBIDDEN, or with UNAVAILABLE if the token cannot be checked now.
   * `hasPassword` tells whether a name is that of a user of the web configuration.
   */
  verifyJwt: ((token: string, hasPassword: (user: string) => boolean) => Promise<Identity>) | null
  /** Names of tokens by their SHA-256 hash, in lower-case hex. */
  tokens: ReadonlyMap<string, string>
  grants: readonly Grant[]
}>

export interface AccessSource {
  /** The last valid options. Called for every request; returns the same object while they are unchanged. */
  current(): AccessOptions
  /** Reads the options now. Returns why they are invalid, or null if they are in force. */
  reload(): string | null
}
