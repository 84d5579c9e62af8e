// Applies --web.config.file: TLS with certificates that are read again when they change, headers, a rate limit, and
// basic authentication.
// Source: prometheus/exporter-toolkit web.
import { createHmac, randomBytes, X509Certificate } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { SecureContextOptions } from 'node:tls'
import { compare } from 'bcryptjs'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { Serial } from '../../../core/base/serial.ts'
import { ciphersAsInGo } from '../../../core/model/tls-as-in-go.ts'
import { plainError, type ApiResponse } from './envelope.ts'
import type { EdgeClock, Route } from './routes.ts'
import type { WebFiles, WebOptions, WebTlsOptions, WebTlsVersion } from './web-options.ts'

/** The current options of --web.config.file. The file is parsed again whenever `WebFiles.version` changes. */
export class WebConfigFile {
  readonly path: string
  readonly #files: WebFiles
  #version = ''
  #options: WebOptions | null = null
  #lastCertificate = { version: '', fingerprint: '' }

  constructor(path: string, files: WebFiles) {
    this.path = path
    this.#files = files
  }

  /** Throws PromhiveError CONFIG_INVALID, or the error from reading the file. */
  current(): WebOptions {
    const version = this.#files.version(this.path)
    if (this.#options === null || version !== this.#version) {
      this.#options = this.#files.parse(this.#files.read(this.path), this.path)
      this.#version = version
    }
    return this.#options
  }

