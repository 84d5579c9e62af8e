// What the receivers of remote write and OTLP need from the server. They start before the storage is open, and in a
// hive they must write only what all nodes understand.
import { pairElections } from '../../replication/writing/pair-elections.ts'
import { allRead, recordFormats } from '../../../protocols/bus/older-members.ts'
import { olderOrigin } from '../../../protocols/bus/older-origins.ts'
import { WrittenMetadata } from '../../../protocols/remote/written-metadata.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import type { Appender, SampleBatch } from '../../core/model/appender.ts'
import { origin } from '../../core/model/senders/sample-origin.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Hive } from '../hive/join.ts'
import { DeferredAppender } from '../storage/deferred-appender.ts'

export class Receiving {
  readonly appender = new DeferredAppender()
  readonly metadata = new WrittenMetadata()
  readonly pairs: ApiBackend['pairs']
  /** Called for each batch of received samples. */
  onSamples: () => void = () => {}
  readonly #allRead: (format: number) => boolean

  /** @param hive null for a lone node. @param headBytes the memory for series. */
  constructor(clock: Clock, hive: Pick<Hive, 'bus' | 'membership'> | null, headBytes = Infinity) {
    this.#allRead = (format) => hive === null || allRead(hive.membership.table, format)
    this.pairs = {
      isSupported: () => this.#allRead(recordFormats.replicaTags),
      isElecting: () => this.#allRead(recordFormats.origins),
      elect: pairElections(clock, hive, headBytes),
    }
  }

  /** Whether the other nodes of a hive respond to requests for their metadata. */
  get isMetadataShared(): boolean {
    return this.#allRead(recordFormats.writtenMetadata)
  }

  start(storage: Appender): void {
    this.appender.become({
      ...storage,
      append: (batch) => {
        this.onSamples()
        return storage.append(this.#forAllMembers(batch))
      },
    })
  }

  /** An older node ignores origins, or judges the samples of HA pairs by its own rule. Its replica must not differ. */
  #forAllMembers(batch: SampleBatch): SampleBatch {
    if (this.#allRead(recordFormats.pairLookups)) return batch
    const hasOrigin = batch.origin !== undefined && this.#allRead(recordFormats.origins)
    return { ...batch, origin: hasOrigin ? olderOrigin(batch.origin) : origin.plain }
  }
}
