import type { Secret } from '../base/secret.ts'

/** HTTP client options of a configuration section, after validation. File paths are absolute. */
export type HttpClientOptions = Readonly<{
  basicAuth?: Readonly<{ username: string; usernameFile: string; password: string; passwordFile: string }>
  authorization?: Readonly<{ type: string; credentials: string; credentialsFile: string }>
  oauth2?: OAuth2Options
  tls?: TlsOptions
  proxyUrl?: string
  /** Hosts that are reached without the proxy. With `proxyFromEnvironment`, they add to those of the environment. */
  noProxy?: string
  proxyFromEnvironment?: boolean
  proxyConnectHeader?: Readonly<Record<string, readonly string[]>>
  /** Throws to prevent a connection. Called for the URL of each request, redirect, OAuth2 token and proxy. */
  checkUrl?: ((url: URL) => void) | undefined
  followRedirects: boolean
  enableHttp2: boolean
  /** Uses HTTP/2 without TLS, as gRPC does. The server must support it. */
  http2Clear?: boolean
  /** Each new connection picks any one of the addresses that the host name resolves to. */
  roundRobinDns?: boolean
  /** Limits that are stricter than the client's own. */
  connections?: ConnectionLimits
  httpHeaders?: Readonly<
    Record<string, Readonly<{ values: readonly string[]; secrets: readonly string[]; files: readonly string[] }>>
  >
}>

/** For connections with HTTP/1.1. Infinity means that only the client's own limit applies. */
export type ConnectionLimits = Readonly<{
  /** How long an unused connection stays open. */
  idleMs: number
  idlePerHostMax: number
  connectTimeoutMs: number
  handshakeTimeoutMs: number
}>

/** Prometheus' `tls_config`. A text that is not set is ''. */
export type TlsOptions = Readonly<{
  ca: string
  caFile: string
  cert: string
  certFile: string
  key: string
  keyFile: string
  serverName: string
  insecureSkipVerify: boolean
  /** SHA-256 of a certificate that is accepted regardless of its names, dates and authority: `AB:CD:…`. */
  knownCertificate?: string
  minVersion: TlsVersion | ''
  maxVersion: TlsVersion | ''
}>
export const defaultTlsOptions: TlsOptions = {
  ca: '',
  caFile: '',
  cert: '',
  certFile: '',
  key: '',
  keyFile: '',
  serverName: '',
  insecureSkipVerify: false,
  minVersion: '',
  maxVersion: '',
}
export type TlsVersion = 'TLS10' | 'TLS11' | 'TLS12' | 'TLS13'

export type OAuth2Options = Readonly<{
  clientId: string
  clientSecret: string
  clientSecretFile: string
  grantType: string
  clientCertificateKey: string
  clientCertificateKeyFile: string
  clientCertificateKeyId: string
  signatureAlgorithm: string
  iss: string
  audience: string
  claims: Readonly<Record<string, unknown>>
  scopes: readonly string[]
  tokenUrl: string
  endpointParams: Readonly<Record<string, string>>
  tls?: TlsOptions
  proxyUrl?: string
  noProxy?: string
  proxyFromEnvironment?: boolean
  proxyConnectHeader?: Readonly<Record<string, readonly string[]>>
}>

export const defaultHttpClientOptions: HttpClientOptions = { followRedirects: true, enableHttp2: true }

/** The names of the settings that put credentials into requests. Any header may be one. */
export function credentialSettings({
  basicAuth,
  authorization,
  oauth2,
  httpHeaders = {},
}: HttpClientOptions): string[] {
  return [
    ...(basicAuth === undefined ? [] : ['basic_auth']),
    ...(authorization === undefined ? [] : ['authorization']),
    ...(oauth2 === undefined ? [] : ['oauth2']),
    ...(Object.keys(httpHeaders).length === 0 ? [] : ['http_headers']),
  ]
}

/** The options without the settings that `credentialSettings` names. */
export function withoutCredentialSettings(options: HttpClientOptions): HttpClientOptions {
  const { basicAuth: _basicAuth, authorization: _authorization, oauth2: _oauth2, httpHeaders: _, ...others } = options
  return others
}

/**
 * Uses the proxy that the environment names. Metadata services of clouds are excluded, because through a proxy they
 * would describe the proxy's machine.
 */
export const environmentProxy = {
  proxyFromEnvironment: true,
  noProxy: '169.254.0.0/16,fd00:ec2::/32,metadata.google.internal',
} as const

/** These options with the proxy of the environment, unless they name their own. */
export function orEnvironmentProxy(options: HttpClientOptions): HttpClientOptions {
  const namesProxy = options.proxyUrl !== undefined || options.proxyFromEnvironment === true
  return namesProxy ? options : { ...options, ...environmentProxy }
}

/** Options for requests to clouds whose section has no HTTP options. They match the defaults of the clouds' SDKs. */
export const cloudHttpClientOptions: HttpClientOptions = { ...defaultHttpClientOptions, ...environmentProxy }

/** Credentials for signing requests to AWS. Empty values are taken from the environment. */
export type SigV4Options = Readonly<{
  region: string
  accessKey: string
  secretKey: Secret
  profile: string
  roleArn: string
  externalId: string
  /** Name of the session for `roleArn`; '' = a default. */
  sessionName: string
  tags: Readonly<Record<string, string>>
  useFipsStsEndpoint: boolean
  /** The service that requests are signed for; '' means `aps`, Amazon Managed Service for Prometheus. */
  serviceName: string
}>
