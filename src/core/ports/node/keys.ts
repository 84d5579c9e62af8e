// Signs with RSA keys by node:crypto, which is loaded when a key is first used, because few servers need it.
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Keys } from '../keys.ts'

const crypto = () => process.getBuiltinModule('node:crypto')

export function nodeKeys(): Keys {
  return {
    sign(text, privateKey, passphrase) {
      const key = read('private key', () =>
        crypto().createPrivateKey({ key: privateKey, ...(passphrase !== '' && { passphrase }) }),
      )
      return crypto().sign('sha256', Buffer.from(text), key).toString('base64')
    },
    token(claims, { certificates, privateKey, passphrase, sendsChain }) {
      const chain = certificates.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
      const { fingerprint256 } = read('certificate', () => new (crypto().X509Certificate)(chain[0] ?? certificates))
      const key = read('private key', () =>
        crypto().createPrivateKey({ key: privateKey, ...(passphrase !== '' && { passphrase }) }),
      )
      const header = {
        alg: 'PS256',
        typ: 'JWT',
        'x5t#S256': Buffer.from(fingerprint256.replaceAll(':', ''), 'hex').toString('base64url'),
        ...(sendsChain && { x5c: chain.map((pem) => pem.replace(/-----[^-]+-----|\s/g, '')) }),
      }
      const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
      const text = `${part(header)}.${part({ ...claims, jti: crypto().randomUUID() })}`
      const { RSA_PKCS1_PSS_PADDING: padding, RSA_PSS_SALTLEN_DIGEST: saltLength } = crypto().constants
      return `${text}.${crypto().sign('sha256', Buffer.from(text), { key, padding, saltLength }).toString('base64url')}`
    },
    newPair() {
      return crypto().generateKeyPairSync('rsa', {
        modulusLength: 2048,
        publicKeyEncoding: { type: 'spki', format: 'pem' },
        privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      })
    },
    certificate(pem) {
      const { subject, fingerprint256: fingerprint } = read('certificate', () => new (crypto().X509Certificate)(pem))
      return { subject, fingerprint }
    },
  }
}

function read<T>(what: string, work: () => T): T {
  try {
    return work()
  } catch (thrown) {
    throw new PromhiveError('CONFIG_INVALID', `cannot use the ${what}: ${messageOf(thrown)}`, {}, thrown)
  }
}
