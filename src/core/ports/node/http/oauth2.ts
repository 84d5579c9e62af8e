// Gets OAuth2 tokens, with client credentials (RFC 6749 §4.4) or JWT bearer grants (RFC 7523 §2.1),
// and keeps them until shortly before they expire.
import { createPrivateKey, randomUUID, sign, type KeyObject } from 'node:crypto'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import type { OAuth2Options } from '../../../model/http-options.ts'
import type { HttpResponse, HttpClient } from '../../http.ts'
import { asUnsent, byteText, isUnsent } from '../../http-request.ts'
import type { CredentialFiles } from '../net/files.ts'

const jwtBearer = 'urn:ietf:params:oauth:grant-type:jwt-bearer'
/** Tokens are renewed this long before they expire, so that they are still valid when they arrive. */
const earlyMs = 10_000
const assertionLifeMs = 600_000
const tokenBytesMax = 1 << 20

/** Names and values as bytes, with one character for each. */
type Form = Map<string, string>

type Token = Readonly<{ header: string; expiresAtMs: number }>

export class TokenSource {
  readonly #options: OAuth2Options
  readonly #files: CredentialFiles
  readonly #client: HttpClient
  /** The secret that `#token` belongs to. If its file changes, the token is dropped. */
  #secret = ''
  #token: Token | null = null
  #fetching: Promise<Token> | null = null
  /** Where the server expects the client's credentials. The first request finds this out. */
  #style: 'header' | 'body' | null = null

  /** @param client client for the token endpoint, with the TLS and proxy options of the section. */
  constructor(options: OAuth2Options, files: CredentialFiles, client: HttpClient) {
    this.#options = options
    this.#files = files
    this.#client = client
  }

