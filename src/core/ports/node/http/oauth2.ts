// Gets OAuth2 tokens, with client credentials (RFC 6749 §4.4) or JWT bearer grants (RFC 7523 §2.1),
// and keeps them until shortly before they expire.
import { createPrivateKey, randomUUID, sign, type KeyObject } from 'node:crypto'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import type { OAuth2Options } from '../../../model/http-options.ts'
import type { HttpResponse, HttpClient } from '../../http.ts'
import { asUnsent, byteText, isUnsent } from '../../http-request.ts'
import { Renewal } from '../../renewal.ts'
import type { CredentialFiles } from '../net/files.ts'

const jwtBearer = 'urn:ietf:params:oauth:grant-type:jwt-bearer'
/** Tokens are renewed this long before they expire, so that they are still valid when they arrive. */
const renewalMarginMs = 10_000
const assertionLifeMs = 600_000
const tokenBytesMax = 1 << 20
const errorBodyCharactersMax = 4096
/** The scheme of the Authorization header by the token's type in lower case. Other types are sent as they are. */
const schemes: Readonly<Record<string, string>> = { '': 'Bearer', bearer: 'Bearer', mac: 'MAC', basic: 'Basic' }

/** Names and values of a form as byte strings, which have one character for each byte. `byteText` makes them. */
type Form = Map<string, string>

/** `header` is the value for Authorization. */
type Token = Readonly<{ header: string; untilMs: number }>

export class TokenSource {
  readonly #options: OAuth2Options
  readonly #files: CredentialFiles
  readonly #client: HttpClient
  /** The token, and the secret that it belongs to. If the secret's file changes, the token is dropped. */
  #cache: Readonly<{ secret: string; token: Renewal<Token> }> | null = null
  /** Where the server expects the client's credentials. The first request finds this out. */
  #credentialsLocation: 'header' | 'body' | null = null

  /** @param client client for the token endpoint, with the TLS and proxy settings of `options`. */
  constructor(options: OAuth2Options, files: CredentialFiles, client: HttpClient) {
    this.#options = options
    this.#files = files
    this.#client = client
  }

  /** The value of the Authorization header. Simultaneous requests wait for the same token. */
  async authorization(timeoutMs: number): Promise<string> {
    const options = this.#options
    const secret =
      options.grantType === jwtBearer
        ? this.#files.secret(options.clientCertificateKey, options.clientCertificateKeyFile, 'oauth2 client secret')
        : this.#files.secret(options.clientSecret, options.clientSecretFile, 'oauth2 client secret')
    if (this.#cache?.secret !== secret)
      this.#cache = { secret, token: new Renewal({ nowMs: () => Date.now() }, renewalMarginMs) }
    return (await this.#cache.token.current(() => this.#fetch(secret, timeoutMs))).header
  }

  async #fetch(secret: string, timeoutMs: number): Promise<Token> {
    const options = this.#options
    if (options.grantType === jwtBearer) {
      const form = this.#buildForm({
        grant_type: jwtBearer,
        assertion: signAssertion(options, secret),
        scope: options.scopes.join(' '),
      })
      return readToken(await this.#post(form, {}, timeoutMs))
    }

    const form = this.#buildForm({ grant_type: 'client_credentials', scope: options.scopes.join(' ') })
    const idAndSecret = `${formEscape(byteText(options.clientId))}:${formEscape(secret)}`
    const basicCredentials = Buffer.from(idAndSecret).toString('base64')
    // Tries the credentials in the header first. If the server refuses them there, they are sent in the body
    if (this.#credentialsLocation !== 'body') {
      const response = await this.#post(form, { authorization: `Basic ${basicCredentials}` }, timeoutMs)
      const isAccepted = response.status >= 200 && response.status < 300
      if (this.#credentialsLocation === 'header' || isAccepted) {
        const token = readToken(response)
        this.#credentialsLocation = 'header'
        return token
      }
    }

    form.set('client_id', byteText(options.clientId))
    if (secret !== '') form.set('client_secret', secret)
    const token = readToken(await this.#post(form, {}, timeoutMs))
    this.#credentialsLocation = 'body'
    return token
  }

  #buildForm(fields: Readonly<Record<string, string>>): Form {
    const form: Form = new Map()
    for (const [name, value] of Object.entries(fields)) if (value !== '') form.set(name, byteText(value))
    for (const [name, value] of Object.entries(this.#options.endpointParams)) {
      // Some servers need another grant_type. The other standard parameters cannot be replaced
      if (form.has(name) && name !== 'grant_type') throw oauth2Error(`cannot overwrite parameter "${name}"`)
      form.set(byteText(name), byteText(value))
    }
    return form
  }

  async #post(form: Form, headers: Readonly<Record<string, string>>, timeoutMs: number): Promise<HttpResponse> {
    const parameters = Array.from(form, ([name, value]) => `${formEscape(name)}=${formEscape(value)}`)
    try {
      return await this.#client.request({
        method: 'POST',
        url: this.#options.tokenUrl,
        headers: { 'content-type': 'application/x-www-form-urlencoded', ...headers },
        body: Buffer.from(parameters.join('&')),
        timeoutMs,
        bodyBytesMax: tokenBytesMax,
      })
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'QUERY_TIMEOUT') throw thrown
      const error = oauth2Error(`cannot fetch token: ${messageOf(thrown)}`, thrown)
      // Keeps the mark which says that no connection was established
      throw isUnsent(thrown) ? asUnsent(error) : error
    }
  }
}

