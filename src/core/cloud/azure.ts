// Tokens for Azure's services: for discovery, which has several authentication methods, and for other clients.
import { PromhiveError } from '../base/errors.ts'
import { decodeText } from '../base/text-file.ts'
import type { Secret } from '../base/secret.ts'
import type { AzureApplication, SendLogin } from '../ports/clouds.ts'
import { bearerLogin, type Authorize } from './bearer.ts'
import { libraryLogin } from './library-login.ts'
import type { LoginPorts } from './login-ports.ts'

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

/** Outside of Azure, nothing responds at the address of the metadata service. */
const metadataUrl = 'http://169.254.169.254/'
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
  configured: AzureIdentity,
  scope: string,
  defaultAuthority: string,
  ports: LoginPorts,
): Authorize {
  const { clock, disk, environment } = ports
  const env = (name: string): string => environment[name] ?? ''
  const read = (path: string): string => decodeText(disk.read(path))
  const authority = (env('AZURE_AUTHORITY_HOST') || defaultAuthority).replace(/\/+$/, '')
  const identity = configured.kind === 'sdk' ? identityOfEnvironment(configured.tenantId, env) : configured

  return bearerLogin('Azure', clock, async (api) => {
    const library = await ports.clouds.azure()
    if (identity.kind === 'machine')
      return libraryLogin(api, (send) => library.machineToken(identity.clientId, scope, withoutProxy(send)))

    const application = { authority, ...applicationOf(identity, env, read) }
    return libraryLogin(api, (send) => library.applicationToken(application, scope, send))
  })
}

type Lookup = (name: string) => string

/** Chooses as Azure's SDK does, except that the Azure CLI is never run. */
function identityOfEnvironment(givenTenantId: string, env: Lookup): Exclude<AzureIdentity, { kind: 'sdk' }> {
  const ids = { tenantId: givenTenantId || env('AZURE_TENANT_ID'), clientId: env('AZURE_CLIENT_ID') }
  if (env('AZURE_CLIENT_SECRET') !== '') return { kind: 'secret', ...ids, secret: env('AZURE_CLIENT_SECRET') }
  if (env('AZURE_CLIENT_CERTIFICATE_PATH') !== '')
    return {
      kind: 'certificate',
      ...ids,
      file: env('AZURE_CLIENT_CERTIFICATE_PATH'),
      keyFile: '',
      password: env('AZURE_CLIENT_CERTIFICATE_PASSWORD'),
      sendsChain: /^(1|true)$/i.test(env('AZURE_CLIENT_SEND_CERTIFICATE_CHAIN')),
    }
  if (env('AZURE_FEDERATED_TOKEN_FILE') !== '') return { kind: 'workload', ...ids, tokenFile: '' }
  return { kind: 'machine', clientId: ids.clientId }
}

/** Reads the identity's files for each login, because they may be replaced. */
function applicationOf(
  identity: Exclude<AzureIdentity, { kind: 'sdk' | 'machine' }>,
  env: Lookup,
  read: Lookup,
): Omit<AzureApplication, 'authority'> {
  if (identity.kind === 'secret') {
    const { tenantId, clientId, secret } = identity
    return { tenantId, clientId, proof: { kind: 'secret', secret } }
  }

  if (identity.kind === 'certificate') {
    const { tenantId, clientId, file, keyFile, password, sendsChain } = identity
    const certificates = read(file)
    if (!certificates.includes('-----BEGIN CERTIFICATE-----'))
      throw new PromhiveError(
        'DISCOVERY',
        `${file} contains no certificate in PEM format: openssl pkcs12 -nodes converts a PKCS #12 file`,
      )
    const privateKey = keyFile === '' ? certificates : read(keyFile)
    return { tenantId, clientId, proof: { kind: 'certificate', certificates, privateKey, password, sendsChain } }
  }

  const clientId = identity.clientId || env('AZURE_CLIENT_ID')
  const tenantId = identity.tenantId || env('AZURE_TENANT_ID')
  const file = identity.tokenFile || env('AZURE_FEDERATED_TOKEN_FILE')
  if (clientId === '' || tenantId === '' || file === '')
    throw new PromhiveError(
      'DISCOVERY',
      'no workload identity: AZURE_CLIENT_ID, AZURE_TENANT_ID and AZURE_FEDERATED_TOKEN_FILE must be set',
    )
  return { tenantId, clientId, proof: { kind: 'assertion', assertion: read(file).trim() } }
}

/** Through a proxy, a managed identity would be that of the proxy's machine. */
function withoutProxy(send: SendLogin): SendLogin {
  return (url, request) =>
    send(url, { ...request, isDirect: true, ...(url.startsWith(metadataUrl) && { timeoutMs: metadataTimeoutMs }) })
}
