// Mutual TLS from the hive's secret. Every node derives the same key of a certificate authority, and issues its own
// certificate with it, so there is no enrolment. Certificates do not expire: they prove only that a node has the
// secret, and must survive a wrong clock.
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { isIP } from 'node:net'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'
import { defaultTlsOptions, type TlsOptions } from '../../../src/core/model/http-options.ts'

/** In PEM format. */
export type Credentials = Readonly<{ ca: string; cert: string; key: string }>

/** The subject or the issuer of a certificate, with its private key. */
type Party = Readonly<{ name: string; key: KeyObject }>

/** Every certificate is valid for this name, so that clients need not know by which address a node is reached. */
export const memberName = 'member.promhive.invalid'

const ed25519Oid = '1.3.101.112'
const commonNameOid = '2.5.4.3'
const ed25519KeyBytes = 32
const serialNumberBytes = 16
/** What precedes the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410, section 7). */
const keyPrefix = Buffer.from('302e020100300506032b657004220420', 'hex')
/** The end is the one that RFC 5280, section 4.1.2.5, reserves for "never". */
const validity = { notBefore: new Date('1969-01-01T00:00:00Z'), notAfter: new Date('9999-12-31T23:59:59Z') }

/** For the direct requests between nodes. */
export const peerCredentials = (secret: string): Credentials => issueCredentials(secret, 'peers')

/**
 * Each generation (one set of the hive's NATS servers) has its own authority, so that old and new servers cannot mix.
 * @param hosts the names or addresses of this node. NATS servers check the host that they have dialed.
 */
export const natsCredentials = (secret: string, generationId: string, hosts: readonly string[] = []): Credentials =>
  issueCredentials(secret, `nats ${generationId}`, hosts)

export const clientTls = (credentials: Credentials): TlsOptions => ({
  ...defaultTlsOptions,
  ...credentials,
  serverName: memberName,
  minVersion: 'TLS13',
})

/**
 * Nodes of all releases must derive the same authority, so neither its name nor its key may change. Each `purpose` gets
 * an authority of its own.
 */
function issueCredentials(secret: string, purpose: string, hosts: readonly string[] = []): Credentials {
  const salt = 'promhive authority'
  const seed = Buffer.from(hkdfSync('sha256', Buffer.from(secret, 'hex'), salt, purpose, ed25519KeyBytes))
  const key = createPrivateKey({ key: Buffer.concat([keyPrefix, seed]), format: 'der', type: 'pkcs8' })
  const authority = { name: 'Promhive authority', key }

  const member = { name: 'Promhive member', key: generateKeyPairSync('ed25519').privateKey }
  const subjectNames = [memberName, ...hosts].map(
    (host) => new x509.GeneralName(isIP(host) ? { iPAddress: host } : { dNSName: host }),
  )

  return {
    ca: signCertificate(authority, authority, [
      criticalExtension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true })),
      criticalExtension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign)),
    ]),
    cert: signCertificate(member, authority, [
      criticalExtension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(subjectNames)),
    ]),
    key: member.key.export({ format: 'pem', type: 'pkcs8' }).toString(),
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

const criticalExtension = (extnID: string, value: object): x509.Extension =>
  new x509.Extension({ extnID, critical: true, extnValue: new OctetString(AsnConvert.serialize(value)) })

function distinguishedName({ name }: Party): x509.Name {
  const commonName = new x509.AttributeTypeAndValue({
    type: commonNameOid,
    value: new x509.AttributeValue({ utf8String: name }),
  })
  return new x509.Name([new x509.RelativeDistinguishedName([commonName])])
}
