// All replicas of a shard must judge a received sample alike. Releases before 0.3 ignore its origin, and releases 0.3
// to 0.8 judge the samples of HA pairs by their own rule (protocols/bus/older-origins.ts).
import { hiveSupports, type OptionalHive } from '../../../../protocols/bus/older-members.ts'
import { olderOrigin } from '../../../../protocols/bus/older-origins.ts'
import type { Appender, SampleBatch } from '../../../core/model/appender.ts'
import { origin } from '../../../core/model/senders/sample-origin.ts'

/** Wraps an appender, so that it writes only origins that all members of the hive understand. */
export function withSupportedOrigins(storage: Appender, hive: OptionalHive): Appender {
  const forAllMembers = (batch: SampleBatch): SampleBatch => {
    if (hiveSupports(hive, 'pairLookups')) return batch
    const hasOrigin = batch.origin !== undefined && hiveSupports(hive, 'origins')
    return { ...batch, origin: hasOrigin ? olderOrigin(batch.origin) : origin.plain }
  }
  return { ...storage, append: (batch) => storage.append(forAllMembers(batch)) }
}
