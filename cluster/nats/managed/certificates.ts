// Mutual TLS from the hive's secret. Every node derives the same key of a certificate authority, and issues its own
// certificate with it, so there is no enrolment. Certificates do not expire: they prove only that a node has the
// secret, and must survive a wrong clock. A node with two secrets trusts both authorities, and uses the first.
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  hkdfSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'
import type { SecretUse } from '../../../protocols/bus/member-messages.ts'
import { defaultTlsOptions, type TlsOptions } from '../../../src/core/model/http-options.ts'
import { secretId, type Secrets } from './secret.ts'

/** In PEM format. `ca` has a certificate for each accepted secret. */
export type Credentials = Readonly<{ ca: string; cert: string; key: string }>

/** The subject or the issuer of a certificate, with its private key. */
type Party = Readonly<{ name: string; key: KeyObject }>

/** What a node shows on its peer port beside its secrets. `key` is its lasting one. */
export type NodeIdentity = Pick<SecretUse, 'replacedIds' | 'isReady'> & Readonly<{ key: KeyObject }>

/** Every certificate is valid for this name, so that clients need not know by which address a node is reached. */
export const memberName = 'member.promhive.invalid'

const peerPurpose = 'peers'
const ed25519Oid = '1.3.101.112'
const commonNameOid = '2.5.4.3'
const ed25519KeyBytes = 32
const serialNumberBytes = 16
/** What precedes the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410, section 7). */
const keyPrefix = Buffer.from('302e020100300506032b657004220420', 'hex')
/** The end is the one that RFC 5280, section 4.1.2.5, reserves for "never". */
const validity = { notBefore: new Date('1969-01-01T00:00:00Z'), notAfter: new Date('9999-12-31T23:59:59Z') }

export const newKey = (): KeyObject => generateKeyPairSync('ed25519').privateKey

/** The SHA-256 of the public half of a key, as NATS' `pinned_certs` takes it. */
export function fingerprintOf(key: KeyObject): string {
  const publicKey = key.type === 'public' ? key : createPublicKey(key)
  return hash('sha256', publicKey.export({ format: 'der', type: 'spki' }))
}

/**
 * For the direct requests between nodes. The certificate names the ids of the secrets, so that a node which cannot
 * exchange requests with this one still learns why.
 */
export function peerCredentials(
  secrets: Secrets,
  { key, replacedIds, isReady }: NodeIdentity = { key: newKey(), replacedIds: [], isReady: false },
): Credentials {
  const ids = secrets.map(secretId).join('+')
  const uniformResourceIdentifier = `promhive:secrets?ids=${ids}&replaced=${replacedIds.join('+')}&ready=${isReady}`
  return issueCredentials(secrets, peerPurpose, key, [new x509.GeneralName({ uniformResourceIdentifier })])
}

/** The certificate of the other side. Unlike `getPeerX509Certificate`, this leaves the socket's chain alone. */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | undefined {
  // The result is null for a closed socket, and empty without a certificate
  const raw = (socket.getPeerCertificate() as Readonly<{ raw?: Buffer }> | null)?.raw
  return raw === undefined ? undefined : new X509Certificate(raw)
}

/** Reads what `peerCredentials` has written. Null for any other certificate, such as one of release 0.10. */
export function secretUseIn(certificate: X509Certificate): SecretUse | null {
  const pattern = /URI:promhive:secrets\?ids=([\da-f+]+)&replaced=([\da-f+]*)&ready=(\w+)/
  const [, ids, replaced = '', ready] = pattern.exec(certificate.subjectAltName ?? '') ?? []
  if (ids === undefined) return null
  const replacedIds = replaced === '' ? [] : replaced.split('+')
  return { nodeKey: fingerprintOf(certificate.publicKey), ids: ids.split('+'), replacedIds, isReady: ready === 'true' }
}

/** Whether one of the authorities in `credentials` has signed a certificate. */
export function isTrusted(certificate: X509Certificate, { ca }: Credentials): boolean {
  const authorities = ca.split(/(?=-----BEGIN )/).map((pem) => new X509Certificate(pem))
  return authorities.some(({ publicKey }) => certificate.verify(publicKey))
}

/**
 * Each generation (one set of the hive's NATS servers) has its own authority, so that old and new servers cannot mix.
 * @param hosts the names or addresses of this node. NATS servers check the host that they have dialed.
 */
export function natsCredentials(secrets: Secrets, generationId: string, hosts: readonly string[] = []): Credentials {
  const names = hosts.map((host) => new x509.GeneralName(isIP(host) ? { iPAddress: host } : { dNSName: host }))
  return issueCredentials(secrets, `nats ${generationId}`, natsMemberKey(secrets[0], generationId), names)
}

