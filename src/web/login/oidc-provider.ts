// Signs users in at an OpenID provider: the authorization code flow with PKCE. Loaded with the first login.
import { decodeJwt } from 'jose/jwt/decode'
import {
  allowInsecureRequests,
  AuthorizationResponseError,
  authorizationCodeGrant,
  buildAuthorizationUrl,
  calculatePKCECodeChallenge,
  ClientSecretBasic,
  ClientSecretPost,
  customFetch,
  discovery,
  fetchUserInfo,
  randomNonce,
  randomPKCECodeVerifier,
  randomState,
  ResponseBodyError,
  WWWAuthenticateChallengeError,
  type Configuration,
  type CustomFetch,
} from 'openid-client'
import type { Identity, IdentityProvider, LoginChecks } from '../api/edge/access/options.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Secret } from '../../core/base/secret.ts'
import { clientAuthMethods, type ClientAuthMethod, type OidcConfig } from '../../config/provider-config.ts'
import { claimOf, identityOf, needsVerification, verificationClaims, type Claims } from './claims.ts'
import { providerFetch, providerTimeoutMs, reasonOf } from './provider-fetch.ts'

export class OidcProvider implements IdentityProvider {
  readonly #config: OidcConfig
  readonly #secret: Secret
  readonly #clients = new Map<ClientAuthMethod, Promise<Configuration>>()
  /**
   * The client authentication method that the provider accepted last. The default is `client_secret_post`, because
   * Google refuses the percent-encoding that the standard demands for `client_secret_basic`.
   */
  #method: ClientAuthMethod

  constructor(config: OidcConfig, clientSecret: Secret) {
    this.#config = config
    this.#secret = clientSecret
    this.#method = config.client_auth_method || 'client_secret_post'
  }

