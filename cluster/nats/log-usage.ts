// Finds out how close a log's stream is to its own size limit, and to that of its account. The limit of a NATS server
// (max_file) is visible only to the system account, and shows here only once it is reached.
import type { LogUsage } from '../ports.ts'
import type { NatsLink } from './link.ts'
import { unavailableError } from './rejections.ts'

/** Only positive values are limits. */
const shareOf = (bytes: number, bytesMax: number): number => (bytesMax > 0 ? bytes / bytesMax : 0)

/** @throws PromhiveError UNAVAILABLE */
export async function usageOfStream(link: NatsLink, name: string): Promise<LogUsage> {
  try {
    const { config, state } = await link.request(({ streams }) => streams.info(name))
    const { bytes } = state
    if (link.fullStorage.reason !== null) return { bytes, usedShare: 1 }

    const account = await link.request((manager) => manager.getAccountInfo())
    // An account may have separate limits for each number of replicas (tiers)
    const { storage, limits } = account.tiers?.[`R${config.num_replicas}`] ?? account
    return { bytes, usedShare: Math.max(shareOf(bytes, config.max_bytes), shareOf(storage, limits.max_storage)) }
  } catch (thrown) {
    throw unavailableError(`ask for the size of the stream ${name}`, thrown)
  }
}
