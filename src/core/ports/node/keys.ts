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