/** For the peers of `promhive alertmanager`. The authority is their own, so they cannot pose as nodes of a hive. */
export const gossipCredentials = (secrets: Secrets): Credentials => issueCredentials(secrets, 'gossip', newKey(), [])

/** All nodes that use a secret have the same key for NATS, by which a server can tell their connections from others. */
export const natsMemberKey = (secret: string, generationId: string): KeyObject =>
  deriveKey(secret, `nats member ${generationId}`)

export const clientTls = (credentials: Credentials): TlsOptions => ({
  ...defaultTlsOptions,
  ...credentials,
  serverName: memberName,
  minVersion: 'TLS13',
})

/** Nodes of all releases must derive the same keys. */
function deriveKey(secret: string, purpose: string): KeyObject {
  const salt = 'promhive authority'
  const seed = Buffer.from(hkdfSync('sha256', Buffer.from(secret, 'hex'), salt, purpose, ed25519KeyBytes))
  return createPrivateKey({ key: Buffer.concat([keyPrefix, seed]), format: 'der', type: 'pkcs8' })
}

/** Each `purpose` gets an authority of its own. Nodes of all releases must give it the same name. */
const authorityOf = (secret: string, purpose: string): Party => ({
  name: 'Promhive authority',
  key: deriveKey(secret, purpose),
})

/**
 * The authorities of two secrets have the same name, and OpenSSL tries only one of them, which it finds by a key
 * identifier. Certificates of release 0.10 have none, and are checked against the first authority. That suffices,
 * because such a node accepts only its own secret.
 */
function issueCredentials(
  secrets: Secrets,
  purpose: string,
  key: KeyObject,
  names: readonly x509.GeneralName[],
): Credentials {
  const keyIdOf = (secret: string): Buffer => Buffer.from(secretId(secret), 'hex')
  const authorityCertificates = secrets.map((secret) => {
    const authority = authorityOf(secret, purpose)
    return signCertificate(authority, authority, [
      criticalExtension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true })),
      criticalExtension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign)),
      optionalExtension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyIdOf(secret))),
    ])
  })

  const [used] = secrets
  const subjectNames = [new x509.GeneralName({ dNSName: memberName }), ...names]
  const keyIdentifier = new x509.KeyIdentifier(keyIdOf(used))
  return {
    ca: authorityCertificates.join(''),
    cert: signCertificate({ name: 'Promhive member', key }, authorityOf(used, purpose), [
      criticalExtension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(subjectNames)),
      optionalExtension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
    ]),
    key: key.export({ format: 'pem', type: 'pkcs8' }).toString(),
  }
}

/** Returns the certificate in PEM format. */
function signCertificate(subject: Party, issuer: Party, extensions: x509.Extension[]): string {
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: ed25519Oid })
  const publicKey = createPublicKey(subject.key).export({ format: 'der', type: 'spki' })
  const serialNumber = Uint8Array.from(randomBytes(serialNumberBytes))
  // A small first byte keeps the number positive
  serialNumber[0] = 1

  // "TBS" is the part of a certificate that is to be signed
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumber.buffer,
    signature: signatureAlgorithm,
    issuer: distinguishedName(issuer),
    validity: new x509.Validity(validity),
    subject: distinguishedName(subject),
    subjectPublicKeyInfo: AsnConvert.parse(publicKey, x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensions),
  })

  // Ed25519 takes no separate hash algorithm
  const hashAlgorithm = null
  const signatureValue = Uint8Array.from(sign(hashAlgorithm, encodeDer(tbsCertificate), issuer.key)).buffer
  const certificate = new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue })
  return new X509Certificate(encodeDer(certificate)).toString()
}

const encodeDer = (value: object): Buffer => Buffer.from(AsnConvert.serialize(value))

const optionalExtension = (extnID: string, value: object): x509.Extension =>
  new x509.Extension({ extnID, critical: false, extnValue: new OctetString(AsnConvert.serialize(value)) })

const criticalExtension = (extnID: string, value: object): x509.Extension =>
  new x509.Extension({ extnID, critical: true, extnValue: new OctetString(AsnConvert.serialize(value)) })

function distinguishedName({ name }: Party): x509.Name {
  const commonName = new x509.AttributeTypeAndValue({
    type: commonNameOid,
    value: new x509.AttributeValue({ utf8String: name }),
  })
  return new x509.Name([new x509.RelativeDistinguishedName([commonName])])
}
