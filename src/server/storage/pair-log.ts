// Opens the files in which the remote-write receiver keeps its state for HA pairs of senders (the "journal", see
// src/ingest/ha-pairs/election/journal.ts). They are a write-ahead log like the storage's, with only one shard.
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import type { JournalLog } from '../../ingest/ha-pairs/election/journal.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'

type Ports = Readonly<{ disk: Disk; clock: Clock; logger: Logger }>

const onlyShard = 0
const defaultSegmentBytes = 4 << 20

export async function openPairLog(
  dataDirectory: string,
  { disk, clock, logger }: Ports,
  segmentBytes = defaultSegmentBytes,
): Promise<JournalLog> {
  const directory = `${dataDirectory}/promhive/pairs`
  const log = await openEmbeddedLog({ disk, directory, segmentBytes, pause: () => clock.sleep(0) })
  const report = (err: string): void =>
    logger.error({ directory, err }, 'The journal of HA pairs is damaged: a failover may leave a gap')
  for (const damage of log.damage) report(damage)

  return {
    segmentBytes,
    end: () => log.end(onlyShard),
    async append(record) {
      // The journal has no use for a record's publisher and sequence number, so both are 0
      const outcome = await log.append(onlyShard, record, { publisher: 0, sequence: 0 })
      if (outcome.kind === 'ok') return
      const why = outcome.kind === 'tooBig' ? `a record has ${record.length} bytes` : outcome.why
      throw new PromhiveError(
        outcome.kind === 'full' ? 'STORAGE_FULL' : 'UNAVAILABLE',
        `cannot write to ${directory}: ${why}`,
      )
    },
    async *read(from) {
      try {
        yield* log.read(onlyShard, from)
      } catch (thrown) {
        report(messageOf(thrown))
      }
    },
    trim: (before) =>
      log
        .trim(onlyShard, before)
        .catch((thrown: unknown) =>
          logger.warn({ directory, err: messageOf(thrown) }, 'Cannot trim the journal of HA pairs'),
        ),
    close: () => log.close(),
  }
}
