// Finds the certificate whose expiry will make a server untrusted.
//
// Node does not reveal the chain that OpenSSL has verified. The one that it shows follows whatever the server has sent,
// such as a cross-signed root that no client needs. So the chain is built again here, from what was sent and what is
// trusted. Of several chains, the one that lasts longest counts, as in the blackbox exporter.
import { X509Certificate } from 'node:crypto'
import { getCACertificates, type TLSSocket } from 'node:tls'
import type { Handshake, Validity } from '../../prober.ts'
import type { TlsConnect } from '../net/handshake.ts'

/** Bounds the signatures that a server can make us verify. Real chains have up to five certificates. */
const sentMax = 12
const cachedChainsMax = 10_000

export function handshakeOf(socket: TLSSocket, settings: TlsConnect): Handshake {
  const sent: X509Certificate[] = []
  for (let next = socket.getPeerX509Certificate(); next !== undefined; next = next.issuerCertificate) sent.push(next)

  // OpenSSL writes `TLSv1.3`, and `TLSv1` for 1.0
  const [major, minor = '0'] = (socket.getProtocol() ?? '').replace('TLSv', '').split('.')
  const version = `TLS ${major}.${minor}`
  if (sent.length === 0) return { version, expiriesMs: [], firstToExpire: null }

  const isVerified = settings.rejectUnauthorized && socket.authorized
  const ofChain = isVerified ? trustStoreOf(settings).firstToExpire(sent.slice(0, sentMax)) : null
  // Without verification, nothing tells a needed authority from a spare one
  return { version, expiriesMs: sent.map(expiryMsOf), firstToExpire: ofChain ?? validityOf(sent[0]!) }
}

const expiryMsOf = (certificate: X509Certificate): number => certificate.validToDate.getTime()

function validityOf(certificate: X509Certificate): Validity {
  return { startMs: certificate.validFromDate.getTime(), endMs: expiryMsOf(certificate) }
}

/** By the list of authorities, which all clients that trust those of the system share. */
const trustStores = new WeakMap<readonly string[], TrustStore>()

function trustStoreOf({ authorities = getCACertificates() }: TlsConnect): TrustStore {
  return trustStores.getOrInsertComputed(authorities, (pems) => new TrustStore(pems))
}

/** The end of a chain that begins at the server's certificate. */
type ChainEnd = Readonly<{ certificate: X509Certificate; firstToExpire: Validity }>

class TrustStore {
  /** As PEM, because parsed certificates take several times the memory. */
  readonly #pemsBySubject = new Map<string, string[]>()
  /** By the fingerprints of what a server has sent. */
  readonly #results = new Map<string, Validity | null>()

  constructor(pems: readonly string[]) {
    for (const pem of pems) {
      try {
        this.#pemsBySubject.getOrInsert(comparableName(new X509Certificate(pem).subject), []).push(pem)
      } catch {
        // No chain can have been verified with a damaged certificate
      }
    }
  }

  /** Null if no chain is found. @param sent begins with the server's own certificate. */
  firstToExpire(sent: readonly X509Certificate[]): Validity | null {
    if (this.#results.size >= cachedChainsMax) this.#results.clear()
    const key = sent.map(({ fingerprint256 }) => fingerprint256).join()
    return this.#results.getOrInsertComputed(key, () => this.#search(sent))
  }

  /** Always extends the chain that lasts longest, so the first one that reaches a trusted certificate is the best. */
  #search(sent: readonly X509Certificate[]): Validity | null {
    const own = sent[0]!
    const ends: ChainEnd[] = [{ certificate: own, firstToExpire: validityOf(own) }]
    const reached = new Set([own.fingerprint256])

    for (let end = ends.pop(); end !== undefined; end = ends.pop()) {
      const { certificate, firstToExpire } = end
      const isTrusted = this.#named(certificate.subject).some(({ raw }) => raw.equals(certificate.raw))
      if (isTrusted) return firstToExpire

      for (const issuer of [...this.#named(certificate.issuer), ...sent.filter(({ ca }) => ca)]) {
        if (reached.has(issuer.fingerprint256)) continue
        if (!certificate.checkIssued(issuer) || !certificate.verify(issuer.publicKey)) continue
        reached.add(issuer.fingerprint256)
        const expiresEarlier = expiryMsOf(issuer) < firstToExpire.endMs
        ends.push({ certificate: issuer, firstToExpire: expiresEarlier ? validityOf(issuer) : firstToExpire })
      }
      ends.sort((a, b) => a.firstToExpire.endMs - b.firstToExpire.endMs)
    }
    return null
  }

  #named(name: string | undefined): X509Certificate[] {
    return (this.#pemsBySubject.get(comparableName(name)) ?? []).map((pem) => new X509Certificate(pem))
  }
}

/** Names match without regard to case and spaces (RFC 5280, section 7.1). Node has no text for an empty name. */
const comparableName = (name = ''): string => name.toLowerCase().replaceAll(' ', '')
