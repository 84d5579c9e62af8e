// Refuses certificate chains with a compromised authority whose root is still trusted. Neither OpenSSL nor Node checks
// revocations, so such authorities are recognized by their public keys, as in Go's crypto/x509.
import { hash, type X509Certificate } from 'node:crypto'
import type { DetailedPeerCertificate, SecureContext, TLSSocket } from 'node:tls'

/** SHA-256 of each SubjectPublicKeyInfo. These are intermediate authorities of eMudhra (CVE-2026-111943). */
export const distrustedKeys = new Set([
  'ebed6475c2c2d80fcb199f3fe8dd6e6b3ce60b77eb15d4e42c3dec0c6f5b5105',
  '49dd353dc2b919a3770645117d0e60c16115e7d1bc259eefe734b00ea434fe5f',
  'e0254c7fcdc265e2f0f8a428dabb75ab4ae039b4872d62f5ee57f0877d5a8a41',
  '5c0660a2b164910d8ff589c18e14552e9e0ec237dcefe2cb736d41a4811f81a0',
  '43bffa19d6ef651451f6841e019931e96f6f2eaeff28ab4b6f1ce4576de2717b',
  '63ecefee431d49523bc1136c4e72d0206a477086caf606cd5cf025686c109cf8',
  'ec4ffa1ad0ac88081314b7aaffef6a91f97cd57291bb5ba686c5415f5eb4f6b6',
  '92c063d67e8f14db71d288e11266ffdaf69cbf115f7bab14f3bc2f68d25e0e30',
])

/**
 * The fingerprints of the servers' certificates that have passed, for each set of trusted authorities. Reading a chain
 * adds a twentieth to a handshake, and checks make a new one each time.
 */
const passedByContext = new WeakMap<SecureContext, Set<string>>()
const passedMax = 10_000

/**
 * The error for a server whose chain has a distrusted key; undefined for all others.
 * @param leaf with the chain that Node shows, which includes trusted certificates that the server did not send
 */
export function distrustError(
  leaf: DetailedPeerCertificate,
  socket: TLSSocket,
  context: SecureContext,
): Error | undefined {
  const passed = passedByContext.getOrInsertComputed(context, () => new Set())
  if (passed.has(leaf.fingerprint256)) return undefined

  if (chainOf(leaf).some(isDistrusted) || hasSentDistrustedIssuer(socket))
    return Object.assign(new Error('certificate signed by a compromised authority'), { code: 'CERT_DISTRUSTED' })

  if (passed.size >= passedMax) passed.clear()
  passed.add(leaf.fingerprint256)
  return undefined
}

/**
 * Node builds its chain by names alone, so a certificate with the same name can hide the one that OpenSSL has used.
 * Therefore all that the server has sent count too, unless they have issued none of the others.
 */
function hasSentDistrustedIssuer(socket: TLSSocket): boolean {
  const sent = chainOf<X509Certificate>(socket.getPeerX509Certificate())
  return sent.some((issuer) => isDistrusted(issuer) && sent.some((other) => other.checkIssued(issuer)))
}

/** A certificate and those that follow it. A root may name itself as its issuer. */
function chainOf<T extends { issuerCertificate?: T | undefined }>(first: T | undefined): T[] {
  const chain: T[] = []
  for (let next = first; next !== undefined && !chain.includes(next); next = next.issuerCertificate) chain.push(next)
  return chain
}

const isDistrusted = ({ raw }: Readonly<{ raw: Uint8Array }>): boolean =>
  distrustedKeys.has(hash('sha256', publicKeyInfoOf(raw)))

/** The tag of a certificate's version, which is optional. */
const versionTag = 0xa0
/** Serial number, signature algorithm, issuer, validity and subject. */
const fieldsBeforeKey = 5

/** Finds the key in a certificate's DER (RFC 5280, section 4.1). Exporting it by OpenSSL would slow each handshake. */
function publicKeyInfoOf(der: Uint8Array): Uint8Array {
  const signedPart = elementAt(der, 0).contentStart
  let offset = elementAt(der, signedPart).contentStart
  if (der[offset] === versionTag) offset = elementAt(der, offset).end
  for (let i = 0; i < fieldsBeforeKey; i++) offset = elementAt(der, offset).end
  return der.subarray(offset, elementAt(der, offset).end)
}

/** An element is a tag, a length and the content. A length from 128 on is preceded by the number of its bytes. */
function elementAt(der: Uint8Array, offset: number): { contentStart: number; end: number } {
  const first = der[offset + 1] ?? 0
  const lengthStart = offset + 2
  if (first < 0x80) return { contentStart: lengthStart, end: lengthStart + first }

  const contentStart = lengthStart + (first & 0x7f)
  const length = der.subarray(lengthStart, contentStart).reduce((sum, byte) => sum * 256 + byte, 0)
  return { contentStart, end: contentStart + length }
}
