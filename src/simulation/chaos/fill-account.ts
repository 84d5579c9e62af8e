// Simulates another program in the NATS account of a hive, whose stream uses up the account's storage quota.
import { setTimeout as sleep } from 'node:timers/promises'
import { JetStreamApiError, jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'

const streamName = 'somebody-else'
const largestBytes = 1 << 19
const smallestBytes = 1 << 8
const retryMs = 100
const unlimitedAttempts = -1

/**
 * Resolves when the account is full, and keeps filling any space that becomes free later.
 * @returns a function that frees everything.
 */
export async function fillAccount(servers: readonly string[]): Promise<() => Promise<void>> {
  const connection = await connect({ servers: [...servers], maxReconnectAttempts: unlimitedAttempts })
  const { streams } = await jetstreamManager(connection)
  const stream = jetstream(connection)
  await streams.add({ name: streamName, subjects: [streamName] })

  /** Publishes until NATS refuses, and then again with half the size, so that hardly any room is left. */
  const fill = async (): Promise<void> => {
    for (let size = largestBytes; size >= smallestBytes;) {
      try {
        await stream.publish(streamName, new Uint8Array(size))
      } catch (thrown) {
        if (!(thrown instanceof JetStreamApiError)) throw thrown
        size >>= 1
      }
    }
  }
  await fill()

  let isStopped = false
  const refilling = (async () => {
    while (!isStopped) {
      await fill().catch(() => {})
      await sleep(retryMs)
    }
  })()

  return async () => {
    isStopped = true
    await refilling
    await streams.delete(streamName)
    await connection.close()
  }
}
