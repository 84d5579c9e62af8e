// Keeps received samples compatible with older nodes of a hive. A batch's origin says what kind of sender it came
// from, and affects which samples a shard accepts. All replicas of the shard must decide alike. But releases before 0.3
// ignore the origin, and 0.3 to 0.8 have another rule for the samples of HA pairs (protocols/bus/older-origins.ts).
import { hiveSupports, type OptionalHive } from '../../../../protocols/bus/older-members.ts'
import { olderOrigin } from '../../../../protocols/bus/older-origins.ts'
import type { Appender, SampleBatch } from '../../../core/model/appender.ts'
import { origin } from '../../../core/model/senders/sample-origin.ts'

/** Wraps an appender, so that it writes only origins that all members of the hive understand. */
export function withSupportedOrigins(storage: Appender, hive: OptionalHive): Appender {
  const forAllMembers = (batch: SampleBatch): SampleBatch => {
    // A hive has the capability `pairLookups` if all members run release 0.9 or later, and `origins` from 0.3 on
    if (hiveSupports(hive, 'pairLookups')) return batch

    const hasOrigin = batch.origin !== undefined && hiveSupports(hive, 'origins')
    return { ...batch, origin: hasOrigin ? olderOrigin(batch.origin) : origin.plain }
  }
  return { ...storage, append: (batch) => storage.append(forAllMembers(batch)) }
}
