// The client's side of TLS for all protocols: the name that is sent, and the names for which a certificate is valid.
// OpenSSL verifies the chain, and distrust.ts refuses compromised authorities. Sessions are never resumed, because that
// would skip the check whether the certificate has expired.
import { isIP, SocketAddress, type Socket } from 'node:net'
import {
  checkServerIdentity,
  connect,
  type ConnectionOptions,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type SecureContext,
  type TLSSocket,
} from 'node:tls'
import { unmapped } from '../../../model/net/address.ts'
import { distrustError } from './distrust.ts'
import { EofError } from './errors.ts'

export type TlsConnect = Readonly<{
  secureContext: SecureContext
  rejectUnauthorized: boolean
  /** The certificates that the context trusts, as PEM; undefined for those of Node. */
  authorities?: readonly string[] | undefined
  /** Replaces the host's name. */
  servername?: string
  /** The SHA-256 fingerprint of a certificate that is accepted without an authority. */
  trustedFingerprint?: string
}>

/**
 * Options of tls.connect, for libraries that call it themselves.
 * @param hosts the certificate must be valid for one of them. The first one is sent to the server.
 * @param socketOf returns the socket that was made with these options.
 */
export function handshakeOptions(
  { secureContext, rejectUnauthorized, servername }: TlsConnect,
  hosts: readonly string[],
  socketOf: () => TLSSocket,
) {
  const names = (servername === undefined ? hosts : [servername]).map(certifiedName)
  return {
    secureContext,
    rejectUnauthorized,
    // An IP address must not be sent as the server's name; '' sends none
    servername: isIP(names[0]!) === 0 ? names[0]! : '',
    checkServerIdentity(_: string, certificate: PeerCertificate): Error | undefined {
      const errors = names.map((name) =>
        matchesShortWildcard(name, certificate) ? undefined : checkServerIdentity(name, certificate),
      )
      const isValidForAnyName = errors.includes(undefined)
      if (!isValidForAnyName) return errors[0]
      return distrustError(certificate as DetailedPeerCertificate, socketOf(), secureContext)
    },
  } satisfies ConnectionOptions
}

/**
 * The name to expect in the certificate: the host without brackets, zone and final dot, which only say how to reach it.
 * Servers written in Go refuse a name with the dot (RFC 6066, section 3).
 */
function certifiedName(host: string): string {
  const name = host.replace(/^\[|\]$|%.*$|\.$/g, '')
  if (isIP(name) !== 6) return name
  // Uses the shortest form of an IPv6 address, and a.b.c.d for ::ffff:a.b.c.d
  return unmapped(new SocketAddress({ address: name, family: 'ipv6' }).address)
}

/**
 * Whether a wildcard with a single further label, such as `*.lan`, covers the name. Go accepts these, Node does not.
 */
function matchesShortWildcard(name: string, { subjectaltname = '' }: PeerCertificate): boolean {
  const [, dottedDomain] = /^[\w-]+(\.[a-z][\w-]*)$/.exec(name.toLowerCase()) ?? []
  // Splitting is safe: Node escapes commas inside of names, so one name cannot pose as two
  return dottedDomain !== undefined && subjectaltname.toLowerCase().split(', ').includes(`dns:*${dottedDomain}`)
}

/**
 * Switches a connected socket to TLS. To cancel, destroy the socket.
 * @param protocols offered by ALPN.
 */
export function handshake(
  socket: Socket,
  settings: TlsConnect,
  hosts: readonly string[],
  protocols?: string[],
): Promise<TLSSocket> {
  const { trustedFingerprint } = settings
  return new Promise((resolve, reject) => {
    const tlsSocket: TLSSocket = connect({
      ...handshakeOptions(settings, hosts, () => tlsSocket),
      // With a trusted fingerprint, Node must not refuse the certificate. It is checked below instead
      ...(trustedFingerprint !== undefined && { rejectUnauthorized: false }),
      ...(protocols !== undefined && { ALPNProtocols: protocols }),
      socket,
    })
    const fail = (error: Error): void => {
      tlsSocket.destroy()
      reject(error)
    }
    const onClose = (): void => fail(new EofError())
    tlsSocket.on('error', () => {}) // prevents unhandled errors until the caller listens
    tlsSocket.once('error', fail).once('close', onClose)
    tlsSocket.once('secureConnect', () => {
      const mustMatchFingerprint = trustedFingerprint !== undefined && !tlsSocket.authorized
      if (mustMatchFingerprint && tlsSocket.getPeerCertificate().fingerprint256 !== trustedFingerprint)
        return fail(
          new Error(`the certificate is not the one that was expected, and ${String(tlsSocket.authorizationError)}`),
        )
      resolve(tlsSocket.off('error', fail).off('close', onClose))
    })
  })
}
