// Tokens for Azure's services: for discovery, which has several authentication methods, and for other clients.
import { PromhiveError } from '../base/errors.ts'
import { decodeText } from '../base/text-file.ts'
import type { Secret } from '../base/secret.ts'
import type { Api } from './api.ts'
import type { LoginPorts } from './login-ports.ts'
import { Renewal } from './renewal.ts'

/** The URLs of a cloud's Resource Manager API, and of the authority that issues its tokens. */
type Cloud = Readonly<{ manager: string; authority: string }>
const publicCloud: Cloud = { manager: 'https://management.azure.com', authority: 'https://login.microsoftonline.com' }
const chinaCloud: Cloud = {
  manager: 'https://management.chinacloudapi.cn',
  authority: 'https://login.chinacloudapi.cn',
}
const governmentCloud: Cloud = {
  manager: 'https://management.usgovcloudapi.net',
  authority: 'https://login.microsoftonline.us',
}
const clouds: Readonly<Record<string, Cloud>> = {
  AZURECHINACLOUD: chinaCloud,
  AZURECLOUD: publicCloud,
  AZUREGERMANCLOUD: publicCloud,
  AZUREPUBLICCLOUD: publicCloud,
  AZUREUSGOVERNMENT: governmentCloud,
  AZUREUSGOVERNMENTCLOUD: governmentCloud,
}

/**
 * A token response. Most services give the remaining seconds in `expires_in`. The App Service gives the time of expiry
 * in `expires_on`, in seconds since 1970 or as a date.
 */
type Token = Readonly<{ access_token?: string; expires_in?: number | string; expires_on?: number | string }>
/** How long before its expiry a token is renewed. */
const renewEarlyMs = 120_000
/** The lifetime of signed assertions. */
const assertionSeconds = 600
const metadataTimeoutMs = 5_000

/**
 * The identity that requests tokens. `workload` is a Kubernetes pod, whose empty fields are read from the environment.
 * `machine` is a managed identity. `sdk` chooses one of the other kinds by environment variables, like Azure's SDK.
 */
export type AzureIdentity =
  | Readonly<{ kind: 'secret'; tenantId: string; clientId: string; secret: string }>
  | Readonly<{
      kind: 'certificate'
      tenantId: string
      clientId: string
      file: string
      /** '' if the key is in `file`, with the certificate. */
      keyFile: string
      password: string
      /** Whether the login includes the whole chain of certificates. */
      sendsChain: boolean
    }>
  | Readonly<{ kind: 'workload'; tenantId: string; clientId: string; tokenFile: string }>
  | Readonly<{ kind: 'machine'; clientId: string }>
  | Readonly<{ kind: 'sdk'; tenantId: string }>

/** Returns authorization headers. */
export type Authorize = (api: Api) => Promise<Record<string, string>>

export type AzureAccount = Readonly<{
  environment: string
  tenantId: string
  clientId: string
  clientSecret: Secret
  authenticationMethod: 'OAuth' | 'ManagedIdentity' | 'SDK' | 'WorkloadIdentity'
}>

/** Throws CONFIG_INVALID for an unknown cloud. */
export function azureLogin(
  options: AzureAccount,
  ports: LoginPorts,
): Readonly<{ manager: string; authorize: Authorize }> {
  const cloud = clouds[options.environment.toUpperCase()]
  if (cloud === undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `there is no cloud configuration matching the name "${options.environment.toUpperCase()}"`,
    )
  const { tenantId, clientId, clientSecret, authenticationMethod } = options
  const identities: Readonly<Record<AzureAccount['authenticationMethod'], AzureIdentity>> = {
    OAuth: { kind: 'secret', tenantId, clientId, secret: clientSecret.reveal() },
    WorkloadIdentity: { kind: 'workload', tenantId: '', clientId: '', tokenFile: '' },
    ManagedIdentity: { kind: 'machine', clientId },
    SDK: { kind: 'sdk', tenantId },
  }
  const authorize = azureTokens(identities[authenticationMethod], `${cloud.manager}/.default`, cloud.authority, ports)
  return { manager: cloud.manager, authorize }
}

/**
 * @param scope a resource and `/.default`.
 * @param defaultAuthority URL of the authority that issues tokens, unless the environment names another.
 */