/** Escapes bytes for a form, like Go's url.QueryEscape. */
function formEscape(bytes: string): string {
  return bytes
    .replace(/[^A-Za-z0-9_.~ -]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`)
    .replaceAll(' ', '+')
}

function readToken(response: HttpResponse): Token {
  const text = Buffer.from(response.body).toString('utf8')
  if (response.status < 200 || response.status > 299)
    throw oauth2Error(`cannot fetch token: ${response.status}\nResponse: ${text.slice(0, errorBodyCharactersMax)}`)

  const contentType = (response.headers['content-type'] ?? '').split(';')[0]!.trim()
  let fields: Record<string, unknown>
  try {
    fields =
      contentType === 'application/x-www-form-urlencoded' || contentType === 'text/plain'
        ? Object.fromEntries(new URLSearchParams(text))
        : (JSON.parse(text) as Record<string, unknown>)
  } catch (thrown) {
    throw oauth2Error(`cannot parse json: ${messageOf(thrown)}`, thrown)
  }

  if (typeof fields?.['error'] === 'string' && fields['error'] !== '')
    throw oauth2Error(`"${fields['error']}" ${String(fields['error_description'] ?? '')}`.trim())
  const accessToken = fields?.['access_token']
  if (typeof accessToken !== 'string' || accessToken === '') throw oauth2Error('server response missing access_token')

  const tokenType = typeof fields['token_type'] === 'string' ? fields['token_type'] : ''
  const lifeSeconds = Number(fields['expires_in'] ?? 0)
  return {
    header: `${schemes[tokenType.toLowerCase()] ?? tokenType} ${accessToken}`,
    untilMs: lifeSeconds > 0 ? Date.now() + lifeSeconds * 1000 : Infinity,
  }
}

const digests: Readonly<Record<string, string>> = { RS256: 'RSA-SHA256', RS384: 'RSA-SHA384', RS512: 'RSA-SHA512' }

/** The signed JWT that is exchanged for a token. */
function signAssertion(options: OAuth2Options, pem: string): string {
  let key: KeyObject
  try {
    key = createPrivateKey(pem)
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `oauth2: cannot use client certificate key: ${messageOf(thrown)}`,
      {},
      thrown,
    )
  }

  const algorithm = digests[options.signatureAlgorithm] === undefined ? 'RS256' : options.signatureAlgorithm
  const header: Record<string, string> = { alg: algorithm, typ: 'JWT' }
  if (options.clientCertificateKeyId !== '') header['kid'] = options.clientCertificateKeyId

  const nowSeconds = Math.floor(Date.now() / 1000)
  const claims: Record<string, unknown> = {
    iss: options.iss === '' ? options.clientId : options.iss,
    sub: options.clientId,
    jti: randomUUID(),
    aud: options.audience === '' ? options.tokenUrl : options.audience,
    iat: nowSeconds,
    exp: nowSeconds + assertionLifeMs / 1000,
  }
  if (options.scopes.length > 0) claims['scope'] = options.scopes.join(' ')
  Object.assign(claims, options.claims)

  const encodePart = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const headerAndClaims = `${encodePart(header)}.${encodePart(claims)}`
  const signature = sign(digests[algorithm]!, Buffer.from(headerAndClaims), key)
  return `${headerAndClaims}.${signature.toString('base64url')}`
}

function oauth2Error(reason: string, cause?: unknown): PromhiveError {
  return new PromhiveError('UNAVAILABLE', `oauth2: ${reason}`, {}, cause)
}
