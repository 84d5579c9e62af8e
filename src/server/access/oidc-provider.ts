// Signs users in at an OpenID provider: the authorization code flow with PKCE. Loaded with the first login.
import {
  allowInsecureRequests,
  AuthorizationResponseError,
  authorizationCodeGrant,
  buildAuthorizationUrl,
  calculatePKCECodeChallenge,
  ClientSecretBasic,
  ClientSecretPost,
  discovery,
  fetchUserInfo,
  randomNonce,
  randomPKCECodeVerifier,
  randomState,
  ResponseBodyError,
  WWWAuthenticateChallengeError,
  type ClientAuth,
  type Configuration,
} from 'openid-client'
import type { Identity, IdentityProvider, LoginChecks } from '../../api/edge/access/options.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Secret } from '../../base/secret.ts'
import type { OidcConfig } from '../../config/access-config.ts'

const timeoutSeconds = 10

type Claims = Readonly<Record<string, unknown>>

export class OidcProvider implements IdentityProvider {
  readonly #config: OidcConfig
  readonly #secret: Secret
  #discovered: Promise<Configuration> | null = null

  constructor(config: OidcConfig, clientSecret: Secret) {
    this.#config = config
    this.#secret = clientSecret
  }

  async begin(redirectUri: string, asksAgain: boolean): ReturnType<IdentityProvider['begin']> {
    const client = await this.#client()
    const checks = { state: randomState(), nonce: randomNonce(), verifier: randomPKCECodeVerifier() }
    // Some providers send groups only with the scope of that name, and others refuse scopes that they do not know.
    const defaults = ['email', 'profile', ...(client.serverMetadata().scopes_supported?.includes('groups') === true ? ['groups'] : [])]
    const url = buildAuthorizationUrl(client, {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...(this.#config.scopes.length > 0 ? this.#config.scopes : defaults)])].join(' '),
      state: checks.state,
      nonce: checks.nonce,
      code_challenge: await calculatePKCECodeChallenge(checks.verifier),
      code_challenge_method: 'S256',
      ...(asksAgain && { prompt: 'login' }),
    })
    return { url: url.href, checks }
  }

  async finish(url: string, { state, nonce, verifier }: LoginChecks): Promise<Identity> {
    const client = await this.#client()
    const { user_claim: user, groups_claim: groups } = this.#config
    let claims: Claims
    try {
      const tokens = await authorizationCodeGrant(client, new URL(url), {
        expectedState: state,
        expectedNonce: nonce,
        pkceCodeVerifier: verifier,
      })
      const own = tokens.claims()!
      // A provider may leave claims out of the ID token, and return them only from its userinfo endpoint.
      const isComplete = claimOf(own, user) !== undefined && claimOf(own, groups) !== undefined
      const hasMore = !isComplete && client.serverMetadata().userinfo_endpoint !== undefined
      claims = hasMore ? { ...(await fetchUserInfo(client, tokens.access_token, own.sub)), ...own } : own
    } catch (thrown) {
      throw failureOf(thrown)
    }
    return identityOf(claims, this.#config)
  }

  /** Discovery is repeated after a failure, so the provider may be down when the server starts. */
  #client(): Promise<Configuration> {
    const { issuer, client_id: clientId } = this.#config
    const secret = this.#secret.reveal()
    const authenticate: ClientAuth = (server, ...rest) => {
      const hasBasic = server.token_endpoint_auth_methods_supported?.includes('client_secret_basic') ?? true
      return (hasBasic ? ClientSecretBasic : ClientSecretPost)(secret)(server, ...rest)
    }
    // The access file allows http only on loopback.
    const execute = new URL(issuer).protocol === 'http:' ? [allowInsecureRequests] : []
    return (this.#discovered ??= discovery(new URL(issuer), clientId, undefined, authenticate, { execute, timeout: timeoutSeconds }).catch(
      (thrown: unknown) => {
        this.#discovered = null
        throw new PromhiveError('UNAVAILABLE', `cannot read the configuration of the provider ${issuer}: ${reasonOf(thrown)}`, {}, thrown)
      },
    ))
  }
}

/** Throws FORBIDDEN if the claims name no user who can be trusted. */
export function identityOf(
  claims: Claims,
  { user_claim: user, groups_claim: groups }: Pick<OidcConfig, 'user_claim' | 'groups_claim'>,
): Identity {
  const name = claimOf(claims, user)
  if (typeof name !== 'string' || name === '') {
    throw new PromhiveError(
      'FORBIDDEN',
      `the provider sent no claim "${user}"; user_claim can name one of: ${Object.keys(claims).join(', ')}`,
    )
  }
  // Some providers let users enter any address. Cognito sends the flag as text.
  if (user === 'email' && [false, 'false'].includes(claims['email_verified'] as boolean | string)) {
    throw new PromhiveError('FORBIDDEN', `the provider has not verified the address ${name}`)
  }
  return { name, groups: [claimOf(claims, groups)].flat().filter((group) => typeof group === 'string') }
}

/** A claim by its name, or by a path such as Keycloak's `realm_access.roles`. Names that are URLs also have dots, so they come first. */
function claimOf(claims: Claims, name: string): unknown {
  return claims[name] ?? name.split('.').reduce<unknown>((parent, key) => (parent as Claims | null | undefined)?.[key], claims)
}

/** Errors of the library carry tokens in their causes, so only their texts are passed on. */
function failureOf(thrown: unknown): PromhiveError {
  if (thrown instanceof AuthorizationResponseError || (thrown instanceof ResponseBodyError && thrown.status < 500)) {
    return new PromhiveError('FORBIDDEN', `the provider refused it: ${thrown.error} ${thrown.error_description ?? ''}`.trim().slice(0, 500))
  }
  if (thrown instanceof WWWAuthenticateChallengeError) {
    return new PromhiveError('FORBIDDEN', 'the provider refused the credentials of this server: check client_id and client_secret_file')
  }
  return new PromhiveError('UNAVAILABLE', `cannot use the response of the provider: ${reasonOf(thrown)}`)
}

/** The cause has the detail, such as `connect ECONNREFUSED` after `fetch failed`. */
const reasonOf = (thrown: unknown): string =>
  thrown instanceof Error && thrown.cause instanceof Error ? `${thrown.message}: ${thrown.cause.message}` : messageOf(thrown)