export function azureTokens(
  identity: AzureIdentity,
  scope: string,
  defaultAuthority: string,
  { clock, disk, environment, keys }: LoginPorts,
): Authorize {
  const env = (name: string): string => environment[name] ?? ''
  const authority = (env('AZURE_AUTHORITY_HOST') || defaultAuthority).replace(/\/+$/, '')

  const tokenUrl = (tenant: string): string => `${authority}/${encodeURIComponent(tenant)}/oauth2/v2.0/token`
  /** Requests a token with the application's credentials, which are in `form`. */
  const clientToken = (api: Api, tenant: string, form: Readonly<Record<string, string>>): Promise<Token> => {
    const body = new URLSearchParams({ grant_type: 'client_credentials', scope, ...form }).toString()
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    return api.json<Token>(tokenUrl(tenant), { method: 'POST', headers, body: new TextEncoder().encode(body) })
  }

  const assertionType = 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer'
  /** Logs in with a certificate that is registered for the application. Its key may be in the same PEM file. */
  const certificateToken = (api: Api, settings: Extract<AzureIdentity, { kind: 'certificate' }>): Promise<Token> => {
    const { clientId, tenantId, file, keyFile, password, sendsChain } = settings
    const certificates = decodeText(disk.read(file))
    if (!certificates.includes('-----BEGIN CERTIFICATE-----'))
      throw new PromhiveError(
        'DISCOVERY',
        `${file} contains no certificate in PEM format: openssl pkcs12 -nodes converts a PKCS #12 file`,
      )
    const privateKey = keyFile === '' ? certificates : decodeText(disk.read(keyFile))
    const nowSeconds = Math.floor(clock.nowMs() / 1000)
    const claims = {
      iss: clientId,
      sub: clientId,
      nbf: nowSeconds,
      exp: nowSeconds + assertionSeconds,
      aud: tokenUrl(tenantId),
    }
    return clientToken(api, tenantId, {
      client_id: clientId,
      client_assertion_type: assertionType,
      client_assertion: keys.token(claims, { certificates, privateKey, passphrase: password, sendsChain }),
    })
  }

  /** Logs in with the service account of a Kubernetes pod, which Azure trusts. */
  const workloadToken = (
    api: Api,
    settings: Readonly<{ clientId: string; tenantId: string; tokenFile: string }>,
  ): Promise<Token> => {
    const clientId = settings.clientId || env('AZURE_CLIENT_ID')
    const tenant = settings.tenantId || env('AZURE_TENANT_ID')
    const file = settings.tokenFile || env('AZURE_FEDERATED_TOKEN_FILE')
    if (clientId === '' || tenant === '' || file === '')
      throw new PromhiveError(
        'DISCOVERY',
        'no workload identity: AZURE_CLIENT_ID, AZURE_TENANT_ID and AZURE_FEDERATED_TOKEN_FILE must be set',
      )
    return clientToken(api, tenant, {
      client_id: clientId,
      client_assertion_type: assertionType,
      client_assertion: decodeText(disk.read(file)).trim(),
    })
  }

  /**
   * Logs in with the identity of the machine or the App Service, without a proxy. An empty `clientId` selects the
   * default identity.
   */
  const machineToken = (api: Api, clientId: string): Promise<Token> => {
    const query = new URLSearchParams({
      resource: scope.replace(/\/\.default$/, ''),
      ...(clientId !== '' && { client_id: clientId }),
    }).toString()
    const identityEndpoint = env('IDENTITY_ENDPOINT')
    if (identityEndpoint !== '' && env('IDENTITY_HEADER') !== '')
      return api.json<Token>(`${identityEndpoint}?api-version=2019-08-01&${query}`, {
        headers: { 'x-identity-header': env('IDENTITY_HEADER') },
        isDirect: true,
      })
    // Azure Arc sets these variables. Its machines lack the metadata service, and its agent has another protocol
    if (identityEndpoint !== '' && env('IMDS_ENDPOINT') !== '')
      throw new PromhiveError(
        'CONFIG_INVALID',
        'the managed identity of Azure Arc is not supported: log in with a client secret or a certificate',
      )
    const url = `http://169.254.169.254/metadata/identity/oauth2/token?api-version=2018-02-01&${query}`
    return api.json<Token>(url, { headers: { metadata: 'true' }, timeoutMs: metadataTimeoutMs, isDirect: true })
  }

  const requestToken = (api: Api): Promise<Token> => {
    switch (identity.kind) {
      case 'secret':
        return clientToken(api, identity.tenantId, { client_id: identity.clientId, client_secret: identity.secret })
      case 'certificate':
        return certificateToken(api, identity)
      case 'workload':
        return workloadToken(api, identity)
      case 'machine':
        return machineToken(api, identity.clientId)
      case 'sdk':
        if (env('AZURE_CLIENT_SECRET') !== '') {
          const form = { client_id: env('AZURE_CLIENT_ID'), client_secret: env('AZURE_CLIENT_SECRET') }
          return clientToken(api, identity.tenantId || env('AZURE_TENANT_ID'), form)
        }
        if (env('AZURE_CLIENT_CERTIFICATE_PATH') !== '')
          return certificateToken(api, {
            kind: 'certificate',
            tenantId: identity.tenantId || env('AZURE_TENANT_ID'),
            clientId: env('AZURE_CLIENT_ID'),
            file: env('AZURE_CLIENT_CERTIFICATE_PATH'),
            keyFile: '',
            password: env('AZURE_CLIENT_CERTIFICATE_PASSWORD'),
            sendsChain: /^(1|true)$/i.test(env('AZURE_CLIENT_SEND_CERTIFICATE_CHAIN')),
          })
        if (env('AZURE_FEDERATED_TOKEN_FILE') === '') return machineToken(api, env('AZURE_CLIENT_ID'))
        // Empty fields are read from the environment
        return workloadToken(api, { clientId: '', tenantId: identity.tenantId, tokenFile: '' })
    }
  }

  const token = new Renewal<{ header: string; untilMs: number }>(clock, renewEarlyMs)
  return async (api) => {
    const { header } = await token.current(async () => {
      const response = await requestToken(api)
      if (!response.access_token) throw new PromhiveError('DISCOVERY', 'Azure gave no access token')
      return { header: `Bearer ${response.access_token}`, untilMs: expiryMs(response, clock.nowMs()) }
    })
    return { authorization: header }
  }
}

/**
 * The time of expiry; the current time if the response gives none, so that the token is not reused.
 * Source: microsoft-authentication-library-for-go, TokenResponse.
 */
function expiryMs({ expires_in, expires_on = '' }: Token, nowMs: number): number {
  if (expires_in !== undefined && expires_in !== '') return nowMs + Number(expires_in) * 1000

  const expiry = String(expires_on)
  if (/^\d+$/.test(expiry)) return Number(expiry) * 1000
  const hasTimeZone = /(Z|[+-]\d\d:\d\d)$/.test(expiry)
  const dateMs = Date.parse(hasTimeZone ? expiry : `${expiry} UTC`)
  return Number.isNaN(dateMs) ? nowMs : dateMs
}
