// Converts the HTTP client settings of resources (authentication, TLS, proxies) to keys of prometheus.yml.
// The result contains the values from Secrets and ConfigMaps, which `assets` reads. A `KeyOf` names one of their keys.
//
// `given` removes the keys that are not set. `sameFields` copies fields with their names in snake case. `within` adds a
// field's name to the message of an error.
import {
  eitherOf,
  given,
  sameFields,
  within,
  type Assets,
  type KeyOf,
  type SecretOrConfigMap,
  type Section,
} from './resource.ts'

export type TlsConfig = Readonly<{
  ca?: SecretOrConfigMap
  cert?: SecretOrConfigMap
  keySecret?: KeyOf
  caFile?: string
  certFile?: string
  keyFile?: string
  serverName?: string
  insecureSkipVerify?: boolean
  minVersion?: string
  maxVersion?: string
}>
export type Authorization = Readonly<{ type?: string; credentials?: KeyOf; credentialsFile?: string }>
type ProxyConfig = {
  readonly proxyUrl?: string
  readonly noProxy?: string
  readonly proxyFromEnvironment?: boolean
  readonly proxyConnectHeader?: Readonly<Record<string, readonly KeyOf[]>>
}
type OAuth2 = Readonly<
  {
    clientId: SecretOrConfigMap
    clientSecret: KeyOf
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
    basicAuth?: Readonly<{ username: KeyOf; password: KeyOf }>
    authorization?: Authorization
    oauth2?: OAuth2
    tlsConfig?: TlsConfig
    bearerTokenFile?: string
    bearerTokenSecret?: KeyOf
  } & ProxyConfig
>
/** Settings of a scrape class for jobs that do not have their own. */
export type ClientDefaults = Readonly<{ tlsConfig?: TlsConfig; authorization?: Authorization }>

export function httpClient(client: HttpClient, assets: Assets, defaults: ClientDefaults = {}): Section {
  const { basicAuth, oauth2, bearerTokenSecret } = client
  const authorization = mergedAuthorization(client.authorization, defaults.authorization)
  const tls = mergedTls(client.tlsConfig, defaults.tlsConfig)
  return given({
    follow_redirects: client.followRedirects,
    enable_http2: client.enableHttp2 ?? client.enableHTTP2,
    ...proxy(client, assets),
    basic_auth:
      basicAuth &&
      within('basicAuth', () => ({
        username: within('username', () => assets.secret(basicAuth.username)),
        password: within('password', () => assets.secret(basicAuth.password)),
      })),
    authorization: authorization && within('authorization', () => authorizationSection(authorization, assets)),
    oauth2:
      oauth2 &&
      within('oauth2', () =>
        given({
          client_id: eitherOf(oauth2.clientId, assets),
          client_secret: assets.secret(oauth2.clientSecret),
          ...sameFields(oauth2, 'tokenUrl', 'scopes', 'endpointParams'),
          tls_config: oauth2.tlsConfig && tlsSection(oauth2.tlsConfig, assets),
          ...proxy(oauth2, assets),
        }),
      ),
    tls_config: tls && within('tlsConfig', () => tlsSection(tls, assets)),
    bearer_token_file: client.bearerTokenFile,
    bearer_token: bearerTokenSecret?.name
      ? within('bearerTokenSecret', () => assets.secret(bearerTokenSecret))
      : undefined,
  })
}

function authorizationSection({ type, credentials, credentialsFile }: Authorization, assets: Assets): Section {
  return given({
    type: (type ?? '').trim() || 'Bearer',
    credentials: credentials && assets.secret(credentials),
    credentials_file: credentialsFile,
  })
}

function tlsSection(tls: TlsConfig, assets: Assets): Section {
  return given({
    ...sameFields(tls, 'insecureSkipVerify', 'serverName', 'minVersion', 'maxVersion', 'caFile', 'certFile', 'keyFile'),
    ca: tls.ca && eitherOf(tls.ca, assets),
    cert: tls.cert && eitherOf(tls.cert, assets),
    key: tls.keySecret && assets.secret(tls.keySecret),
  })
}

function proxy(of: ProxyConfig, assets: Assets): Section {
  const headers = of.proxyConnectHeader
  return {
    ...sameFields(of, 'proxyUrl', 'noProxy', 'proxyFromEnvironment'),
    proxy_connect_header:
      headers &&
      within('proxyConnectHeader', () =>
        Object.fromEntries(
          Object.entries(headers).map(([name, values]) => [name, values.map((value) => assets.secret(value))]),
        ),
      ),
  }
}

const isEmpty = (value: object | undefined): boolean => value === undefined || Object.keys(value).length === 0

/** The job's `own` settings. Those of its scrape class (`general`) fill in only if the job has no credentials. */
function mergedAuthorization(
  own: Authorization | undefined,
  general: Authorization | undefined,
): Authorization | undefined {
  if (isEmpty(own) || general === undefined) return isEmpty(own) ? general : own
  if (own!.credentials !== undefined || own!.credentialsFile !== undefined) return own
  return { ...general, ...own }
}

/** TLS settings of the job, with files of the scrape class for those that the job does not set. */
function mergedTls(own: TlsConfig | undefined, general: TlsConfig | undefined): TlsConfig | undefined {
  if (isEmpty(own) || general === undefined) return isEmpty(own) ? (general ?? own) : own
  const { ca, cert, keySecret, caFile, certFile, keyFile } = own!
  return {
    ...own,
    ...(ca === undefined && caFile === undefined && general.caFile !== undefined && { caFile: general.caFile }),
    ...(cert === undefined &&
      certFile === undefined &&
      general.certFile !== undefined && { certFile: general.certFile }),
    ...(keySecret === undefined &&
      keyFile === undefined &&
      general.keyFile !== undefined && { keyFile: general.keyFile }),
  }
}
