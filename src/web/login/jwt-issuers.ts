// Verifies bearer tokens that are JWTs of the issuers in the access file. Loaded with the first such token.
import { JOSEError, JWKSNoMatchingKey } from 'jose/errors'
import { createLocalJWKSet } from 'jose/jwks/local'
import { decodeJwt } from 'jose/jwt/decode'
import { jwtVerify, type JWTVerifyGetKey } from 'jose/jwt/verify'
import type { Identity } from '../api/edge/access/options.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { providerUrlProblem, type JwtConfig, type JwtIssuer } from '../../config/provider-config.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { identityOf } from './claims.ts'
import { providerFetch, reasonOf, type ProviderFetch } from './provider-fetch.ts'

/** Known keys are read again in the background after this time. */
const refreshEveryMs = 10 * 60_000
/** Anybody can send a token with an unknown key, so the issuer is asked at most this often. */
const fetchEveryMsMin = 10_000
const clockToleranceSeconds = 60
/** Limits how much of an unverified token an error repeats. */
const quotedCharsMax = 300

export type IssuerDependencies = Readonly<{ clock: Pick<Clock, 'nowMs' | 'monotonicMs'>; logger: Logger }>

export class JwtIssuers {
  readonly #issuers: readonly Readonly<{ config: JwtIssuer; keys: IssuerKeys }>[]
  readonly #clock: IssuerDependencies['clock']

  constructor(configs: readonly JwtIssuer[], deps: IssuerDependencies) {
    this.#issuers = configs.map((config) => ({ config, keys: new IssuerKeys(config, deps) }))
    this.#clock = deps.clock
  }

  /** Rejects with FORBIDDEN if the token is invalid, and with UNAVAILABLE if its key cannot be read now. */
  async verify(token: string, hasPassword: (user: string) => boolean): Promise<Identity> {
    try {
      // The signature is not checked yet. These claims only select the issuer whose keys will check it
      const { iss, aud } = decodeJwt(token)
      const tokenAudiences = [aud].flat()
      const issuer = this.#issuers.find(
        ({ config }) => config.issuer === iss && config.audiences.some((audience) => tokenAudiences.includes(audience)),
      )
      if (issuer === undefined) {
        const claims = JSON.stringify({ issuer: iss, audience: aud }).slice(0, quotedCharsMax)
        throw new Error(`jwt has no entry for ${claims}`)
      }

      const { config, keys } = issuer
      // A key set has only public keys, so the library refuses unsigned tokens and those with a shared secret.
      const { payload } = await jwtVerify(token, keys.find, {
        issuer: config.issuer,
        audience: [...config.audiences],
        requiredClaims: ['exp'],
        clockTolerance: clockToleranceSeconds,
        currentDate: new Date(this.#clock.nowMs()),
      })

      const identity = identityOf([payload], config)
      if (config.prefix === '' && !config.sharesNames) this.#demandOwnNames(identity, hasPassword)
      return {
        ...identity,
        name: config.prefix + identity.name,
        groups: identity.groups.map((group) => config.prefix + group),
      }
    } catch (thrown) {
      if (thrown instanceof PromhiveError) throw thrown
      const isExpired = thrown instanceof JOSEError && thrown.code === 'ERR_JWT_EXPIRED'
      throw new PromhiveError('FORBIDDEN', isExpired ? 'it has expired' : messageOf(thrown))
    }
  }

  /** Throws if an issuer without a prefix names a user with a password, or a user or group of another issuer. */
  #demandOwnNames({ name, groups }: Identity, hasPassword: (user: string) => boolean): void {
    const prefixes = this.#issuers.map(({ config }) => config.prefix.toLowerCase()).filter((prefix) => prefix !== '')
    // Grants match addresses in any case, and groups also without a leading slash
    const hasPrefix = (text: string): boolean =>
      prefixes.some((prefix) => [prefix, `/${prefix}`].some((start) => text.toLowerCase().startsWith(start)))
    const foreignName = hasPassword(name) ? name : [name, ...groups].find(hasPrefix)
    if (foreignName !== undefined)
      throw new Error(`${JSON.stringify(foreignName)} belongs to another login; give its issuer a prefix`)
  }
}

/** The public keys of an issuer. Unlike the library's remote key set, this keeps them while the issuer is down. */
class IssuerKeys {
  readonly #config: JwtConfig
  readonly #deps: IssuerDependencies
  readonly #fetch: ProviderFetch
  #keys: JWTVerifyGetKey = createLocalJWKSet({ keys: [] })
  #fetchedMs = -Infinity
  /** Whether the last request for the keys has succeeded. */
  #lastFetchSucceeded = Promise.resolve(false)

  constructor(config: JwtConfig, deps: IssuerDependencies) {
    this.#config = config
    this.#deps = deps
    this.#fetch = providerFetch(config)
  }

  /** Returns the key of a token. Only a token with an unknown key waits for the issuer's response. */
  readonly find: JWTVerifyGetKey = async (header, token) => {
    const lookUp = async () => {
      try {
        return await this.#keys(header, token)
      } catch (thrown) {
        if (thrown instanceof JWKSNoMatchingKey) return null
        throw thrown
      }
    }

    const cachedKey = await lookUp()
    const nowMs = this.#deps.clock.monotonicMs()
    const intervalMs = cachedKey === null ? fetchEveryMsMin : refreshEveryMs
    const fetchesNow = nowMs - this.#fetchedMs >= intervalMs
    if (fetchesNow) {
      this.#fetchedMs = nowMs
      this.#lastFetchSucceeded = this.#fetchKeys()
    }
    if (cachedKey !== null) return cachedKey

    const hasSucceeded = await this.#lastFetchSucceeded
    const key = await lookUp()
    if (key !== null) return key
    if (fetchesNow && hasSucceeded) throw new PromhiveError('FORBIDDEN', 'its issuer does not list its key')
    // The request has failed, or was made before this token arrived. So the key may be newer than the list.
    throw new PromhiveError('UNAVAILABLE', `cannot get the key of this token from ${this.#config.issuer} now`)
  }

  /** Returns whether it has succeeded, and never rejects. */
  async #fetchKeys(): Promise<boolean> {
    const { issuer, jwks_url: configuredUrl } = this.#config
    try {
      const discoveryUrl = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`
      const url = configuredUrl || (await this.#fetchJson<{ jwks_uri: string }>(discoveryUrl)).jwks_uri
      const problem = providerUrlProblem(url)
      if (problem !== null) throw new Error(`jwks_uri: ${problem}`)
      this.#keys = createLocalJWKSet(await this.#fetchJson(url))
      return true
    } catch (thrown) {
      this.#deps.logger.warn(
        { issuer, err: reasonOf(thrown) },
        'Cannot read the keys of an issuer of tokens; known keys stay valid',
      )
      return false
    }
  }

  async #fetchJson<T>(url: string): Promise<T> {
    const response = await this.#fetch(url)
    const text = await response.text()
    if (response.status !== 200) throw new Error(`${url} responds with status ${response.status}`)
    return JSON.parse(text) as T
  }
}
