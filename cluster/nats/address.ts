// Parses NATS addresses as users type them, such as `nats://user:password@host:4222,nats://other:4222`. Credentials are
// returned separately, so that the addresses can be logged.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { Secret } from '../../src/core/base/secret.ts'
import { parseHttpUrl } from '../../src/core/ports/http-url.ts'
import type { NatsCredentials } from './credentials.ts'

export type NatsAddresses = Readonly<{ servers: readonly string[]; tls: boolean; credentials: NatsCredentials }>

const defaultPort = '4222'

/** Makes the error for one address. */
type Refusal = (why: string) => PromhiveError

/** TLS and credentials apply to all servers, and the last credentials win. @throws PromhiveError CONFIG_INVALID */
export function parseNatsAddresses(text: string): NatsAddresses {
  const servers: string[] = []
  let tls = false
  let credentials: NatsCredentials = { kind: 'none' }
  const parts = text.split(',').map((part) => part.trim())
  for (const [index, part] of parts.entries()) {
    if (part === '') continue
    const withScheme = /^[a-z]+:\/\//i.test(part) ? part : `nats://${part}`

    // Anything before the last @ may be a secret, so error messages omit it. That @ is in a later part if the secret
    // has a comma.
    const mayBeSecret = parts.slice(index + 1).some((later) => later.includes('@'))
    const withoutCredentials = withScheme.replace(/\/\/.*@/, '//')
    const shownAddress = mayBeSecret ? `number ${index + 1}` : withoutCredentials
    const hint = mayBeSecret ? '; a comma in credentials must be written as %2C' : ''
    const refusal: Refusal = (why) =>
      new PromhiveError('CONFIG_INVALID', `cannot use the NATS address ${shownAddress}: ${why}${hint}`)

    const address = parseServerAddress(withScheme, refusal)
    servers.push(address.server)
    tls ||= address.tls
    if (address.credentials.kind !== 'none') credentials = address.credentials
  }

  if (servers.length === 0)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use an empty NATS address: name a server, such as nats://localhost:4222',
    )
  return { servers, tls, credentials }
}

/** @param text one address, with its scheme. */
function parseServerAddress(
  text: string,
  refusal: Refusal,
): { server: string; tls: boolean; credentials: NatsCredentials } {
  // URL only validates the host and port for schemes that it knows, so the address is parsed as http.
  const url = parseHttpUrl(text.replace(/^[a-z]+:/i, 'http:'))
  if (url === null) throw refusal('it must look like nats://host:4222')

  const scheme = text.slice(0, text.indexOf(':')).toLowerCase()
  if (scheme !== 'nats' && scheme !== 'tls') throw refusal('only nats:// and tls:// are supported')
  const hasPath = url.pathname !== '/' && url.pathname !== ''
  if (hasPath || url.search !== '') throw refusal('nothing may follow the port')

  const host = url.hostname
  // NATS' client parses the host like a browser, and would send the credentials for 010.0.0.1 to 8.0.0.1.
  if (URL.parse(`http://${host}`)?.hostname !== host)
    throw refusal('the host must be a name, or an IP address without leading zeros or a zone')

  // Parsing as http drops an explicit port 80, which must not turn into the default 4222.
  const impliedPort = /:80\/?$/.test(text) ? '80' : defaultPort
  const port = url.port || impliedPort
  return { server: `${host}:${port}`, tls: scheme === 'tls', credentials: credentialsIn(url, refusal) }
}

/** A user name without a password is a token. */
function credentialsIn({ username, password }: Pick<URL, 'username' | 'password'>, refusal: Refusal): NatsCredentials {
  const percentDecode = (text: string): string => {
    try {
      return decodeURIComponent(text)
    } catch {
      throw refusal('a % in its credentials must be written as %25')
    }
  }

  if (username === '') return { kind: 'none' }
  if (password === '') return { kind: 'token', token: new Secret(percentDecode(username)) }
  return { kind: 'password', user: percentDecode(username), password: new Secret(percentDecode(password)) }
}