  /**
   * Returns the URL of the provider's page for signing in, and the secrets that `finish` checks.
   * @param asksAgain the user must sign in even if the provider still has a session.
   * @param fewer the scopes to request instead of the defaults, after the provider has refused those.
   */
  async begin(
    redirectUri: string,
    asksAgain: boolean,
    fewer?: readonly string[],
  ): ReturnType<IdentityProvider['begin']> {
    const client = await this.#client()
    const checks = { state: randomState(), nonce: randomNonce(), verifier: randomPKCECodeVerifier() }
    // Some providers send groups only with the scope of that name, and others refuse scopes that they do not know.
    const defaults = [
      'email',
      'profile',
      ...(client.serverMetadata().scopes_supported?.includes('groups') === true ? ['groups'] : []),
    ]
    const isConfigured = this.#config.scopes.length > 0
    const scopes = isConfigured ? this.#config.scopes : (fewer ?? defaults)
    const url = buildAuthorizationUrl(client, {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...scopes])].join(' '),
      state: checks.state,
      nonce: checks.nonce,
      code_challenge: await calculatePKCECodeChallenge(checks.verifier),
      code_challenge_method: 'S256',
      ...(asksAgain && { prompt: 'login' }),
    })
    // Keycloak advertises the scopes of all clients in its realm, and refuses those that this client lacks, without
    // saying which. So after a refusal, the login is retried without the last scope.
    return {
      url: url.href,
      checks: { ...checks, ...(!isConfigured && scopes.length > 0 && { fewerScopes: scopes.slice(0, -1) }) },
    }
  }

  /** @param url the redirect URI with the provider's parameters. */
  async finish(url: string, checks: LoginChecks): Promise<Identity> {
    const config = this.#config
    const tokens = await this.#redeem(url, checks)
    const own = tokens.claims()!
    const sources: Claims[] = [own]
    const lacks = (claim: string): boolean => sources.every((one) => claimOf(one, claim) === undefined)
    // A provider may leave claims out of the ID token, and return them only from its userinfo endpoint.
    const isIncomplete = lacks(config.user_claim) || lacks(config.groups_claim)
    const client = await this.#client()
    if (
      (isIncomplete || (needsVerification(config) && verificationClaims.every(lacks))) &&
      client.serverMetadata().userinfo_endpoint
    ) {
      const info = await fetchUserInfo(client, tokens.access_token, own.sub).catch((thrown: unknown) => {
        const purpose = isIncomplete
          ? 'claims that the ID token lacks'
          : 'email_verified (allow_unverified_email skips this)'
        throw new PromhiveError(
          'UNAVAILABLE',
          `cannot ask the provider's userinfo endpoint for ${purpose}: ${reasonOf(thrown)}`,
        )
      })
      sources.push(info)
    }
    if (!lacks(config.user_claim) && lacks(config.groups_claim))
      sources.push(accessClaims(tokens.access_token, own.iss))
    return identityOf(sources, config)
  }

  /**
   * Exchanges the code for tokens. Tries both client authentication methods unless one is configured, because a
   * provider may offer both, but accept only the one that the client was registered with.
   */
  async #redeem(url: string, { state, nonce, verifier }: LoginChecks): ReturnType<typeof authorizationCodeGrant> {
    const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier }
    const offered = (await this.#client()).serverMetadata().token_endpoint_auth_methods_supported ?? [
      'client_secret_basic',
    ]
    const usable = [...new Set([this.#method, ...clientAuthMethods])].filter((method) => offered.includes(method))
    let failure: unknown
    for (const method of this.#config.client_auth_method === '' && usable.length > 0 ? usable : [this.#method]) {
      try {
        const tokens = await authorizationCodeGrant(await this.#client(method), new URL(url), checks)
        this.#method = method
        return tokens
      } catch (thrown) {
        failure = thrown
        if (!isClientRefused(thrown)) break
      }
    }
    throw failureOf(failure)
  }

  /**
   * The library's client for an authentication method, from the provider's discovery document. Discovery is repeated
   * after a failure, so the provider may be down when the server starts.
   */
  #client(method = this.#method): Promise<Configuration> {
    const known = this.#clients.get(method)
    if (known !== undefined) return known
    const { issuer, client_id: clientId } = this.#config
    const authenticate = (method === 'client_secret_post' ? ClientSecretPost : ClientSecretBasic)(this.#secret.reveal())
    const client = discovery(new URL(issuer), clientId, undefined, authenticate, {
      // The access file allows http only on loopback.
      execute: new URL(issuer).protocol === 'http:' ? [allowInsecureRequests] : [],
      timeout: providerTimeoutMs / 1000,
      [customFetch]: providerFetch(this.#config) as CustomFetch,
    }).catch((thrown: unknown) => {
      this.#clients.delete(method)
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot read the configuration of the provider ${issuer}: ${reasonOf(thrown)}`,
        {},
        thrown,
      )
    })
    this.#clients.set(method, client)
    return client
  }
}

/**
 * The claims of the access token, because Keycloak has roles only there. Like the ID token, it came straight from the
 * provider, so its signature need not be checked.
 */
function accessClaims(token: string, issuer: string): Claims {
  try {
    const claims = decodeJwt(token)
    return claims.iss === issuer ? claims : {}
  } catch {
    // The access tokens of many providers are opaque.
    return {}
  }
}

const isClientRefused = (thrown: unknown): boolean =>
  thrown instanceof WWWAuthenticateChallengeError ||
  (thrown instanceof ResponseBodyError &&
    (thrown.status === 401 || ['invalid_client', 'unauthorized_client'].includes(thrown.error)))

/** Errors of the library carry tokens in their causes, so only their texts are passed on. */
function failureOf(thrown: unknown): PromhiveError {
  if (isClientRefused(thrown)) {
    const keys = 'client_id, client_secret_file and client_auth_method'
    return new PromhiveError('FORBIDDEN', `the provider refused the credentials of this server: check ${keys}`)
  }
  if (thrown instanceof AuthorizationResponseError || (thrown instanceof ResponseBodyError && thrown.status < 500)) {
    const why = `the provider refused it: ${thrown.error} ${thrown.error_description ?? ''}`.trim().slice(0, 500)
    return new PromhiveError('FORBIDDEN', thrown.error === 'invalid_scope' ? `${why}; check oidc.scopes` : why)
  }
  return new PromhiveError('UNAVAILABLE', `cannot use the response of the provider: ${reasonOf(thrown)}`)
}
