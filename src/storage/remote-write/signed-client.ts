// Creates the HTTP client of an endpoint. With `sigv4`, `azuread` or `google_iam`, it adds authorization headers to
// each request.
import { assert } from '../../core/base/assert.ts'
import { Cancel } from '../../core/base/cancel.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { AwsAccount } from '../../core/cloud/aws.ts'
import { azureTokens, type AzureIdentity } from '../../core/cloud/azure.ts'
import { googleLogin } from '../../core/cloud/google.ts'
import { Api } from '../../core/cloud/api.ts'
import type { LoginPorts } from '../../core/cloud/login-ports.ts'
import { cloudHttpClientOptions, type SigV4Options } from '../../core/model/http-options.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Http, HttpClient, HttpRequest } from '../../core/ports/http.ts'

/** The value of the label `dialer_name` in the metrics of these connections, as in Prometheus. */
const dialerName = 'remote_storage_write_client'
const googleScope = 'https://www.googleapis.com/auth/monitoring.write'
const azureClouds: Readonly<Record<string, Readonly<{ scope: string; authority: string }>>> = {
  AzurePublic: { scope: 'https://monitor.azure.com//.default', authority: 'https://login.microsoftonline.com' },
  AzureChina: { scope: 'https://monitor.azure.cn//.default', authority: 'https://login.chinacloudapi.cn' },
  AzureGovernment: { scope: 'https://monitor.azure.us//.default', authority: 'https://login.microsoftonline.us' },
}
/** The timeout for requests for credentials. */
const loginTimeoutMs = 30_000
/** The name of Amazon Managed Service for Prometheus in signatures. */
const defaultAwsService = 'aps'

/** Creates the client for an endpoint. Throws CONFIG_INVALID if the credentials can't be used. */
export function sendingClient(
  options: RemoteWriteOptions,
  http: Http,
  ports: LoginPorts,
  userAgent: string,
): HttpClient {
  const httpOptions = options.roundRobinDns ? { ...options.http, roundRobinDns: true } : options.http
  const { sigv4, azureAd, googleIam } = options

  // The key is checked before a client is opened
  const google = googleIam && googleLogin(ports, googleScope, { file: googleIam.credentialsFile })
  const client = http.client(httpOptions, dialerName)
  if (google !== null) return signingClient(client, http, ports.clock, userAgent, google)
  if (azureAd !== null) {
    const { scope, authority } = azureClouds[azureAd.cloud]!
    const authorize = azureTokens(azureIdentity(azureAd), azureAd.scope || scope, authority, ports)
    return signingClient(client, http, ports.clock, userAgent, authorize)
  }
  return sigv4 === null ? client : awsClient(client, sigv4, http, ports, userAgent)
}

/** Wraps a client so that it signs its requests with AWS SigV4. */
export function awsClient(
  client: HttpClient,
  sigv4: SigV4Options,
  http: Http,
  ports: LoginPorts,
  userAgent: string,
): HttpClient {
  const account = AwsAccount.forSigning(sigv4, ports)
  return signingClient(
    client,
    http,
    ports.clock,
    userAgent,
    (api, { method, url, headers = {}, body = new Uint8Array(0) }) =>
      account.sign(api, sigv4.serviceName || defaultAwsService, { method, url, headers, body }),
    () => account.forget(),
  )
}

function azureIdentity(azureAd: NonNullable<RemoteWriteOptions['azureAd']>): AzureIdentity {
  const { oauth, workload_identity: workload, managed_identity: machine, sdk, certificate } = azureAd
  if (oauth !== null)
    return {
      kind: 'secret',
      tenantId: oauth.tenant_id,
      clientId: oauth.client_id,
      secret: oauth.client_secret.reveal(),
    }
  if (workload !== null) {
    const tokenFile = workload.token_file_path || '/var/run/secrets/azure/tokens/azure-identity-token'
    return { kind: 'workload', tenantId: workload.tenant_id, clientId: workload.client_id, tokenFile }
  }
  if (machine !== null) return { kind: 'machine', clientId: machine.client_id }
  if (sdk !== null) return { kind: 'sdk', tenantId: sdk.tenant_id }
  assert(certificate !== null, 'an azuread section that says nothing was taken')
  return {
    kind: 'certificate',
    tenantId: certificate.tenant_id,
    clientId: certificate.client_id,
    file: certificate.certificate_path,
    keyFile: certificate.certificate_key_path,
    password: certificate.certificate_password.reveal(),
    sendsChain: certificate.send_certificate_chain,
  }
}

/**
 * Wraps a client so that it adds the headers from `sign` to each request. `sign` gets an `Api` with which it can fetch
 * credentials from the cloud.
 * @param onUnauthorized is called for the statuses 401 and 403, to discard cached credentials.
 */
function signingClient(
  client: HttpClient,
  http: Http,
  clock: Clock,
  userAgent: string,
  sign: (api: Api, request: HttpRequest) => Promise<Readonly<Record<string, string>>>,
  onUnauthorized = (): void => {},
): HttpClient {
  const loginClient = http.client(cloudHttpClientOptions)
  const closed = new Cancel()
  const api = new Api(loginClient, clock, loginTimeoutMs, userAgent, closed)
  return {
    async request(request) {
      const response = await client.request({
        ...request,
        headers: { ...request.headers, ...(await sign(api, request)) },
      })
      if (response.status === 401 || response.status === 403) onUnauthorized()
      return response
    },
    async close() {
      closed.cancel()
      await Promise.all([client.close(), loginClient.close()])
    },
  }
}
