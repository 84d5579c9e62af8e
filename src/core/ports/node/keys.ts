// Signs with RSA keys by node:crypto, which is loaded when a key is first used, because few servers need it.
import type { KeyObject, X509Certificate } from 'node:crypto'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Keys } from '../keys.ts'

const crypto = () => process.getBuiltinModule('node:crypto')

export function nodeKeys(): Keys {
  return {
    sign(text, privateKey, passphrase) {
      const key = parsePrivateKey(privateKey, passphrase)
      return crypto().sign('sha256', Buffer.from(text), key).toString('base64')
    },
    token(claims, { certificates, privateKey, passphrase, sendsChain }) {
      const chain = certificates.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
      const { fingerprint256 } = parseCertificate(chain[0] ?? certificates)
      const key = parsePrivateKey(privateKey, passphrase)

      // The fields are those of RFC 7515: `x5t#S256` is the certificate's fingerprint, and `x5c` the chain in Base64
      const header = {
        alg: 'PS256',
        typ: 'JWT',
        'x5t#S256': Buffer.from(fingerprint256.replaceAll(':', ''), 'hex').toString('base64url'),
        ...(sendsChain && { x5c: chain.map((pem) => pem.replace(/-----[^-]+-----|\s/g, '')) }),
      }
      const encodePart = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
      const signedText = `${encodePart(header)}.${encodePart({ ...claims, jti: crypto().randomUUID() })}`

      const { RSA_PKCS1_PSS_PADDING: padding, RSA_PSS_SALTLEN_DIGEST: saltLength } = crypto().constants
      const signature = crypto().sign('sha256', Buffer.from(signedText), { key, padding, saltLength })
      return `${signedText}.${signature.toString('base64url')}`
    },
    newPair() {
      return crypto().generateKeyPairSync('rsa', {
        modulusLength: 2048,
        publicKeyEncoding: { type: 'spki', format: 'pem' },
        privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      })
    },
    certificate(pem) {
      const { subject, fingerprint256: fingerprint } = parseCertificate(pem)
      return { subject, fingerprint }
    },
  }
}

function parsePrivateKey(pem: string, passphrase: string): KeyObject {
  const options = { key: pem, ...(passphrase !== '' && { passphrase }) }
  return withConfigError('private key', () => crypto().createPrivateKey(options))
}

function parseCertificate(pem: string): X509Certificate {
  return withConfigError('certificate', () => new (crypto().X509Certificate)(pem))
}

/** Turns any error of `work` into CONFIG_INVALID. */
function withConfigError<T>(subject: string, work: () => T): T {
  try {
    return work()
  } catch (thrown) {
    throw new PromhiveError('CONFIG_INVALID', `cannot use the ${subject}: ${messageOf(thrown)}`, {}, thrown)
  }
}
