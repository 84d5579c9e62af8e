// Explains to an operator why JetStream has rejected a request, and what to do about it.
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'

/**
 * Whether JetStream rejected a request for lack of storage: in the stream, on the NATS servers' disks, or in the
 * account.
 */
export const isOutOfStorage = (description: string): boolean =>
  /maximum bytes|maximum messages|insufficient|resource limits exceeded/.test(description)

/** Limits of an account, and what to do about each. */
const accountLimits: readonly Readonly<{ pattern: RegExp; advice: string }>[] = [
  {
    pattern: /maximum consumers limit/,
    advice: 'allow the account as many consumers for each stream as the hive has nodes (max_consumers)',
  },
  {
    pattern: /maximum number of streams/,
    advice: 'allow the account two streams more than the hive has shards (max_streams)',
  },
  {
    pattern: /exceeds account limit max stream bytes/,
    advice: 'choose a smaller --cluster.nats-log-size, or raise disk_max_stream_bytes of the account',
  },
]

/** Adds advice to JetStream's description of a rejected request, if the cause is a known limit. */
export function withAdvice(description: string): string {
  const limit = accountLimits.find(({ pattern }) => pattern.test(description))
  if (limit !== undefined) return `${description}: ${limit.advice}`

  return isOutOfStorage(description)
    ? `NATS has no room for it (${description}): give JetStream more, see max_file, the limits of the account and --cluster.nats-log-size`
    : description
}

/** The error for a failed request to JetStream. @param what completes the message "cannot …". */
export function unavailableError(what: string, thrown: unknown): PromhiveError {
  return new PromhiveError('UNAVAILABLE', `cannot ${what}: ${withAdvice(messageOf(thrown))}`, {}, thrown)
}
