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
  /** A JSON Web Token with these claims and a unique id, signed with the key of a certificate (PS256). */
  token(claims: Readonly<Record<string, string | number>>, signer: Signer): string
  newPair(): Readonly<{ privateKey: string; publicKey: string }>
  certificate(pem: string): Certificate
}

export type Signer = Readonly<{
  /** The certificate, followed by those of the authorities that signed it. */
  certificates: string
  privateKey: string
  /** '' = the key is not encrypted. */
  passphrase: string
  /** Whether the token contains the certificates. */
  sendsChain: boolean
}>

export type Certificate = Readonly<{
  /** The subject, with one attribute on each line: `CN=example`. */
  subject: string
  /** SHA-256 in hexadecimal with colons. */
  fingerprint: string
}>
