// Google's library for key files. Its search for default credentials is not used: that runs `gcloud`, and sends
// requests for the machine's token to the proxy of the environment.
import {
  AwsClient,
  IdentityPoolClient,
  JWT,
  PluggableAuthClient,
  UserRefreshClient,
  type AuthClient,
  type OAuth2ClientOptions,
} from 'google-auth-library'
import type { GoogleKey, SendLogin, Token } from '../../clouds.ts'

type ClientOptions = Pick<OAuth2ClientOptions, 'transporterOptions'>

const defaultTokenUrl = 'https://oauth2.googleapis.com/token'

export async function logIn(key: GoogleKey, scope: string, send: SendLogin): Promise<Token> {
  // The library ignores a key's `token_uri`, which may name a private endpoint
  const tokenUrl = key.token_uri || defaultTokenUrl
  const fetchImplementation = async (url: string | URL | Request, init?: RequestInit): Promise<Response> => {
    const request = new Request(url, init)
    const { status, headers, body } = await send(request.url === defaultTokenUrl ? tokenUrl : request.url, {
      method: request.method as 'GET' | 'POST' | 'PUT',
      headers: Object.fromEntries(request.headers),
      ...(request.body !== null && { body: await request.bytes() }),
    })
    return new Response(Buffer.from(body), { status, headers })
  }
  // Callers have their own retries
  const transporterOptions = { fetchImplementation, responseType: 'json', retryConfig: { retry: 0 } } as const
  const client = clientFor(key, scope, tokenUrl, { transporterOptions })

  const { token } = await client.getAccessToken()
  return { token: token ?? '', validForMs: (client.credentials.expiry_date ?? 0) - Date.now() }
}

function clientFor(key: GoogleKey, scope: string, tokenUrl: string, options: ClientOptions): AuthClient {
  if (key.type === 'external_account') return externalClient(key, { ...options, scopes: [scope] })

  const client =
    key.type === 'service_account'
      ? new JWT({ ...options, scopes: scope, additionalClaims: { aud: tokenUrl } })
      : new UserRefreshClient(options)
  client.fromJSON(key)
  return client
}

/** Workload identity federation. `ExternalAccountClient.fromJSON` would print a warning for each login. */
function externalClient(key: GoogleKey, options: ClientOptions & Readonly<{ scopes: string[] }>): AuthClient {
  const source = key.credential_source ?? {}
  let Client: new (settings: never) => AuthClient = IdentityPoolClient
  if ('environment_id' in source) Client = AwsClient
  if ('executable' in source) Client = PluggableAuthClient
  const client = new Client({ ...key, ...options } as never)

  // The exchange of tokens has an HTTP client of its own, for which there is no option
  const { stsCredential } = client as unknown as Readonly<{ stsCredential: object }>
  Object.assign(stsCredential, { transporter: client.transporter })
  return client
}
