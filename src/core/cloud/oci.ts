// Signs requests to Oracle's cloud with a user's API key, or as the machine (instance principal).
// Source: docs.oracle.com "Request Signatures", oci-go-sdk common/auth.
//
// A machine reads its certificate and key from its metadata, and uses them to get a token for a new key pair. It signs
// requests with that pair until the token expires.
import { PromhiveError } from '../base/errors.ts'
import { sha256 } from '../base/digests.ts'
import { decodeText, parseJsonText } from '../base/text-file.ts'
import { withRetries, type Api } from './api.ts'
import type { Secret } from '../base/secret.ts'
import type { LoginPorts } from './login-ports.ts'
import { ociUrl } from './oci-regions.ts'
import { Renewal } from '../ports/renewal.ts'

export type OciIdentity = Readonly<{
  auth: 'api_key' | 'instance_principal'
  tenancy: string
  user: string
  fingerprint: string
  keyFile: string
  keyPassphrase: Secret
  keyPassphraseFile: string
  /** The content of a key file, instead of `keyFile`. */
  key?: Secret
}>
/** The identity and key that sign requests. `region` is the machine's region; '' for a user. */
type Signer = Readonly<{
  region: string
  tenancy: string
  keyId: string
  privateKey: string
  passphrase: string
  untilMs: number
}>

const defaultMetadataUrl = 'http://169.254.169.254/opc/v2'
const metadataTimeoutMs = 5_000
/** How long before its expiry a token is renewed. */
const renewEarlyMs = 300_000

export class OciLogin {
  readonly #options: OciIdentity
  readonly #ports: LoginPorts
  readonly #machineSigner: Renewal<Signer>
  /** How far Oracle's clock is ahead of this machine's. It is added to the date of signed requests. */
  aheadMs = 0

  constructor(options: OciIdentity, ports: LoginPorts) {
    this.#options = options
    this.#ports = ports
    this.#machineSigner = new Renewal(ports.clock, renewEarlyMs)
  }

