// Credentials of a kubeconfig user that expire: a program prints them (`exec`),
// or an OpenID Connect provider issues them (`auth-provider`).
//
//   request ─▶ credentials still valid? ──yes──▶ sent with them ──401──▶ the next request logs in again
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
/** `token`, `cert` and `key` are '' if not given. `expiresAtMs` is Infinity for credentials that do not expire. */
type Credentials = Readonly<{ token: string; cert: string; key: string; expiresAtMs: number }>
export type LoginPorts = Readonly<{ http: Http; clock: Clock; programs: Programs }>

const timeoutMs = 60_000
/** How long before their expiry credentials are renewed. */
const renewalMarginMs = 10_000
const responseBytesMax = 1 << 20
/** How much of a provider's response, and of a program's errors, an error message quotes. */
const quotedResponseMax = 200
const quotedErrorsMax = 500

/** An HTTP client that logs in when needed, and adds the credentials to each request. */
export class LoginClient implements HttpClient {
  readonly #login: Login
  readonly #httpOptions: HttpClientOptions
  readonly #ports: LoginPorts
  /** The running or finished login; null if the next request must log in. */
  #credentials: Promise<Credentials> | null = null
  /**
   * When the credentials expire. Infinity during a login, so that no request takes it for expired and starts another.
   */
  #expiresAtMs = Infinity
  #refreshToken: string
  /** The client for the current certificate. Certificates belong to connections, tokens to single requests. */
  #client: Readonly<{ cert: string; client: HttpClient }> | null = null

  constructor(login: Login, http: HttpClientOptions, ports: LoginPorts) {
    this.#login = login
    this.#httpOptions = http
    this.#ports = ports
    this.#refreshToken = login.kind === 'oidc' ? login.refreshToken : ''
  }

  async request(request: HttpRequest): Promise<HttpResponse> {
    if (this.#ports.clock.nowMs() > this.#expiresAtMs - renewalMarginMs) this.#credentials = null
    this.#credentials ??= this.#logIn()
    const login = this.#credentials
    let credentials: Credentials
    try {
      credentials = await login
    } catch (thrown) {
      if (this.#credentials === login) this.#credentials = null
      throw thrown
    }

    const { token } = credentials
    const headers = { ...request.headers, ...(token !== '' && { authorization: `Bearer ${token}` }) }
    const response = await this.#clientWith(credentials).request({ ...request, headers })
    if (response.status === 401 && this.#credentials === login) this.#credentials = null
    return response
  }

  async close(): Promise<void> {
    await this.#client?.client.close()
  }

  async #logIn(): Promise<Credentials> {
    // concurrent requests must share this login, because a refresh token may be valid only once
    this.#expiresAtMs = Infinity
    const login = this.#login
    const credentials = login.kind === 'exec' ? await runPlugin(login, this.#ports) : await this.#oidcCredentials(login)
    this.#expiresAtMs = credentials.expiresAtMs
    return credentials
  }

  #clientWith({ cert, key }: Credentials): HttpClient {
    if (this.#client?.cert === cert) return this.#client.client
    void this.#client?.client.close()
    const tls =
      cert === '' ? this.#httpOptions.tls : { ...this.#httpOptions.tls!, cert, key, certFile: '', keyFile: '' }
    const client = this.#ports.http.client({ ...this.#httpOptions, ...(tls !== undefined && { tls }) })
    this.#client = { cert, client }
    return client
  }

  /** Uses the token of the file while it is valid, then requests tokens with the refresh token. */
  async #oidcCredentials({ issuer, clientId, clientSecret, idToken, tls }: OidcLogin): Promise<Credentials> {
    const { clock, http } = this.#ports
    const tokenCredentials = (token: string): Credentials => ({
      token,
      cert: '',
      key: '',
      expiresAtMs: tokenExpiryMs(token),
    })
    if (tokenExpiryMs(idToken) - renewalMarginMs > clock.nowMs()) return tokenCredentials(idToken)
    if (this.#refreshToken === '')
      throw loginError('the id-token of the kubeconfig has expired, and it has no refresh-token')

    const basicAuth = { username: clientId, usernameFile: '', password: clientSecret, passwordFile: '' }
    const client = http.client({ ...cloudHttpClientOptions, tls, basicAuth })
    try {
      const requestJson = async (
        request: Pick<HttpRequest, 'method' | 'url' | 'body' | 'headers'>,
      ): Promise<Readonly<Record<string, string>>> => {
        const { status, body } = await client.request({ ...request, timeoutMs, bodyBytesMax: responseBytesMax })
        const text = new TextDecoder().decode(body)
        if (status !== 200)
          throw loginError(`${redactUrl(request.url)} answered ${status}: ${text.slice(0, quotedResponseMax)}`)
        return JSON.parse(text) as Readonly<Record<string, string>>
      }

      const { token_endpoint: url = '' } = await requestJson({
        method: 'GET',
        url: `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`,
      })
      const form = new URLSearchParams({ grant_type: 'refresh_token', refresh_token: this.#refreshToken })
      const response = await requestJson({
        method: 'POST',
        url,
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
        body: new TextEncoder().encode(form.toString()),
      })
      const token = response['id_token'] ?? ''
      if (token === '') throw loginError('the provider gave no id_token')
      // a provider may accept each refresh token only once and return the next one
      this.#refreshToken = response['refresh_token'] ?? this.#refreshToken
      return tokenCredentials(token)
    } finally {
      void client.close()
    }
  }
}

function loginError(reason: string): PromhiveError {
  return new PromhiveError('DISCOVERY', `cannot log in to Kubernetes: ${reason}`)
}

/** The time of expiry in milliseconds; 0 if the token is not a JSON Web Token. */
function tokenExpiryMs(token: string): number {
  try {
    const [, payload = ''] = token.split('.')
    const { exp: expirySeconds } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as { exp?: number }
    return (expirySeconds ?? 0) * 1000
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
  const hintLine = installHint === '' ? '' : `\n${installHint}`
  const execError = (reason: string): PromhiveError => loginError(`exec: ${reason}${hintLine}`)

  const spec = { interactive: false, ...(cluster !== null && { cluster }) }
  const info = JSON.stringify({ kind: 'ExecCredential', apiVersion, spec })
  const call = { command, args, environment: { ...environment, KUBERNETES_EXEC_INFO: info }, timeoutMs }
  const { exitCode, output, errors } = await programs
    .run(call)
    .catch((thrown: Error) => Promise.reject(execError(thrown.message)))
  if (exitCode !== 0)
    throw execError(`${command} failed with exit code ${exitCode}: ${errors.trim().slice(0, quotedErrorsMax)}`)

  let credential: ExecCredential
  try {
    credential = JSON.parse(output) as ExecCredential
  } catch {
    throw execError(`${command} printed no JSON`)
  }
  if (credential.apiVersion !== apiVersion) {
    throw execError(`${command} speaks ${credential.apiVersion ?? 'no apiVersion'}, the kubeconfig wants ${apiVersion}`)
  }

  const {
    token = '',
    clientCertificateData: cert = '',
    clientKeyData: key = '',
    expirationTimestamp,
  } = credential.status ?? {}
  if (token === '' && cert === '' && key === '') throw execError(`${command} gave neither a token nor a certificate`)
  const hasCert = cert !== ''
  const hasKey = key !== ''
  if (hasCert !== hasKey) throw execError(`${command} gave only one of certificate and key`)
  const expiresAtMs = expirationTimestamp === undefined ? Infinity : Date.parse(expirationTimestamp)
  return { token, cert, key, expiresAtMs }
}
