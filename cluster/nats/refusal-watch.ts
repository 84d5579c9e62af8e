// Logs the errors that a NATS server reports on a connection, and retries refused subscriptions. Without the log, a
// user who lacks permission to receive responses would only see timeouts.
import { AuthorizationError, PermissionViolationError, type NatsConnection } from '@nats-io/transport-node'
import type { NatsOptions } from './options.ts'

/** The wait before a subscription that NATS has refused is tried again. */
const resubscribeMs = 3000
/** How long a repeated refusal is left out of the log. */
const refusalQuietMs = 60_000

/** Runs until the connection is closed. */
export async function watchRefusals(
  connection: NatsConnection,
  { clock, logger }: Pick<NatsOptions, 'clock' | 'logger'>,
  resubscribe: (subject: string) => void,
): Promise<void> {
  const scheduledSubjects = new Set<string>()
  const resubscribeLater = (subject: string): void => {
    if (scheduledSubjects.has(subject)) return
    scheduledSubjects.add(subject)
    clock.after(resubscribeMs, () => {
      scheduledSubjects.delete(subject)
      resubscribe(subject)
    })
  }

  const recentlyLogged = new Set<string>()
  const logUnlessRepeated = (why: string): void => {
    if (recentlyLogged.has(why)) return
    recentlyLogged.add(why)
    clock.after(refusalQuietMs, () => recentlyLogged.delete(why))
    logger.error({ why }, 'NATS rejects a request of this node')
  }

  for await (const status of connection.status()) {
    // Rejected credentials end the connection, and are logged as the reason why reconnecting fails.
    if (status.type !== 'error' || status.error instanceof AuthorizationError) continue

    const { error } = status
    if (error instanceof PermissionViolationError && error.operation === 'subscription') resubscribeLater(error.subject)
    logUnlessRepeated(error.message)
  }
}
