// Reduces the error of a probe to one of a few causes, which a notification can name.
import { TooManyRedirects } from '../../http-request.ts'
import type { ProbeCause, ProbePhase } from '../../prober.ts'
import { isTunnelError } from '../http/connect.ts'
import { DialTimeout, EofError, ProxyConnectError } from '../net/errors.ts'
import { DatabaseRefusal, errorNumbers } from './mysql.ts'

/** The codes are those of Node, OpenSSL and PromhiveError. */
const causesByCode: Readonly<Record<string, ProbeCause>> = {
  CONFIG_INVALID: 'invalid settings',
  EMFILE: 'too many open files',
  ENFILE: 'too many open files',
  ENOTFOUND: 'name not found',
  EBADNAME: 'name not found',
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'unreachable',
  EHOSTDOWN: 'unreachable',
  ENETUNREACH: 'unreachable',
  EADDRNOTAVAIL: 'unreachable',
  EAFNOSUPPORT: 'unreachable',
  ETIMEDOUT: 'timed out',
  QUERY_TIMEOUT: 'timed out',
  ECONNRESET: 'connection closed',
  EPIPE: 'connection closed',
  CERT_HAS_EXPIRED: 'certificate expired',
  CERT_NOT_YET_VALID: 'certificate not yet valid',
  ERR_TLS_CERT_ALTNAME_INVALID: 'certificate for another name',
}

const causesByDatabaseError: Readonly<Record<number, ProbeCause>> = {
  [errorNumbers.tooManyConnections]: 'too many connections',
  [errorNumbers.hostBlocked]: 'blocked by the database',
}

/** For an error that says nothing more. */
const causesByPhase: Readonly<Record<ProbePhase, ProbeCause>> = {
  resolve: 'name lookup failed',
  connect: 'connection failed',
  tls: 'TLS handshake failed',
  processing: 'invalid response',
  transfer: 'invalid response',
}

/** @param phase the one that the error has interrupted. */
export function causeOf(thrown: unknown, phase: ProbePhase | null): ProbeCause {
  // An error of a request wraps that of its connection
  const errors: NodeJS.ErrnoException[] = []
  for (let error = thrown; error instanceof Error; error = error.cause) errors.push(error)
  const causes = errors.map(specificCause)

  // Any step can run out of files, and that must not pass for a fault of DNS or of a proxy
  if (causes.includes('too many open files')) return 'too many open files'
  const cause = causes.find((candidate) => candidate !== undefined)

  // A name server that refuses or does not respond is not the server that is probed
  const isAboutNameServer = phase === 'resolve' && cause !== 'name not found' && cause !== 'proxy failed'
  return (isAboutNameServer ? undefined : cause) ?? causesByPhase[phase ?? 'connect']
}

function specificCause(error: NodeJS.ErrnoException): ProbeCause | undefined {
  if (error instanceof ProxyConnectError || isTunnelError(error)) return 'proxy failed'
  if (error instanceof TooManyRedirects) return 'too many redirects'
  if (error instanceof DatabaseRefusal) return causesByDatabaseError[error.errorNumber] ?? 'refused by the database'
  if (error instanceof DialTimeout) return 'timed out'
  if (error instanceof EofError || error.message === 'unexpected EOF') return 'connection closed'

  const code = String(error.code)
  if (Object.hasOwn(causesByCode, code)) return causesByCode[code]
  // OpenSSL has dozens of reasons not to verify a chain
  if (/^(?!ERR_).*(CERT|SIGNATURE|INVALID_CA|INVALID_PURPOSE)/.test(code)) return 'certificate not trusted'
  // With TLS 1.3, a server refuses a client's certificate only after the client has completed the handshake
  return code.startsWith('ERR_SSL_') ? 'TLS handshake failed' : undefined
}
