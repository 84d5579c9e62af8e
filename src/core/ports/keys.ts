/**
 * Signs requests with RSA keys and certificates in PEM. Adapter: node/keys.ts. Throws CONFIG_INVALID for invalid keys
 * and certificates.
 */
export interface Keys {
  /**
   * The signature of a text, PKCS #1 version 1.5 with SHA-256, in Base64.
   * @param passphrase '' = the key is not encrypted.
   */
  sign(text: string, privateKey: string, passphrase: string): string
  newPair(): Readonly<{ privateKey: string; publicKey: string }>
  certificate(pem: string): Certificate
}

export type Certificate = Readonly<{
  /** The subject, with one attribute on each line: `CN=example`. */
  subject: string
  /** SHA-256 in hexadecimal with colons. */
  fingerprint: string
}>
