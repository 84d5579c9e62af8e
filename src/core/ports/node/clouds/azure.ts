// Microsoft's library for logins (MSAL). `@azure/identity` only wraps it, in an HTTP stack that we would not use.
import { AsyncLocalStorage } from 'node:async_hooks'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import {
  ConfidentialClientApplication,
  ManagedIdentityApplication,
  type AuthenticationResult,
  type INetworkModule,
  type NetworkRequestOptions,
  type NetworkResponse,
  type NodeAuthOptions,
} from '@azure/msal-node'
import type { AzureApplication, AzureProof, SendLogin, Token } from '../../clouds.ts'

/** The library keeps the first HTTP client of a managed identity for ever, so one client serves all logins. */
const currentSend = new AsyncLocalStorage<SendLogin>()
const networkClient: INetworkModule = {
  sendGetRequestAsync: (url, options) => request('GET', url, options),
  sendPostRequestAsync: (url, options) => request('POST', url, options),
}

export async function applicationToken(
  { authority, tenantId, clientId, proof }: AzureApplication,
  scope: string,
  send: SendLogin,
): Promise<Token> {
  const tenantUrl = `${authority}/${encodeURIComponent(tenantId)}`
  const auth = {
    clientId,
    authority: tenantUrl,
    // Without these two, the library would first request them from the public cloud, or choose another host
    knownAuthorities: [new URL(authority).host],
    authorityMetadata: JSON.stringify({
      issuer: `${tenantUrl}/v2.0`,
      authorization_endpoint: `${tenantUrl}/oauth2/v2.0/authorize`,
      token_endpoint: `${tenantUrl}/oauth2/v2.0/token`,
      jwks_uri: `${tenantUrl}/discovery/v2.0/keys`,
    }),
    ...proofOptions(proof),
  }
  const application = new ConfidentialClientApplication({ auth, system: { networkClient } })
  return toToken(await currentSend.run(send, () => application.acquireTokenByClientCredential({ scopes: [scope] })))
}

export async function machineToken(clientId: string, scope: string, send: SendLogin): Promise<Token> {
  const application = new ManagedIdentityApplication({
    managedIdentityIdParams: clientId === '' ? {} : { userAssignedClientId: clientId },
    // Callers have their own retries and their own cache
    system: { networkClient, disableInternalRetries: true },
  })
  return toToken(await currentSend.run(send, () => application.acquireToken({ resource: scope, forceRefresh: true })))
}

function proofOptions(proof: AzureProof): Partial<NodeAuthOptions> {
  if (proof.kind === 'secret') return { clientSecret: proof.secret }
  if (proof.kind === 'assertion') return { clientAssertion: proof.assertion }

  const { certificates, privateKey, password, sendsChain } = proof
  const key = createPrivateKey({ key: privateKey, passphrase: password })
  const clientCertificate = {
    thumbprintSha256: new X509Certificate(certificates).fingerprint256.replaceAll(':', ''),
    privateKey: key.export({ format: 'pem', type: 'pkcs8' }),
    ...(sendsChain && { x5c: certificates }),
  }
  return { clientCertificate }
}

async function request<T>(
  method: 'GET' | 'POST',
  url: string,
  { headers = {}, body }: NetworkRequestOptions = {},
): Promise<NetworkResponse<T>> {
  const response = await currentSend.getStore()!(url, { method, headers, ...(body && { body: Buffer.from(body) }) })
  let parsed: unknown = {}
  try {
    parsed = JSON.parse(new TextDecoder().decode(response.body))
  } catch {
    // The status and headers may still have a meaning, as in the challenge of Azure Arc
  }
  return { status: response.status, headers: response.headers, body: parsed as T }
}

function toToken(result: AuthenticationResult | null): Token {
  if (!result?.accessToken) throw new Error('Azure gave no access token')
  return { token: result.accessToken, validForMs: Number(result.expiresOn) - Date.now() }
}
