// Translates errors of the NATS client and of JetStream into messages that tell an operator what to do.
import { certificateRemedy } from '../../src/ports/node/net/errors.ts'
import type { NatsOptions } from './options.ts'
import { AuthorizationError, TimeoutError, UserAuthenticationExpiredError } from '@nats-io/transport-node'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import { describe } from './credentials.ts'
import { ClientCertificateError } from './transport.ts'

/** UNAVAILABLE if trying again may succeed, CONFIG_INVALID if the configuration must be changed. */
export function connectionProblem(thrown: unknown, { servers, credentials, tls, managed }: NatsOptions): PromhiveError {
  const problem = (code: 'UNAVAILABLE' | 'CONFIG_INVALID', why: string): PromhiveError =>
    new PromhiveError(code, `cannot connect to NATS at ${servers.join(', ')}: ${why}`, { servers }, thrown)
  const cause = (thrown instanceof Error ? thrown.cause : undefined) ?? thrown
  const code = String((cause as { code?: unknown } | undefined)?.code ?? '')
  const message = messageOf(thrown)

  // The advice below does not apply to servers that the hive runs itself. They refuse a node only temporarily, while
  // the hive replaces them
  if (managed !== undefined) return problem('UNAVAILABLE', message.trim())

  // Not CONFIG_INVALID, so that a member whose certificate has expired still starts, and connects when the file is
  // renewed.
  if (thrown instanceof ClientCertificateError)
    return problem(
      'UNAVAILABLE',
      tls?.cert === undefined
        ? 'the server wants a client certificate; set --cluster.nats-cert and --cluster.nats-key'
        : `the server refuses the client certificate ${tls.cert}; it may have expired, or be signed by another CA`,
    )
  if (thrown instanceof UserAuthenticationExpiredError)
    return problem('CONFIG_INVALID', `${describe(credentials)} has expired`)
  if (thrown instanceof AuthorizationError || /authorization|authentication/i.test(message))
    return problem(
      'CONFIG_INVALID',
      credentials.kind === 'none'
        ? 'the server wants credentials, and none are given'
        : `the server refuses ${describe(credentials)}`,
    )

  if (code === 'ECONNREFUSED' || message === 'connection refused')
    return problem('UNAVAILABLE', 'nothing listens there; start one with `nats-server -js`, or correct the address')
  if ((thrown as NodeJS.ErrnoException | undefined)?.syscall === 'getaddrinfo')
    return problem('UNAVAILABLE', 'the name cannot be resolved')
  if (thrown instanceof TimeoutError || code === 'ETIMEDOUT') {
    const hint = timeoutHint(tls)
    return problem(
      'UNAVAILABLE',
      `no response in time; ${hint}a firewall may block the connection, or another program uses this port`,
    )
  }
  if (/provided an undefined error/.test(message))
    return problem(
      'UNAVAILABLE',
      `the server closed the connection without a greeting${tls === null ? '; if it has handshake_first, use a tls:// address' : ''}`,
    )

  if (/does not support 'tls'/.test(message))
    return problem('CONFIG_INVALID', 'the server has no TLS, but TLS is asked for')
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return problem(
      'CONFIG_INVALID',
      `the server's certificate is not good (${message.trim()}); use an address that is in the certificate`,
    )
  if (/^(CERT_|ERR_TLS_CERT|UNABLE_TO_|SELF_SIGNED|DEPTH_ZERO|INVALID_PURPOSE)/.test(code))
    return problem(
      'CONFIG_INVALID',
      `the server's certificate is not good (${message})${tls?.ca === undefined ? '; name the CA that signed it in --cluster.nats-ca' : certificateRemedy(message)}`,
    )
  if (/certificate required|bad certificate|ERR_SSL|EPROTO/i.test(`${message} ${code}`))
    return problem('CONFIG_INVALID', `TLS fails (${message}); the server may want a client certificate`)

  if (/unexpected response|JSON/.test(message)) return problem('CONFIG_INVALID', 'what listens there is no NATS server')
  return problem(
    'UNAVAILABLE',
    message === '' || message === 'undefined' ? 'the server closed the connection' : message,
  )
}

function timeoutHint(tls: NatsOptions['tls']): string {
  if (tls === null) return 'the server may have handshake_first, which needs a tls:// address, or '
  // The TLS alert of a server that wants a client certificate can be lost when it resets the connection.
  return tls.cert === undefined ? 'the server may want a client certificate, or ' : ''
}

/**
 * Whether JetStream rejected a request for lack of storage: in the stream, on the NATS servers' disks, or in the
 * account.
 */
export const isFull = (description: string): boolean =>
  /maximum bytes|maximum messages|insufficient|resource limits exceeded/.test(description)

/** Limits of an account, and what to do about each. */
const accountHints: readonly (readonly [RegExp, string])[] = [
  [
    /maximum consumers limit/,
    'allow the account as many consumers for each stream as the hive has nodes (max_consumers)',
  ],
  [/maximum number of streams/, 'allow the account two streams more than the hive has shards (max_streams)'],
  [
    /exceeds account limit max stream bytes/,
    'choose a smaller --cluster.nats-log-size, or raise disk_max_stream_bytes of the account',
  ],
]

/** Adds advice to JetStream's description of a rejected request, if the cause is a known limit. */
export function refusal(description: string): string {
  const hint = accountHints.find(([pattern]) => pattern.test(description))?.[1]
  if (hint !== undefined) return `${description}: ${hint}`
  return isFull(description)
    ? `NATS has no room for it (${description}): give JetStream more, see max_file, the limits of the account and --cluster.nats-log-size`
    : description
}
