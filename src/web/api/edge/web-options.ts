// The options that the HTTP server takes from `--web.config.file`. src/config/web-config.ts parses and checks the file.
// Certificates are read through WebFiles whenever they change, so new ones are used without a restart.

export type ClientAuth =
  | 'NoClientCert'
  | 'RequestClientCert'
  | 'RequireAnyClientCert'
  | 'VerifyClientCertIfGiven'
  | 'RequireAndVerifyClientCert'

export type WebTlsVersion = 'TLS10' | 'TLS11' | 'TLS12' | 'TLS13'

/**
 * Of each pair (text, file), at most one is set; '' means not set. File paths are absolute or relative to the working
 * directory.
 */
export type WebTlsOptions = Readonly<{
  cert: string
  certFile: string
  key: string
  keyFile: string
  clientCa: string
  clientCaFile: string
  clientAuth: ClientAuth
  /**
   * The allowed names, compared exactly with each DNS name, e-mail, IP and URI of the client's certificate.
   * Null: all certificates are allowed.
   */
  clientAllowedSans: readonly string[] | null
  minVersion: WebTlsVersion
  maxVersion: WebTlsVersion
  /** Go's names, for example TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256; [] for the defaults. */
  cipherSuites: readonly string[]
  /** CurveP256, CurveP384, CurveP521, X25519; [] for the defaults. */
  curvePreferences: readonly string[]
  preferServerCipherSuites: boolean
}>

export type WebOptions = Readonly<{
  /** Null for plain HTTP. */
  tls: WebTlsOptions | null
  http2: boolean
  /** Added to every response. */
  headers: Readonly<Record<string, string>>
  /** Bcrypt hashes by user name; if empty, no authentication is required. */
  users: Readonly<Record<string, string>>
  /** A token bucket for all requests; null for no limit. */
  rateLimit: Readonly<{ intervalMs: number; burst: number }> | null
}>

/** Access to the files. `version` is called for every request, so it must be cheap (a stat). */
export interface WebFiles {
  /** Returns a value that changes whenever the file's content may have changed. Throws if the file can't be read. */
  version(path: string): string
  read(path: string): Uint8Array
  /** Throws PromhiveError CONFIG_INVALID. */
  parse(text: Uint8Array, path: string): WebOptions
}