  /** The value of the Authorization header. Simultaneous requests wait for the same token. */
  async authorization(timeoutMs: number): Promise<string> {
    const o = this.#options
    const secret =
      o.grantType === jwtBearer
        ? this.#files.secret(o.clientCertificateKey, o.clientCertificateKeyFile, 'oauth2 client secret')
        : this.#files.secret(o.clientSecret, o.clientSecretFile, 'oauth2 client secret')
    if (secret !== this.#secret) {
      this.#secret = secret
      this.#token = null
      this.#fetching = null
    }
    if (this.#token !== null && Date.now() < this.#token.expiresAtMs - earlyMs) return this.#token.header
    if (this.#fetching === null) {
      const fetching = this.#fetch(secret, timeoutMs)
      this.#fetching = fetching
      fetching.then(
        (token) => {
          if (this.#fetching !== fetching) return
          this.#token = token
          this.#fetching = null
        },
        () => {
          if (this.#fetching === fetching) this.#fetching = null
        },
      )
    }
    return (await this.#fetching).header
  }

  async #fetch(secret: string, timeoutMs: number): Promise<Token> {
    const o = this.#options
    if (o.grantType === jwtBearer) {
      const form = this.#form({ grant_type: jwtBearer, assertion: assertion(o, secret), scope: o.scopes.join(' ') })
      return readToken(await this.#post(form, {}, timeoutMs))
    }
    const form = this.#form({ grant_type: 'client_credentials', scope: o.scopes.join(' ') })
    const basic = Buffer.from(`${escaped(byteText(o.clientId))}:${escaped(secret)}`).toString('base64')
    // Tries the credentials in the header first. If the server refuses them there, they are sent in the body
    if (this.#style !== 'body') {
      const response = await this.#post(form, { authorization: `Basic ${basic}` }, timeoutMs)
      if (this.#style === 'header' || (response.status >= 200 && response.status < 300)) {
        const token = readToken(response)
        this.#style = 'header'
        return token
      }
    }
    form.set('client_id', byteText(o.clientId))
    if (secret !== '') form.set('client_secret', secret)
    const token = readToken(await this.#post(form, {}, timeoutMs))
    this.#style = 'body'
    return token
  }

  #form(fields: Readonly<Record<string, string>>): Form {
    const form: Form = new Map()
    for (const [name, value] of Object.entries(fields)) if (value !== '') form.set(name, byteText(value))
    for (const [name, value] of Object.entries(this.#options.endpointParams)) {
      // Some servers need another grant_type. The other standard parameters cannot be replaced
      if (form.has(name) && name !== 'grant_type') throw failure(`cannot overwrite parameter "${name}"`)
      form.set(byteText(name), byteText(value))
    }
    return form
  }

  async #post(form: Form, headers: Readonly<Record<string, string>>, timeoutMs: number): Promise<HttpResponse> {
    try {
      return await this.#client.request({
        method: 'POST',
        url: this.#options.tokenUrl,
        headers: { 'content-type': 'application/x-www-form-urlencoded', ...headers },
        body: Buffer.from(Array.from(form, ([name, value]) => `${escaped(name)}=${escaped(value)}`).join('&')),
        timeoutMs,
        bodyBytesMax: tokenBytesMax,
      })
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'QUERY_TIMEOUT') throw thrown
      const error = failure(`cannot fetch token: ${messageOf(thrown)}`, thrown)
      throw isUnsent(thrown) ? asUnsent(error) : error
    }
  }
}

/** Escapes bytes for a form, like Go's url.QueryEscape. */
function escaped(bytes: string): string {
  return bytes
    .replace(/[^A-Za-z0-9_.~ -]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`)
    .replaceAll(' ', '+')
}

function readToken(response: HttpResponse): Token {
  const text = Buffer.from(response.body).toString('utf8')
  if (response.status < 200 || response.status > 299)
    throw failure(`cannot fetch token: ${response.status}\nResponse: ${text.slice(0, 4096)}`)
  const type = (response.headers['content-type'] ?? '').split(';')[0]!.trim()
  let fields: Record<string, unknown>
  try {
    fields =
      type === 'application/x-www-form-urlencoded' || type === 'text/plain'
        ? Object.fromEntries(new URLSearchParams(text))
        : (JSON.parse(text) as Record<string, unknown>)
  } catch (thrown) {
    throw failure(`cannot parse json: ${messageOf(thrown)}`, thrown)
  }
  if (typeof fields?.['error'] === 'string' && fields['error'] !== '')
    throw failure(`"${fields['error']}" ${String(fields['error_description'] ?? '')}`.trim())
  const value = fields?.['access_token']
  if (typeof value !== 'string' || value === '') throw failure('server response missing access_token')
  const kind = typeof fields['token_type'] === 'string' ? fields['token_type'] : ''
  const known: Readonly<Record<string, string>> = { '': 'Bearer', bearer: 'Bearer', mac: 'MAC', basic: 'Basic' }
  const seconds = Number(fields['expires_in'] ?? 0)
  return {
    header: `${known[kind.toLowerCase()] ?? kind} ${value}`,
    expiresAtMs: seconds > 0 ? Date.now() + seconds * 1000 : Infinity,
  }
}

const digests: Readonly<Record<string, string>> = { RS256: 'RSA-SHA256', RS384: 'RSA-SHA384', RS512: 'RSA-SHA512' }

/** The signed JWT that is exchanged for a token. */
function assertion(o: OAuth2Options, pem: string): string {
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
  const algorithm = digests[o.signatureAlgorithm] === undefined ? 'RS256' : o.signatureAlgorithm
  const header: Record<string, string> = { alg: algorithm, typ: 'JWT' }
  if (o.clientCertificateKeyId !== '') header['kid'] = o.clientCertificateKeyId
  const nowSeconds = Math.floor(Date.now() / 1000)
  const claims: Record<string, unknown> = {
    iss: o.iss === '' ? o.clientId : o.iss,
    sub: o.clientId,
    jti: randomUUID(),
    aud: o.audience === '' ? o.tokenUrl : o.audience,
    iat: nowSeconds,
    exp: nowSeconds + assertionLifeMs / 1000,
  }
  if (o.scopes.length > 0) claims['scope'] = o.scopes.join(' ')
  Object.assign(claims, o.claims)
  const part = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const signed = `${part(header)}.${part(claims)}`
  return `${signed}.${sign(digests[algorithm]!, Buffer.from(signed), key).toString('base64url')}`
}

function failure(why: string, cause?: unknown): PromhiveError {
  return new PromhiveError('UNAVAILABLE', `oauth2: ${why}`, {}, cause)
}
