// Credentials for Google: the configured key file, the one that the environment names, that of the gcloud tool,
// or the machine's service account.
import { PromhiveError } from '../base/errors.ts'
import { hasOptionalFile } from '../ports/disk.ts'
import { decodeJsonText } from '../base/text-file.ts'
import { cloudHttpClientOptions, type HttpClientOptions } from '../model/http-options.ts'
import type { Api } from './api.ts'
import type { LoginPorts } from './login-ports.ts'
import { Renewal } from './renewal.ts'

/** The format of files that `gcloud auth application-default login` writes, and of downloaded keys. */
type KeyFile = Readonly<{
  type?: string
  client_email?: string
  private_key?: string
  private_key_id?: string
  token_uri?: string
  client_id?: string
  client_secret?: string
  refresh_token?: string
}>
type Token = Readonly<{ access_token?: string; expires_in?: number }>

const tokenUrl = 'https://oauth2.googleapis.com/token'
/** How long before its expiry a token is renewed. */
const renewEarlyMs = 60_000

type Login = Readonly<{ http: HttpClientOptions; authorize: (api: Api) => Promise<Record<string, string>> }>

/** The path of a key file, or its content. '' means not set. */
type GivenKey = Readonly<{ file?: string; text?: string }>

/**
 * Google's application default credentials: the given key, the key file of the environment, or the machine's service
 * account. Requests must use the returned `http` options, and `authorize` returns their headers. Throws CONFIG_INVALID
 * for an unsupported kind of key.
 */
export function googleLogin(ports: LoginPorts, scope: string, givenKey: GivenKey = {}): Login {
  const { clock, environment } = ports
  const keyText = findKeyText(ports, givenKey)
  const key = keyText === null ? null : parseKey(keyText)

  if (key?.type === 'service_account') {
    const { client_email: email = '', private_key = '', private_key_id = '', token_uri = tokenUrl } = key
    const oauth2 = {
      clientId: email,
      clientSecret: '',
      clientSecretFile: '',
      grantType: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
      clientCertificateKey: private_key,
      clientCertificateKeyFile: '',
      clientCertificateKeyId: private_key_id,
      signatureAlgorithm: 'RS256',
      iss: email,
      audience: token_uri,
      claims: { sub: undefined }, // with `sub`, the token would have another user's permissions
      scopes: [scope],
      tokenUrl: token_uri,
      endpointParams: {},
      proxyFromEnvironment: true,
    }
    // The HTTP client gets and sends the token itself, so `authorize` adds no header
    return { http: { ...cloudHttpClientOptions, oauth2 }, authorize: async () => ({}) }
  }
  if (key !== null && key.type !== 'authorized_user')
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use ${keyText!.source}: credentials of type "${key.type}" are not supported`,
    )

  const token = new Renewal<{ header: string; untilMs: number }>(clock, renewEarlyMs)
  const authorize = async (api: Api): Promise<Record<string, string>> => {
    const { header } = await token.current(async () => {
      const request = key === null ? machineToken(api, environment, scope) : userToken(api, key)
      const { access_token = '', expires_in = 0 } = await request
      if (access_token === '') throw new PromhiveError('DISCOVERY', 'Google gave no access token')
      return { header: `Bearer ${access_token}`, untilMs: clock.nowMs() + expires_in * 1000 }
    })
    return { authorization: header }
  }
  return { http: cloudHttpClientOptions, authorize }
}

/** `source` names the key in errors. */
type KeyText = Readonly<{ text: string; source: string }>

/** Null if there is no key, so that the machine's service account applies. */
function findKeyText({ disk, environment }: LoginPorts, { file = '', text = '' }: GivenKey): KeyText | null {
  if (text !== '') return { text, source: 'the service account' }

  const read = (path: string): KeyText => ({ text: decodeJsonText(disk.read(path)), source: path })
  const configuredPath = file || (environment['GOOGLE_APPLICATION_CREDENTIALS'] ?? '')
  if (configuredPath !== '') return read(configuredPath)

  const gcloudPath = `${environment['HOME'] ?? ''}/.config/gcloud/application_default_credentials.json`
  return hasOptionalFile(disk, gcloudPath) ? read(gcloudPath) : null
}

/** Parses a key file. Throws CONFIG_INVALID, with a message that quotes nothing of the text, because it is a secret. */
function parseKey({ text, source }: KeyText): KeyFile {
  try {
    return JSON.parse(text) as KeyFile
  } catch {
    throw new PromhiveError('CONFIG_INVALID', `cannot use ${source}: it is not JSON`)
  }
}

function machineToken(api: Api, environment: LoginPorts['environment'], scope: string): Promise<Token> {
  const host = environment['GCE_METADATA_HOST'] || '169.254.169.254'
  const url = `http://${host}/computeMetadata/v1/instance/service-accounts/default/token?scopes=${encodeURIComponent(scope)}`
  return api.json<Token>(url, { headers: { 'metadata-flavor': 'Google' }, isDirect: true })
}

function userToken(api: Api, { client_id = '', client_secret = '', refresh_token = '' }: KeyFile): Promise<Token> {
  const form = new URLSearchParams({ client_id, client_secret, refresh_token, grant_type: 'refresh_token' }).toString()
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  return api.json<Token>(tokenUrl, { method: 'POST', headers, body: new TextEncoder().encode(form) })
}
