// Errors of connections and requests with the texts of Go, which Prometheus' users know:
// `Get "http://a:9100/metrics": dial tcp 127.0.0.1:9100: connect: connection refused`.
import { PromhiveError } from '../../../base/errors.ts'
import { printAddress } from '../../../model/net/address.ts'

export function deadlineError(): PromhiveError {
  return new PromhiveError('QUERY_TIMEOUT', 'context deadline exceeded')
}

export function canceledError(): PromhiveError {
  return new PromhiveError('QUERY_CANCELED', 'context canceled')
}

export function tooLarge(bytesMax: number): PromhiveError {
  return new PromhiveError('TOO_LARGE', 'body size limit exceeded', { bytesMax })
}

/** The proxy itself cannot be reached. Go's message is `proxyconnect tcp: …`. */
export class ProxyConnectError extends Error {
  override readonly name = 'ProxyConnectError'
  constructor(cause: Error) {
    super(cause.message, { cause })
  }
}

/** The deadline has passed during the lookup or the connection attempt. */
export class DialTimeout extends Error {}

/** The other side has closed the connection without a response. */
export class EofError extends Error {
  constructor() {
    super('EOF')
  }
}

type SystemError = Error & {
  code?: string
  address?: string
  port?: number
  hostname?: string
  syscall?: string
  reason?: string
}

const connectReasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
  ECONNRESET: 'connection reset by peer',
  EADDRNOTAVAIL: 'cannot assign requested address',
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  ENOENT: 'no such file or directory',
  EMFILE: 'too many open files',
}

const lookupReasons: Readonly<Record<string, string>> = {
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'Temporary failure in name resolution',
  ETIMEOUT: 'i/o timeout',
  EBADNAME: 'no such host',
  ESERVFAIL: 'server misbehaving',
}

const certificateReasons: Readonly<Record<string, string>> = {
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'certificate signed by unknown authority',
  UNABLE_TO_GET_ISSUER_CERT: 'certificate signed by unknown authority',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'certificate signed by unknown authority',
  SELF_SIGNED_CERT_IN_CHAIN: 'certificate signed by unknown authority',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'certificate signed by unknown authority',
  CERT_HAS_EXPIRED: 'certificate has expired or is not yet valid',
  CERT_NOT_YET_VALID: 'certificate has expired or is not yet valid',
  CERT_DISTRUSTED: 'certificate signed by a compromised authority',
  CERT_REVOKED: 'certificate has been revoked',
}

/**
 * Certificates that Go may accept and OpenSSL does not. They are recognized by OpenSSL's message, because libraries
 * replace the code.
 */
const remedies: readonly Readonly<{ pattern: RegExp; advice: string }>[] = [
  {
    pattern: /self.signed certificate(?! in)/,
    advice: "its subject equals its issuer, so add the server's certificate itself to the CA file",
  },
  {
    pattern: /certificate signature failure/,
    advice:
      "if the CA file has several authorities of one name, put the server's first, " +
      'or issue its certificate with an authorityKeyIdentifier',
  },
  {
    pattern: /(unsuitable|unsupported) certificate purpose/,
    advice: 'issue it with keyUsage=digitalSignature and extendedKeyUsage=serverAuth',
  },
]

/** What to append to a message about a refused certificate; '' for other messages. */
export function certificateRemedy(message: string): string {
  const remedy = remedies.find(({ pattern }) => pattern.test(message))
  return remedy === undefined ? '' : `; ${remedy.advice}`
}

/** Whether OpenSSL has found plain HTTP where it expected TLS. */
function isPlainHttp({ code = '', message }: SystemError): boolean {
  return /wrong version number|http request/i.test(message) && /^(ERR_SSL|EPROTO$)/.test(code)
}

/** Whether the lookup, the connection attempt or TLS has failed. */
export function isConnectFailure(thrown: unknown): boolean {
  if (thrown instanceof ProxyConnectError || thrown instanceof DialTimeout) return true
  if (!(thrown instanceof Error) || isPlainHttp(thrown)) return false

  const { code = '', syscall, message } = thrown as SystemError
  if (syscall === 'connect' || syscall === 'getaddrinfo') return true
  if (code in certificateReasons || code === 'ERR_TLS_CERT_ALTNAME_INVALID') return true
  // With EPROTO, only OpenSSL's message says that the two sides have no version of TLS in common
  return code.startsWith('ERR_SSL_') || (code === 'EPROTO' && message.includes('unsupported protocol'))
}

/** The part of a request's error message after the URL, in Go's words. */
export function failureReason(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown)
  if (thrown instanceof PromhiveError) return thrown.message
  if (thrown instanceof ProxyConnectError) return `proxyconnect tcp: ${failureReason(thrown.cause)}`

  const error = thrown as SystemError
  const code = error.code ?? ''
  if (error.syscall === 'connect') {
    const reason = connectReasons[code] ?? code
    if (error.port === undefined) return `dial unix ${error.address ?? ''}: connect: ${reason}`
    return `dial tcp ${printAddress({ host: error.address ?? '', port: error.port })}: connect: ${reason}`
  }
  if (error.syscall === 'getaddrinfo') return `dial tcp: lookup ${error.hostname}: ${lookupReasons[code] ?? code}`

  const certificateReason = certificateReasons[code]
  if (certificateReason !== undefined)
    return `tls: failed to verify certificate: x509: ${certificateReason}${certificateRemedy(error.message)}`
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `tls: failed to verify certificate: x509: ${error.reason ?? error.message}`

  if (isPlainHttp(error)) return 'http: server gave HTTP response to HTTPS client'
  if (code === 'ERR_HTTP2_STREAM_ERROR')
    return error.message.replace(/^.*NGHTTP2_(\w+)$/, 'stream error: $1; received from peer')
  if (code.startsWith('ERR_SSL_')) return `remote error: tls: ${error.reason ?? error.message}`
  if (code === 'ECONNRESET') return 'read: connection reset by peer'
  if (code === 'EPIPE') return 'write: broken pipe'
  return error.message + certificateRemedy(error.message)
}
