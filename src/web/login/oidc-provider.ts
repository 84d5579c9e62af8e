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
   * @param forcesLogin the user must sign in even if the provider still has a session.
   * @param reducedScopes the scopes to request instead of the defaults, after the provider has refused those.
   */
  async begin(
    redirectUri: string,
    forcesLogin: boolean,
    reducedScopes?: readonly string[],
  ): ReturnType<IdentityProvider['begin']> {
    const client = await this.#client()
    const checks = { state: randomState(), nonce: randomNonce(), verifier: randomPKCECodeVerifier() }

    // Some providers send groups only with the scope of that name, and others refuse scopes that they do not know.
    const hasGroupsScope = client.serverMetadata().scopes_supported?.includes('groups') === true
    const defaults = hasGroupsScope ? ['email', 'profile', 'groups'] : ['email', 'profile']
    const isConfigured = this.#config.scopes.length > 0
    const scopes = isConfigured ? this.#config.scopes : (reducedScopes ?? defaults)

    const url = buildAuthorizationUrl(client, {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...scopes])].join(' '),
      state: checks.state,
      nonce: checks.nonce,
      code_challenge: await calculatePKCECodeChallenge(checks.verifier),
      code_challenge_method: 'S256',
      ...(forcesLogin && { prompt: 'login' }),
    })

    // Keycloak advertises the scopes of all clients in its realm, and refuses those that this client lacks, without
    // saying which. So after a refusal, the login is retried without the last scope.
    const canRetry = !isConfigured && scopes.length > 0
    return { url: url.href, checks: { ...checks, ...(canRetry && { fewerScopes: scopes.slice(0, -1) }) } }
  }

  /** @param url the redirect URI with the provider's parameters. */
  async finish(url: string, checks: LoginChecks): Promise<Identity> {
    const config = this.#config
    const tokens = await this.#redeem(url, checks)
    const idClaims = tokens.claims()!
    const sources: Claims[] = [idClaims]
    const lacks = (claim: string): boolean => sources.every((source) => claimOf(source, claim) === undefined)

    // A provider may leave claims out of the ID token, and return them only from its userinfo endpoint.
    const isIncomplete = lacks(config.user_claim) || lacks(config.groups_claim)
    const lacksVerification = needsVerification(config) && verificationClaims.every(lacks)
    const client = await this.#client()
    if ((isIncomplete || lacksVerification) && client.serverMetadata().userinfo_endpoint) {
      const userInfo = await fetchUserInfo(client, tokens.access_token, idClaims.sub).catch((thrown: unknown) => {
        const purpose = isIncomplete
          ? 'claims that the ID token lacks'
          : 'email_verified (allow_unverified_email skips this)'
        throw new PromhiveError(
          'UNAVAILABLE',
          `cannot ask the provider's userinfo endpoint for ${purpose}: ${reasonOf(thrown)}`,
        )
      })
      sources.push(userInfo)
    }

    if (!lacks(config.user_claim) && lacks(config.groups_claim))
      sources.push(accessClaims(tokens.access_token, idClaims.iss))
    return identityOf(sources, config)
  }

  /**
   * Exchanges the code for tokens. Tries both client authentication methods unless one is configured, because a
   * provider may offer both, but accept only the one that the client was registered with.
   */
  async #redeem(url: string, { state, nonce, verifier }: LoginChecks): ReturnType<typeof authorizationCodeGrant> {
    const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier }
    const metadata = (await this.#client()).serverMetadata()
    const offered = metadata.token_endpoint_auth_methods_supported ?? ['client_secret_basic']
    // The method that was accepted last comes first
    const usable = [...new Set([this.#method, ...clientAuthMethods])].filter((method) => offered.includes(method))
    const isConfigured = this.#config.client_auth_method !== ''
    const methodsToTry = isConfigured || usable.length === 0 ? [this.#method] : usable

    let failure: unknown
    for (const method of methodsToTry) {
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
    const cached = this.#clients.get(method)
    if (cached !== undefined) return cached

    const { issuer, client_id: clientId } = this.#config
    const secret = this.#secret.reveal()
    const authenticate = method === 'client_secret_post' ? ClientSecretPost(secret) : ClientSecretBasic(secret)
    const noClientMetadata = undefined
    const client = discovery(new URL(issuer), clientId, noClientMetadata, authenticate, {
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

/** Whether the provider has refused the credentials of this server, as opposed to those of the user. */
function isClientRefused(thrown: unknown): boolean {
  if (thrown instanceof WWWAuthenticateChallengeError) return true
  if (!(thrown instanceof ResponseBodyError)) return false
  return thrown.status === 401 || ['invalid_client', 'unauthorized_client'].includes(thrown.error)
}

const refusalCharsMax = 500

/** Errors of the library carry tokens in their causes, so only their texts are passed on. */
function failureOf(thrown: unknown): PromhiveError {
  if (isClientRefused(thrown)) {
    const keys = 'client_id, client_secret_file and client_auth_method'
    return new PromhiveError('FORBIDDEN', `the provider refused the credentials of this server: check ${keys}`)
  }
  if (thrown instanceof AuthorizationResponseError || (thrown instanceof ResponseBodyError && thrown.status < 500)) {
    const message = `the provider refused it: ${thrown.error} ${thrown.error_description ?? ''}`
    const why = message.trim().slice(0, refusalCharsMax)
    return new PromhiveError('FORBIDDEN', thrown.error === 'invalid_scope' ? `${why}; check oidc.scopes` : why)
  }
  return new PromhiveError('UNAVAILABLE', `cannot use the response of the provider: ${reasonOf(thrown)}`)
}
