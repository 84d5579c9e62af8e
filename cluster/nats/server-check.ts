// Checks that a NATS server is suitable for a hive.
import type { NatsOptions } from './options.ts'
import type { NatsConnection } from '@nats-io/transport-node'
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { requestMs } from './timers.ts'
import { isOlderVersion } from '../versions.ts'

/** Oldest supported version of the server: it has direct reads, and consumers with names. Debian 12 has 2.9.10. */
const versionMin = '2.9'

/** Returns the JetStream API. Throws if the server is too old, or does not offer JetStream to this account. */
export async function checkedManager(connection: NatsConnection, { servers }: NatsOptions): Promise<JetStreamManager> {
  const { version, jetstream } = connection.info!
  const refusal = (why: string): PromhiveError =>
    new PromhiveError('CONFIG_INVALID', `cannot use NATS at ${servers.join(', ')}: ${why}`)
  if (isOlderVersion(version, versionMin))
    throw refusal(`it is version ${version}, and ${versionMin} is the oldest that works`)

  const manager = await jetstreamManager(connection, { timeout: requestMs, checkAPI: false })
  try {
    await manager.getAccountInfo()
  } catch (thrown) {
    const why = messageOf(thrown)
    if (/not enabled for account/.test(why)) throw refusal('JetStream is not enabled for this account')
    // A cluster also fails this request during a leader election, so the server's own info decides whether it has
    // JetStream.
    if (jetstream !== true)
      throw refusal(
        'it runs without JetStream; start it with `nats-server -js`, or with a `jetstream` block in its configuration',
      )
  }
  return manager
}