  async tenancy(api: Api): Promise<string> {
    return (await this.#signer(api)).tenancy
  }

  /** The machine's region; '' if a user's key signs. */
  async region(api: Api): Promise<string> {
    return (await this.#signer(api)).region
  }

  /**
   * Returns the headers of a signed request.
   * @param body of a POST. The signature does not cover the bodies of uploaded objects.
   */
  async headers(api: Api, method: string, url: string, body?: Uint8Array): Promise<Record<string, string>> {
    const content = body === undefined ? {} : contentHeaders(body)
    const names = ['date', '(request-target)', 'host', ...Object.keys(content)]
    return this.#sign(method.toLowerCase(), url, names, await this.#signer(api), content)
  }

  /** Must be called after a rejected request, because the machine's token may have been revoked. */
  forget(): void {
    this.#machineSigner.forget()
  }

  /** Sends a signed GET. `next` is the token of the next page, '' on the last one. */
  async get<T>(api: Api, url: string): Promise<Readonly<{ value: T; next: string }>> {
    try {
      const signedHeaders = await this.headers(api, 'GET', url)
      const response = await withRetries(this.#ports.clock, () =>
        api.request(url, { headers: { accept: 'application/json', ...signedHeaders } }),
      )
      return {
        value: parseJsonText(new TextDecoder().decode(response.body)) as T,
        next: response.headers['opc-next-page'] ?? '',
      }
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.detail['status'] === 401) this.forget()
      throw thrown
    }
  }

  /** Adds a date and a signature to `unsignedHeaders`. `names` lists the headers that the signature covers. */
  #sign(
    method: string,
    url: string,
    names: readonly string[],
    signer: Signer,
    unsignedHeaders: Readonly<Record<string, string>> = {},
  ): Record<string, string> {
    const { host, pathname, search } = new URL(url)
    const headers: Record<string, string> = {
      ...unsignedHeaders,
      date: new Date(this.#ports.clock.nowMs() + this.aheadMs).toUTCString(),
    }
    const values: Record<string, string> = { ...headers, host, '(request-target)': `${method} ${pathname}${search}` }
    const text = names.map((name) => `${name}: ${values[name]}`).join('\n')
    const signature = this.#ports.keys.sign(text, signer.privateKey, signer.passphrase)
    const authorization =
      `Signature version="1",headers="${names.join(' ')}",keyId="${signer.keyId}",` +
      `algorithm="rsa-sha256",signature="${signature}"`
    return { ...headers, authorization }
  }

  async #signer(api: Api): Promise<Signer> {
    const { auth, tenancy, user, fingerprint, key, keyFile, keyPassphrase, keyPassphraseFile } = this.#options
    if (auth === 'api_key') {
      const read = (path: string): string => decodeText(this.#ports.disk.read(path))
      const passphrase =
        keyPassphraseFile === '' ? keyPassphrase.reveal() : read(keyPassphraseFile).replace(/[\r\n]+$/, '')
      const privateKey = key?.reveal() ?? read(keyFile)
      return {
        region: '',
        tenancy,
        keyId: `${tenancy}/${user}/${fingerprint}`,
        privateKey,
        passphrase,
        untilMs: Infinity,
      }
    }
    return this.#machineSigner.current(() => this.#logInMachine(api))
  }

  async #logInMachine(api: Api): Promise<Signer> {
    const { clock, environment, keys } = this.#ports
    const base = environment['OCI_METADATA_BASE_URL'] || defaultMetadataUrl
    const read = async (path: string): Promise<string> => {
      const response = await api.request(base + path, {
        headers: { authorization: 'Bearer Oracle' },
        timeoutMs: metadataTimeoutMs,
      })
      return new TextDecoder().decode(response.body)
    }

    const region = (await read('/instance/region')).trim()
    const certificate = await read('/identity/cert.pem')
    const privateKey = await read('/identity/key.pem')
    const intermediate = await read('/identity/intermediate.pem')
    const { subject, fingerprint } = keys.certificate(certificate)
    const [, tenancy] = /opc-tenant:([^\s,+]+)/.exec(subject) ?? []
    if (tenancy === undefined) throw new PromhiveError('DISCOVERY', "the machine's certificate names no tenancy")

    const sessionKeys = keys.newPair()
    const body = new TextEncoder().encode(
      JSON.stringify({
        certificate: pemBody(certificate),
        publicKey: pemBody(sessionKeys.publicKey),
        intermediateCertificates: [pemBody(intermediate)],
        fingerprintAlgorithm: 'SHA256',
      }),
    )
    const headers = contentHeaders(body)
    // The machine's own key signs only this request for a token, so its `untilMs` is not used
    const certificateSigner = {
      region,
      tenancy,
      keyId: `${tenancy}/fed-x509-sha256/${fingerprint.toLowerCase()}`,
      privateKey,
      passphrase: '',
      untilMs: 0,
    }
    const url = `${environment['OCI_SDK_AUTH_CLIENT_REGION_URL'] || ociUrl('auth', region, environment)}/v1/x509`
    const names = ['date', '(request-target)', ...Object.keys(headers)]
    const signedHeaders = this.#sign('post', url, names, certificateSigner, headers)
    const { token = '' } = await api.json<Readonly<{ token?: string }>>(url, {
      method: 'POST',
      headers: signedHeaders,
      body,
    })
    const untilMs = expiryMs(token, clock.nowMs())
    return { region, tenancy, keyId: `ST$${token}`, privateKey: sessionKeys.privateKey, passphrase: '', untilMs }
  }
}

function contentHeaders(body: Uint8Array): Record<string, string> {
  return {
    'content-length': String(body.length),
    'content-type': 'application/json',
    'x-content-sha256': Buffer.from(sha256(body)).toString('base64'),
  }
}

/** A certificate or key without the PEM header, footer and line feeds. */
const pemBody = (pem: string): string => pem.replace(/-----[^-]+-----/g, '').replace(/\s+/g, '')

/** The time of expiry of a JSON web token. */
function expiryMs(token: string, nowMs: number): number {
  try {
    const [, payload = ''] = token.split('.')
    const { exp } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as Readonly<{ exp?: number }>
    return exp === undefined ? nowMs : exp * 1000
  } catch (thrown) {
    throw new PromhiveError('DISCOVERY', 'Oracle gave no token for this machine', {}, thrown)
  }
}
