// Parses NATS addresses as users type them, such as `nats://user:password@host:4222,nats://other:4222`. Credentials are
// returned separately, so that the addresses can be logged.
import { PromhiveError } from '../../src/base/errors.ts'
import { Secret } from '../../src/base/secret.ts'
import { fromLegacyIpv4 } from '../../src/model/net/legacy-ipv4.ts'
import { parseHttpUrl } from '../../src/ports/http-url.ts'
import type { NatsCredentials } from './credentials.ts'

export type NatsAddresses = Readonly<{ servers: readonly string[]; tls: boolean; credentials: NatsCredentials }>

/** @throws PromhiveError CONFIG_INVALID */
export function parseNatsAddresses(text: string): NatsAddresses {
  const servers: string[] = []
  let tls = false
  let credentials: NatsCredentials = { kind: 'none' }
  const parts = text.split(',').map((part) => part.trim())
  for (const [index, part] of parts.entries()) {
    if (part === '') continue
    const full = /^[a-z]+:\/\//i.test(part) ? part : `nats://${part}`
    // Anything before the last @ may be a secret, so error messages omit it. That @ is in a later part if the secret
    // has a comma.
    const mayBeSecret = parts.slice(index + 1).some((later) => later.includes('@'))
    const shown = mayBeSecret ? `number ${index + 1}` : full.replace(/\/\/.*@/, '//')
    const hint = mayBeSecret ? '; a comma in credentials must be written as %2C' : ''
    const bad = (why: string): PromhiveError =>
      new PromhiveError('CONFIG_INVALID', `cannot use the NATS address ${shown}: ${why}${hint}`)
    // URL only validates the host and port for schemes that it knows, so the address is parsed as http.
    const url = parseHttpUrl(full.replace(/^[a-z]+:/i, 'http:'))
    if (url === null) throw bad('it must look like nats://host:4222')
    const scheme = full.slice(0, full.indexOf(':')).toLowerCase()
    if (scheme !== 'nats' && scheme !== 'tls') throw bad('only nats:// and tls:// are supported')
    if ((url.pathname !== '/' && url.pathname !== '') || url.search !== '') throw bad('nothing may follow the port')
    const host = fromLegacyIpv4(url.hostname)
    // NATS' client parses the host like a browser, and would send the credentials for 010.0.0.1 to 8.0.0.1.
    if (URL.parse(`http://${host}`)?.hostname !== host)
      throw bad('the host must be a name, or an IP address without leading zeros or a zone')
    tls ||= scheme === 'tls'
    // Parsing as http drops an explicit port 80, which must not turn into the default 4222.
    servers.push(`${host}:${url.port !== '' ? url.port : /:80\/?$/.test(full) ? '80' : '4222'}`)
    const decoded = (part: string): string => {
      try {
        return decodeURIComponent(part)
      } catch {
        throw bad('a % in its credentials must be written as %25')
      }
    }
    if (url.username !== '') {
      const user = decoded(url.username)
      credentials =
        url.password === ''
          ? { kind: 'token', token: new Secret(user) }
          : { kind: 'password', user, password: new Secret(decoded(url.password)) }
    }
  }
  if (servers.length === 0)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use an empty NATS address: name a server, such as nats://localhost:4222',
    )
  return { servers, tls, credentials }
}
