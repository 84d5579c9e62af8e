// Credentials for Google: the configured key file, the one that the environment names, that of the gcloud tool,
// or the machine's service account.
import { PromhiveError } from '../base/errors.ts'
import { hasOptionalFile } from '../ports/disk.ts'
import { decodeJsonText } from '../base/text-file.ts'
import { googleKeyTypes, type GoogleKey, type Token } from '../ports/clouds.ts'
import type { Api } from './api.ts'
import { bearerLogin, type Authorize } from './bearer.ts'
import { libraryLogin } from './library-login.ts'
import type { LoginPorts } from './login-ports.ts'

/** The path of a key file, or its content. '' means not set. */
type GivenKey = Readonly<{ file?: string; text?: string }>

/**
 * Google's application default credentials: the given key, the key file of the environment, or the machine's service
 * account. Throws CONFIG_INVALID for an unsupported kind of key.
 */
export function googleLogin(ports: LoginPorts, scope: string, givenKey: GivenKey = {}): Authorize {
  const { clock, clouds, environment } = ports
  const keyText = findKeyText(ports, givenKey)
  if (keyText === null) return bearerLogin('Google', clock, (api) => machineToken(api, environment, scope))

  const key = parseKey(keyText)
  return bearerLogin('Google', clock, async (api) => {
    const library = await clouds.google()
    return libraryLogin(api, (send) => library.logIn(key, scope, send))
  })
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
function parseKey({ text, source }: KeyText): GoogleKey {
  let key: GoogleKey | null
  try {
    key = JSON.parse(text) as GoogleKey | null
  } catch {
    throw new PromhiveError('CONFIG_INVALID', `cannot use ${source}: it is not JSON`)
  }
  if (key !== null && googleKeyTypes.includes(key.type)) return key
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot use ${source}: credentials of type "${key?.type}" are not supported`,
  )
}

async function machineToken(api: Api, environment: LoginPorts['environment'], scope: string): Promise<Token> {
  const host = environment['GCE_METADATA_HOST'] || '169.254.169.254'
  const url = `http://${host}/computeMetadata/v1/instance/service-accounts/default/token?scopes=${encodeURIComponent(scope)}`
  const request = { headers: { 'metadata-flavor': 'Google' }, isDirect: true }
  const response = await api.json<Readonly<{ access_token?: string; expires_in?: number }>>(url, request)
  return { token: response.access_token ?? '', validForMs: (response.expires_in ?? 0) * 1000 }
}
