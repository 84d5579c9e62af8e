// The client's side of TLS for all protocols: the name that is sent, and the names for which a certificate is valid.
// OpenSSL verifies the chain. Sessions are never resumed, because that would skip the check whether the certificate has
// expired.
import { isIP, SocketAddress, type Socket } from 'node:net'
import {
  checkServerIdentity,
  connect,
  type ConnectionOptions,
  type PeerCertificate,
  type SecureContext,
  type TLSSocket,
} from 'node:tls'
import { unmapped } from '../../../model/net/address.ts'
import { EofError } from './errors.ts'

/** `servername` replaces the host's name. `known` is the fingerprint of a certificate that needs no authority. */
export type TlsConnect = Readonly<{
  secureContext: SecureContext
  rejectUnauthorized: boolean
  servername?: string
  known?: string
}>

/**
 * Options of tls.connect, for libraries that call it themselves.
 * @param hosts the certificate must be valid for one of them. The first one is sent to the server.
 */
export function handshakeOptions(
  { secureContext, rejectUnauthorized, servername }: TlsConnect,
  hosts: readonly string[],
) {
  const names = (servername === undefined ? hosts : [servername]).map(certifiedName)
  return {
    secureContext,
    rejectUnauthorized,
    // An IP address must not be sent as the server's name; '' sends none
    servername: isIP(names[0]!) === 0 ? names[0]! : '',
    checkServerIdentity(_: string, certificate: PeerCertificate): Error | undefined {
      const errors = names.map((name) =>
        isValidFor(name, certificate) ? undefined : checkServerIdentity(name, certificate),
      )
      return errors.includes(undefined) ? undefined : errors[0]
    },
  } satisfies ConnectionOptions
}

/**
 * The name to expect in the certificate: the host without brackets, zone and final dot, which only say how to reach it.
 * Servers written in Go refuse a name with the dot (RFC 6066, section 3).
 */
function certifiedName(host: string): string {
  const name = host.replace(/^\[|\]$|%.*$|\.$/g, '')
  return isIP(name) === 6 ? unmapped(new SocketAddress({ address: name, family: 'ipv6' }).address) : name
}

/**
 * Whether a wildcard with a single further label, such as `*.lan`, covers the name. Go accepts these, Node does not.
 */
function isValidFor(name: string, { subjectaltname = '' }: PeerCertificate): boolean {
  const domain = /^[\w-]+(\.[a-z][\w-]*)$/.exec(name.toLowerCase())?.[1]
  // Splitting is safe: Node escapes commas inside of names, so one name cannot pose as two
  return domain !== undefined && subjectaltname.toLowerCase().split(', ').includes(`dns:*${domain}`)
}

/** Switches a connected socket to TLS. To cancel, destroy the socket. @param protocols offered by ALPN. */
export function handshake(
  socket: Socket,
  settings: TlsConnect,
  hosts: readonly string[],
  protocols?: string[],
): Promise<TLSSocket> {
  // With a known fingerprint, Node must not refuse the certificate. It is checked below instead
  const { known } = settings
  return new Promise((resolve, reject) => {
    const secured = connect({
      ...handshakeOptions(settings, hosts),
      ...(known !== undefined && { rejectUnauthorized: false }),
      ...(protocols !== undefined && { ALPNProtocols: protocols }),
      socket,
    })
    const fail = (error: Error): void => {
      secured.destroy()
      reject(error)
    }
    const closed = (): void => fail(new EofError())
    secured.on('error', () => {}) // prevents unhandled errors until the caller listens
    secured.once('error', fail).once('close', closed)
    secured.once('secureConnect', () => {
      if (known !== undefined && !secured.authorized && secured.getPeerCertificate().fingerprint256 !== known)
        return fail(
          new Error(`the certificate is not the one that was expected, and ${String(secured.authorizationError)}`),
        )
      resolve(secured.off('error', fail).off('close', closed))
    })
  })
}
