// Credentials of a kubeconfig user that expire: a program prints them (`exec`),
// or an OpenID Connect provider issues them (`auth-provider`).
//
//   request ─▶ credentials still valid? ──yes──▶ sent with them ──401──▶ credentials dropped: the next request gets new ones
//                   └──no──▶ log in, once for all waiting requests
import { PromhiveError } from '../../../core/base/errors.ts'
import { cloudHttpClientOptions, type HttpClientOptions, type TlsOptions } from '../../../core/model/http-options.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Http, HttpResponse, HttpClient, HttpRequest } from '../../../core/ports/http.ts'
import type { Programs } from '../../../core/ports/programs.ts'

/** A user's `exec` section. Source: client-go plugin/pkg/client/auth/exec. */
export type ExecLogin = Readonly<{
  kind: 'exec'
  command: string
  args: readonly string[]
  environment: Readonly<Record<string, string>>
  apiVersion: string
  /** Instructions for users without the program. */
  installHint: string
  /** The description of the cluster that the program receives, if `provideClusterInfo` is set. */
  cluster: Readonly<Record<string, unknown>> | null
}>
/** Source: client-go plugin/pkg/client/auth/oidc. */
export type OidcLogin = Readonly<{
  kind: 'oidc'
  issuer: string
  clientId: string
  clientSecret: string
  idToken: string
  refreshToken: string
  tls: TlsOptions
}>
export type Login = ExecLogin | OidcLogin
/** `token`, `cert` and `key` are '' if not given. `expiresMs` is Infinity for credentials that do not expire. */
type Credentials = Readonly<{ token: string; cert: string; key: string; expiresMs: number }>
export type LoginPorts = Readonly<{ http: Http; clock: Clock; programs: Programs }>

const timeoutMs = 60_000
/** How long before their expiry credentials are renewed. */
const marginMs = 10_000

export class LoginClient implements HttpClient {
  readonly #login: Login
  readonly #http: HttpClientOptions
  readonly #ports: LoginPorts
  /** The running or finished login; null if the next request must log in. */
  #credentials: Promise<Credentials> | null = null
  /**
   * When the credentials expire. Infinity during a login, so that no request takes it for expired and starts another.
   */
  #expiresMs = Infinity
  #refreshToken: string
  /** The client for the current certificate. Certificates belong to connections, tokens to single requests. */
  #client: Readonly<{ cert: string; client: HttpClient }> | null = null

  constructor(login: Login, http: HttpClientOptions, ports: LoginPorts) {
    this.#login = login
    this.#http = http
    this.#ports = ports
    this.#refreshToken = login.kind === 'oidc' ? login.refreshToken : ''
  }

