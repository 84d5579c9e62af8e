// Converts the HTTP client settings of resources (authentication, TLS, proxies) to keys of prometheus.yml.
// The result contains the values from Secrets and ConfigMaps, which `assets` reads. A `Section` is a part of
// prometheus.yml, and a scrape class is a named set of defaults in the Prometheus resource.
import {
  readSecretOrConfigMap,
  withoutUnset,
  snakeCaseFields,
  withErrorPrefix,
  type Assets,
  type KeyReference,
  type SecretOrConfigMap,
  type Section,
} from './resource.ts'

export type TlsConfig = Readonly<{
  ca?: SecretOrConfigMap
  cert?: SecretOrConfigMap
  keySecret?: KeyReference
  caFile?: string
  certFile?: string
  keyFile?: string
  serverName?: string
  insecureSkipVerify?: boolean
  minVersion?: string
  maxVersion?: string
}>
export type Authorization = Readonly<{ type?: string; credentials?: KeyReference; credentialsFile?: string }>
type ProxyConfig = {
  readonly proxyUrl?: string
  readonly noProxy?: string
  readonly proxyFromEnvironment?: boolean
  readonly proxyConnectHeader?: Readonly<Record<string, readonly KeyReference[]>>
}
type OAuth2 = Readonly<
  {
    clientId: SecretOrConfigMap
    clientSecret: KeyReference
    tokenUrl: string
    scopes?: readonly string[]
    endpointParams?: Readonly<Record<string, string>>
    tlsConfig?: TlsConfig
  } & ProxyConfig
>
export type HttpClient = Readonly<
  {
    followRedirects?: boolean
    /** Both spellings exist. */
    enableHttp2?: boolean
    enableHTTP2?: boolean
    basicAuth?: Readonly<{ username: KeyReference; password: KeyReference }>
    authorization?: Authorization
    oauth2?: OAuth2
    tlsConfig?: TlsConfig
    bearerTokenFile?: string
    bearerTokenSecret?: KeyReference
  } & ProxyConfig
>
/** Settings of a scrape class for jobs that do not have their own. */
export type ClientDefaults = Readonly<{ tlsConfig?: TlsConfig; authorization?: Authorization }>

export function httpClient(client: HttpClient, assets: Assets, defaults: ClientDefaults = {}): Section {
  const { basicAuth, oauth2, bearerTokenSecret } = client
  const authorization = mergedAuthorization(client.authorization, defaults.authorization)
  const tls = mergedTls(client.tlsConfig, defaults.tlsConfig)
  return withoutUnset({
    follow_redirects: client.followRedirects,
    enable_http2: client.enableHttp2 ?? client.enableHTTP2,
    ...proxySection(client, assets),
    basic_auth:
      basicAuth &&
      withErrorPrefix('basicAuth', () => ({
        username: withErrorPrefix('username', () => assets.secret(basicAuth.username)),
        password: withErrorPrefix('password', () => assets.secret(basicAuth.password)),
      })),
    authorization: authorization && withErrorPrefix('authorization', () => authorizationSection(authorization, assets)),
    oauth2: oauth2 && withErrorPrefix('oauth2', () => oauth2Section(oauth2, assets)),
    tls_config: tls && withErrorPrefix('tlsConfig', () => tlsSection(tls, assets)),
    bearer_token_file: client.bearerTokenFile,
    bearer_token: bearerTokenSecret?.name
      ? withErrorPrefix('bearerTokenSecret', () => assets.secret(bearerTokenSecret))
      : undefined,
  })
}

function oauth2Section(oauth2: OAuth2, assets: Assets): Section {
  return withoutUnset({
    client_id: readSecretOrConfigMap(oauth2.clientId, assets),
    client_secret: assets.secret(oauth2.clientSecret),
    ...snakeCaseFields(oauth2, 'tokenUrl', 'scopes', 'endpointParams'),
    tls_config: oauth2.tlsConfig && tlsSection(oauth2.tlsConfig, assets),
    ...proxySection(oauth2, assets),
  })
}

function authorizationSection({ type, credentials, credentialsFile }: Authorization, assets: Assets): Section {
  return withoutUnset({
    type: (type ?? '').trim() || 'Bearer',
    credentials: credentials && assets.secret(credentials),
    credentials_file: credentialsFile,
  })
}

function tlsSection(tls: TlsConfig, assets: Assets): Section {
  return withoutUnset({
    ...snakeCaseFields(
      tls,
      'insecureSkipVerify',
      'serverName',
      'minVersion',
      'maxVersion',
      'caFile',
      'certFile',
      'keyFile',
    ),
    ca: tls.ca && readSecretOrConfigMap(tls.ca, assets),
    cert: tls.cert && readSecretOrConfigMap(tls.cert, assets),
    key: tls.keySecret && assets.secret(tls.keySecret),
  })
}

function proxySection(config: ProxyConfig, assets: Assets): Section {
  const headers = config.proxyConnectHeader
  return {
    ...snakeCaseFields(config, 'proxyUrl', 'noProxy', 'proxyFromEnvironment'),
    proxy_connect_header: headers && withErrorPrefix('proxyConnectHeader', () => readHeaders(headers, assets)),
  }
}

function readHeaders(headers: Readonly<Record<string, readonly KeyReference[]>>, assets: Assets): Section {
  return Object.fromEntries(
    Object.entries(headers).map(([name, values]) => [name, values.map((value) => assets.secret(value))]),
  )
}

const isEmpty = (value: object | undefined): boolean => value === undefined || Object.keys(value).length === 0

/** The settings of the scrape class fill in only if the job has no credentials. */
function mergedAuthorization(
  jobSettings: Authorization | undefined,
  classSettings: Authorization | undefined,
): Authorization | undefined {
  if (isEmpty(jobSettings)) return classSettings
  if (classSettings === undefined) return jobSettings

  const hasCredentials = jobSettings!.credentials !== undefined || jobSettings!.credentialsFile !== undefined
  return hasCredentials ? jobSettings : { ...classSettings, ...jobSettings }
}

/** TLS settings of the job, with files of the scrape class for those that the job does not set. */
function mergedTls(jobSettings: TlsConfig | undefined, classSettings: TlsConfig | undefined): TlsConfig | undefined {
  if (isEmpty(jobSettings)) return classSettings ?? jobSettings
  if (classSettings === undefined) return jobSettings

  const { ca, cert, keySecret, caFile, certFile, keyFile } = jobSettings!
  const lacksCa = ca === undefined && caFile === undefined
  const lacksCert = cert === undefined && certFile === undefined
  const lacksKey = keySecret === undefined && keyFile === undefined

  const merged = { ...jobSettings }
  if (lacksCa && classSettings.caFile !== undefined) merged.caFile = classSettings.caFile
  if (lacksCert && classSettings.certFile !== undefined) merged.certFile = classSettings.certFile
  if (lacksKey && classSettings.keyFile !== undefined) merged.keyFile = classSettings.keyFile
  return merged
}