  /** Certificates and keys for a new connection. `version` changes with them. */
  certificates(): { version: string; context: () => SecureContextOptions } {
    const { tls } = this.current()
    if (tls === null)
      throw new PromhiveError('CONFIG_INVALID', `cannot serve TLS: ${this.path} has no tls_server_config any more`)
    const paths = [tls.certFile, tls.keyFile, tls.clientCaFile].filter((path) => path !== '')
    const version = [this.#version, ...paths.map((path) => this.#files.version(path))].join('\n')
    return { version, context: () => secureContext(tls, this.#files) }
  }

  /**
   * SHA-256 of the certificate for new connections, by which other nodes of a hive recognize this one. While its files
   * are unreadable, as during their replacement, the hash of the previous certificate.
   */
  fingerprint(): string {
    try {
      const { version, context } = this.certificates()
      if (version !== this.#lastCertificate.version) {
        const certificate = new X509Certificate(context().cert as string)
        this.#lastCertificate = { version, fingerprint: certificate.fingerprint256 }
      }
    } catch {}
    return this.#lastCertificate.fingerprint
  }
}

const nodeTlsVersions: Readonly<Record<WebTlsVersion, 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3'>> = {
  TLS10: 'TLSv1',
  TLS11: 'TLSv1.1',
  TLS12: 'TLSv1.2',
  TLS13: 'TLSv1.3',
}
const curves: Readonly<Record<string, string>> = {
  CurveP256: 'P-256',
  CurveP384: 'P-384',
  CurveP521: 'P-521',
  X25519: 'X25519',
}
/** OpenSSL's names for Go's cipher suites. Only those of TLS 1.3 begin with `TLS_` in OpenSSL. */
const ciphers: Readonly<Record<string, string>> = {
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_AES_128_GCM_SHA256: 'TLS_AES_128_GCM_SHA256',
  TLS_AES_256_GCM_SHA384: 'TLS_AES_256_GCM_SHA384',
  TLS_CHACHA20_POLY1305_SHA256: 'TLS_CHACHA20_POLY1305_SHA256',
}

/**
 * Converts a TLS configuration to Node's options and reads certificates and keys. Throws CONFIG_INVALID for an unknown
 * suite or curve.
 */
export function secureContext(tls: WebTlsOptions, files: WebFiles): SecureContextOptions {
  const readPem = (text: string, path: string): string | Buffer => (path === '' ? text : Buffer.from(files.read(path)))
  const opensslName = (table: Readonly<Record<string, string>>, name: string, noun: string): string => {
    const translated = Object.hasOwn(table, name) ? table[name] : undefined
    if (translated === undefined) throw new PromhiveError('CONFIG_INVALID', `unknown ${noun}: ${name}`)
    return translated
  }

  const suites = tls.cipherSuites.map((name) => opensslName(ciphers, name, 'cipher'))
  // as in Go, a list with only older suites does not affect those of TLS 1.3
  if (suites.length > 0 && !suites.some((suite) => suite.startsWith('TLS_'))) {
    suites.unshift('TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256')
  }

  const hasClientCa = tls.clientCa !== '' || tls.clientCaFile !== ''
  const cipherList = suites.length > 0 ? suites.join(':') : process.getBuiltinModule('node:tls').DEFAULT_CIPHERS
  return {
    cert: readPem(tls.cert, tls.certFile),
    key: readPem(tls.key, tls.keyFile),
    ...(hasClientCa && { ca: readPem(tls.clientCa, tls.clientCaFile) }),
    minVersion: nodeTlsVersions[tls.minVersion],
    maxVersion: nodeTlsVersions[tls.maxVersion],
    honorCipherOrder: tls.preferServerCipherSuites,
    ciphers: ciphersAsInGo(cipherList, tls.minVersion),
    ...(tls.curvePreferences.length > 0 && {
      ecdhCurve: tls.curvePreferences.map((name) => opensslName(curves, name, 'curve')).join(':'),
    }),
  }
}

/** Whether the handshake requests a certificate, and whether it fails if the certificate is invalid. */
export function clientAuthOf(tls: WebTlsOptions): { requestCert: boolean; rejectUnauthorized: boolean } {
  return {
    requestCert: tls.clientAuth !== 'NoClientCert',
    rejectUnauthorized: tls.clientAuth === 'RequireAndVerifyClientCert',
  }
}

type ClientSocket = Readonly<{
  authorized: boolean
  authorizationError: unknown
  getPeerCertificate: () => Readonly<{ subjectaltname?: string | undefined }>
}>

/** Returns the problem with a client's certificate after the handshake, or null. */
export function clientProblem(tls: WebTlsOptions, socket: ClientSocket): string | null {
  if (tls.clientAuth === 'NoClientCert') return null
  const certificate = socket.getPeerCertificate()
  const hasCertificate = Object.keys(certificate).length > 0
  if (!hasCertificate) {
    // A list of allowed names requires a certificate with one of them
    const isRequired = tls.clientAuth.startsWith('Require') || tls.clientAllowedSans !== null
    return isRequired ? "client didn't provide a certificate" : null
  }

  const mustVerify = tls.clientAuth === 'VerifyClientCertIfGiven' || tls.clientAuth === 'RequireAndVerifyClientCert'
  if (mustVerify && !socket.authorized)
    return `client's certificate is not trusted: ${String(socket.authorizationError)}`

  if (tls.clientAllowedSans === null) return null
  const names = subjectNames(certificate.subjectaltname ?? '').map(canonicalName)
  if (tls.clientAllowedSans.some((allowed) => names.includes(canonicalName(allowed)))) return null
  return `could not find allowed SANs in client cert, found: [${names.join(' ')}]`
}

/** Node prints an IPv6 address as `2001:DB8:0:0:0:0:0:1`, but Go and users write `2001:db8::1`. */
function canonicalName(name: string): string {
  const mayBeIpv6 = /^[\da-f:]+$/i.test(name)
  if (!mayBeIpv6) return name
  // The parser of URLs shortens the address, and returns it in brackets
  const bracketed = URL.parse(`http://[${name}]`)?.hostname
  return bracketed?.slice(1, -1) ?? name
}

/** One entry of a list that is separated by commas. Commas within quotes do not separate. */
const listEntryPattern = /(?:[^,"]|"(?:[^"\\]|\\.)*")+/g

/** Extracts the names from `DNS:a, IP Address:1.2.3.4, URI:"x, y"`. */
export function subjectNames(text: string): string[] {
  const names: string[] = []
  for (const entry of text.match(listEntryPattern) ?? []) {
    const [, untrimmedValue] = /^\s*(?:DNS|IP Address|URI|email):(.*)$/.exec(entry) ?? []
    if (untrimmedValue === undefined) continue
    const value = untrimmedValue.trim()
    names.push(value.startsWith('"') ? String(JSON.parse(value)) : value)
  }
  return names
}

/** The number of wrong credentials that are cached. */
const rejectedMax = 100
/** Compared if the user does not exist, so that the response time does not reveal this. bcrypt of "fakepassword". */
const nobodyHash = '$2y$10$QOauhQNbBCuQDKes6eFzPeMqBSjb7Mr5DUmpZ/VcEd00UAV/LDeSi'
/** The maximum number of waiting password checks, so that a flood of wrong passwords does not accumulate. */
const waitingMax = 64

/** The caller is unknown, so the text quotes nothing of the file, which has the hashes of passwords. */
const invalidFileText =
  'cannot serve any request: the file of --web.config.file is invalid or unreadable. The log of the server says why. ' +
  'Correct the file; no restart is needed'

/** Checks every request before it reaches the routes. */
export class WebGuard {
  readonly #file: WebConfigFile | null
  readonly #logger: Logger
  readonly #clock: EdgeClock
  readonly #openPaths: ReadonlySet<string> | 'all'
  #users: WebOptions['users'] = {}
  /** The random key with which credentials are hashed for the two caches below, so that these hold no passwords. */
  #key: Uint8Array | null = null
  /** The hash of each user's correct credentials. Wrong ones are cached apart, so that they cannot evict these. */
  readonly #accepted = new Map<string, string>()
  readonly #rejected = new Set<string>()
  /** Runs one comparison at a time, because each uses most of a core. */
  readonly #comparisons = new Serial()
  /** The number of comparisons that are queued or running. */
  #pendingComparisons = 0
  /** The tokens left in the bucket of the rate limit; null until the first request fills it. */
  #tokens: number | null = null
  #filledAtMs = 0

  /** @param openPaths where `check` demands no password; `all` if an access file decides this instead. */
  constructor(file: WebConfigFile | null, clock: EdgeClock, logger: Logger, openPaths: ReadonlySet<string> | 'all') {
    this.#file = file
    this.#openPaths = openPaths
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Returns the error response for a request that is not allowed, else null. Adds the configured headers to `response`.
   */
  check(
    request: IncomingMessage,
    response: ServerResponse,
    route?: Pick<Route, 'hasOwnCredential'>,
  ): ApiResponse | null | Promise<ApiResponse | null> {
    if (this.#file === null) return null
    let options: WebOptions
    try {
      options = this.#file.current()
    } catch (thrown) {
      this.#logger.error({ err: messageOf(thrown) }, 'Unable to parse configuration')
      return plainError(500, invalidFileText)
    }
    this.#users = options.users
    if (!this.#takeToken(options)) return plainError(429, 'Too Many Requests')
    for (const [name, value] of Object.entries(options.headers)) response.setHeader(name, value)

    const isOpenPath = this.#openPaths === 'all' || this.#openPaths.has(request.url ?? '')
    if (isOpenPath || route?.hasOwnCredential === true || Object.keys(options.users).length === 0) return null
    const credentials = basicCredentials(request.headers.authorization ?? '')
    const verdict = credentials !== null && this.checkPassword(credentials.user, credentials.password)
    return typeof verdict === 'boolean' ? rejectionOf(verdict) : verdict.then(rejectionOf)
  }

  /**
   * Whether an Authorization header has the name and password of a user in this file. For requests that have arrived at
   * another port, and so have not passed `check`. Throws if the file is invalid.
   */
  async acceptsLogin(authorization: string): Promise<boolean> {
    this.#users = this.#file?.current().users ?? {}
    const credentials = basicCredentials(authorization)
    return credentials !== null && (await this.checkPassword(credentials.user, credentials.password)) === true
  }

  /** The user of a request whose password `check` has accepted; '' if the web configuration has no users. */
  userOf(request: IncomingMessage): string {
    const user = basicCredentials(request.headers.authorization ?? '')?.user ?? ''
    return this.hasUser(user) ? user : ''
  }

  /** Whether the web configuration had this user at the last `check`. */
  hasUser(user: string): boolean {
    return Object.hasOwn(this.#users, user)
  }

  /** The users that the web configuration had at the last `check`. */
  get userNames(): string[] {
    return Object.keys(this.#users)
  }

  get hasUsers(): boolean {
    return this.userNames.length > 0
  }

  /** The hash of a user's password as the file has it now; null for an unknown user. Throws if the file is invalid. */
  passwordHashOf(user: string): string | null {
    this.#users = this.#file?.current().users ?? {}
    return this.hasUser(user) ? this.#users[user]! : null
  }

  /** Whether a password is correct; returned synchronously if it is cached. Null if too many checks are waiting. */
  checkPassword(user: string, password: string): boolean | Promise<boolean | null> {
    if (!this.hasUsers) return false
    const userExists = this.hasUser(user)
    const hash = userExists ? this.#users[user]! : nobodyHash
    const cacheKey = this.#cacheKey(user, hash, password)
    const cachedVerdict = this.#cachedVerdict(user, cacheKey)
    if (cachedVerdict !== undefined) return cachedVerdict

    if (this.#pendingComparisons >= waitingMax) return Promise.resolve(null)
    this.#pendingComparisons++
    return this.#comparisons
      .run(async () => {
        // A request ahead in the queue may have had the same credentials
        const verdictSinceQueued = this.#cachedVerdict(user, cacheKey)
        if (verdictSinceQueued !== undefined) return verdictSinceQueued
        const isCorrect = (await comparePassword(password, hash)) && userExists
        if (isCorrect) this.#accepted.set(user, cacheKey)
        else this.#rejected.add(cacheKey)
        if (this.#rejected.size > rejectedMax) {
          const [oldestKey] = this.#rejected
          this.#rejected.delete(oldestKey!)
        }
        return isCorrect
      })
      .catch((thrown: unknown) => {
        this.#logger.error({ err: messageOf(thrown) }, 'Unable to check a password')
        return false
      })
      .finally(() => this.#pendingComparisons--)
  }

  /** Whether `checkPassword` has accepted these credentials, and they are still valid. It compares no hash. */
  hasAccepted(user: string, password: string): boolean {
    return this.hasUser(user) && this.#accepted.get(user) === this.#cacheKey(user, this.#users[user]!, password)
  }

  #cacheKey(user: string, hash: string, password: string): string {
    this.#key ??= randomBytes(32)
    return createHmac('sha256', this.#key)
      .update(JSON.stringify([user, hash, password]))
      .digest('base64')
  }

  /** Whether these credentials were correct; undefined if they are not cached. */
  #cachedVerdict(user: string, cacheKey: string): boolean | undefined {
    if (this.#accepted.get(user) === cacheKey) return true
    return this.#rejected.has(cacheKey) ? false : undefined
  }

  /** Whether the rate limit admits another request. */
  #takeToken(options: WebOptions): boolean {
    const { rateLimit } = options
    if (rateLimit === null || rateLimit.intervalMs <= 0) return true
    const nowMs = this.#clock.monotonicMs()
    if (this.#tokens === null) this.#tokens = rateLimit.burst
    else {
      const newTokens = (nowMs - this.#filledAtMs) / rateLimit.intervalMs
      this.#tokens = Math.min(rateLimit.burst, this.#tokens + newTokens)
    }
    this.#filledAtMs = nowMs
    if (this.#tokens < 1) return false
    this.#tokens--
    return true
  }
}

/** Parses an Authorization header. Null if it is not of the scheme Basic, or invalid. */
export function basicCredentials(header: string): Readonly<{ user: string; password: string }> | null {
  const [, encoded] = /^basic +([A-Za-z0-9+/=_-]+) *$/i.exec(header) ?? []
  if (encoded === undefined) return null
  const text = Buffer.from(encoded, 'base64').toString('utf8')
  const colonIndex = text.indexOf(':')
  return colonIndex < 0 ? null : { user: text.slice(0, colonIndex), password: text.slice(colonIndex + 1) }
}

/**
 * bcrypt only uses the first 72 bytes. Go rejects longer passwords, so that different passwords are never treated as
 * equal.
 */
async function comparePassword(password: string, hash: string): Promise<boolean> {
  if (Buffer.byteLength(password) > 72) return false
  return compare(password, hash)
}

/** @param isAuthenticated null if too many checks were waiting. */
function rejectionOf(isAuthenticated: boolean | null): ApiResponse | null {
  if (isAuthenticated === null) return plainError(503, 'Service Unavailable')
  return isAuthenticated ? null : plainError(401, 'Unauthorized', { 'WWW-Authenticate': 'Basic' })
}