  async request(request: HttpRequest): Promise<HttpResponse> {
    if (this.#ports.clock.nowMs() > this.#expiresMs - marginMs) this.#credentials = null
    const asked = (this.#credentials ??= this.#logIn())
    let credentials: Credentials
    try {
      credentials = await asked
    } catch (thrown) {
      if (this.#credentials === asked) this.#credentials = null
      throw thrown
    }
    const { token } = credentials
    const headers = { ...request.headers, ...(token !== '' && { authorization: `Bearer ${token}` }) }
    const response = await this.#clientWith(credentials).request({ ...request, headers })
    if (response.status === 401 && this.#credentials === asked) this.#credentials = null
    return response
  }

  async close(): Promise<void> {
    await this.#client?.client.close()
  }

  async #logIn(): Promise<Credentials> {
    // concurrent requests must share this login, because a refresh token may be valid only once
    this.#expiresMs = Infinity
    const login = this.#login
    const found = login.kind === 'exec' ? await runPlugin(login, this.#ports) : await this.#oidcCredentials(login)
    this.#expiresMs = found.expiresMs
    return found
  }

  #clientWith({ cert, key }: Credentials): HttpClient {
    if (this.#client?.cert === cert) return this.#client.client
    void this.#client?.client.close()
    const tls = cert === '' ? this.#http.tls : { ...this.#http.tls!, cert, key, certFile: '', keyFile: '' }
    const client = this.#ports.http.client({ ...this.#http, ...(tls !== undefined && { tls }) })
    this.#client = { cert, client }
    return client
  }

  /** Uses the token of the file while it is valid, then requests tokens with the refresh token. */
  async #oidcCredentials({ issuer, clientId, clientSecret, idToken, tls }: OidcLogin): Promise<Credentials> {
    const { clock, http } = this.#ports
    const good = (token: string): Credentials => ({ token, cert: '', key: '', expiresMs: expiryOf(token) })
    if (expiryOf(idToken) - marginMs > clock.nowMs()) return good(idToken)
    if (this.#refreshToken === '')
      throw refused('the id-token of the kubeconfig has expired, and it has no refresh-token')
    const basicAuth = { username: clientId, usernameFile: '', password: clientSecret, passwordFile: '' }
    const client = http.client({ ...cloudHttpClientOptions, tls, basicAuth })
    try {
      const read = async (
        request: Pick<HttpRequest, 'method' | 'url' | 'body' | 'headers'>,
      ): Promise<Readonly<Record<string, string>>> => {
        const { status, body } = await client.request({ ...request, timeoutMs, bodyBytesMax: 1 << 20 })
        const text = new TextDecoder().decode(body)
        if (status !== 200) throw refused(`${redactUrl(request.url)} answered ${status}: ${text.slice(0, 200)}`)
        return JSON.parse(text) as Readonly<Record<string, string>>
      }
      const { token_endpoint: url = '' } = await read({
        method: 'GET',
        url: `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`,
      })
      const form = new URLSearchParams({ grant_type: 'refresh_token', refresh_token: this.#refreshToken })
      const response = await read({
        method: 'POST',
        url,
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
        body: new TextEncoder().encode(form.toString()),
      })
      const token = response['id_token'] ?? ''
      if (token === '') throw refused('the provider gave no id_token')
      // a provider may accept each refresh token only once and return the next one
      this.#refreshToken = response['refresh_token'] ?? this.#refreshToken
      return good(token)
    } finally {
      void client.close()
    }
  }
}

function refused(why: string): PromhiveError {
  return new PromhiveError('DISCOVERY', `cannot log in to Kubernetes: ${why}`)
}

/** The time of expiry in milliseconds; 0 if the token is not a JSON Web Token. */
function expiryOf(token: string): number {
  try {
    const { exp } = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as { exp?: number }
    return (exp ?? 0) * 1000
  } catch {
    return 0
  }
}

type ExecCredential = Readonly<{
  kind?: string
  apiVersion?: string
  status?: Readonly<{
    token?: string
    clientCertificateData?: string
    clientKeyData?: string
    expirationTimestamp?: string
  }>
}>

async function runPlugin(login: ExecLogin, { programs }: LoginPorts): Promise<Credentials> {
  const { command, args, environment, apiVersion, cluster, installHint } = login
  const wrong = (why: string): PromhiveError => refused(`exec: ${why}${installHint === '' ? '' : `\n${installHint}`}`)
  const spec = { interactive: false, ...(cluster !== null && { cluster }) }
  const info = JSON.stringify({ kind: 'ExecCredential', apiVersion, spec })
  const call = { command, args, environment: { ...environment, KUBERNETES_EXEC_INFO: info }, timeoutMs }
  const { exitCode, output, errors } = await programs
    .run(call)
    .catch((thrown: Error) => Promise.reject(wrong(thrown.message)))
  if (exitCode !== 0) throw wrong(`${command} failed with exit code ${exitCode}: ${errors.trim().slice(0, 500)}`)
  let printed: ExecCredential
  try {
    printed = JSON.parse(output) as ExecCredential
  } catch {
    throw wrong(`${command} printed no JSON`)
  }
  if (printed.apiVersion !== apiVersion) {
    throw wrong(`${command} speaks ${printed.apiVersion ?? 'no apiVersion'}, the kubeconfig wants ${apiVersion}`)
  }
  const {
    token = '',
    clientCertificateData: cert = '',
    clientKeyData: key = '',
    expirationTimestamp,
  } = printed.status ?? {}
  if (token === '' && cert === '' && key === '') throw wrong(`${command} gave neither a token nor a certificate`)
  if ((cert === '') !== (key === '')) throw wrong(`${command} gave only one of certificate and key`)
  return { token, cert, key, expiresMs: expirationTimestamp === undefined ? Infinity : Date.parse(expirationTimestamp) }
}
