// Makes TLS accept what Go accepts. By default OpenSSL refuses RSA keys of 1,024 bits, and also TLS 1.0 and 1.1 if they
// are configured. This depends on its security level, which is a part of the list of ciphers.
// Source: OpenSSL's SSL_CTX_set_security_level, Go's crypto/tls.

/**
 * Node's option `ciphers`.
 * @param suites names of ciphers, separated by colons. Without ciphers of TLS 1.3, Node does not use TLS 1.3.
 * @param minVersion the oldest allowed version of TLS.
 */
export function ciphersAsInGo(suites: string, minVersion: 'TLS10' | 'TLS11' | 'TLS12' | 'TLS13' | ''): string {
  const allowsOldTls = minVersion === 'TLS10' || minVersion === 'TLS11'
  // The security level is part of the cipher list for TLS 1.2 and older. With only TLS 1.3 suites, that list is absent
  if (suites.split(':').every((suite) => suite.startsWith('TLS_'))) return suites
  // Level 1 accepts RSA keys of 1,024 bits, and level 0 also the old versions of TLS
  const securityLevel = allowsOldTls ? 0 : 1
  return `${suites}:@SECLEVEL=${securityLevel}`
}

/** The private context of a tls.Server. Node has no server option for accepting partial chains. */
type WithContext = Readonly<{
  _sharedCreds?: Readonly<{ context?: Readonly<{ setAllowPartialTrustChain?: () => void }> }>
}>

/**
 * Makes a server accept client certificates that are signed by any certificate in `ca`, also by an intermediate
 * authority, and those in `ca` themselves, as in Go. By default Node requires the root certificate. To be called
 * whenever the server gets new options.
 */
export function trustAnyOf(ca: unknown, server: object): void {
  if (ca !== undefined) (server as WithContext)._sharedCreds?.context?.setAllowPartialTrustChain?.()
}
