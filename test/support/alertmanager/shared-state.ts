// Stores of an Alertmanager's shared state on a simulated clock and disk.
import { silentLogger, type Logger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { NotificationStore } from '../../../src/alerting/alertmanager/notification-log.ts'
import type { Notification, SilenceDraft } from '../../../src/alerting/alertmanager/shared-state.ts'
import { SilenceStore, type SilenceOptions } from '../../../src/alerting/alertmanager/silences.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import type { Disk } from '../../../src/core/ports/disk.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'

export const hourMs = 3_600_000

export function openSilences(
  clock: Clock,
  options: Partial<SilenceOptions> & { disk?: Disk; seed?: number } = {},
): SilenceStore {
  const { disk, seed = 1, ...rest } = options
  return new SilenceStore({
    clock,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    file: disk === undefined ? null : { disk, path: '/data/silences' },
    retentionMs: 120 * hourMs,
    maintenanceMs: hourMs / 4,
    random: simulatedRandom(seed),
    silencesMax: 0,
    silenceBytesMax: 0,
    isLabelName: (name) => name !== '',
    ...rest,
  })
}

export function openNotifications(clock: Clock, disk?: Disk, logger: Logger = silentLogger): NotificationStore {
  const file = disk === undefined ? null : { disk, path: '/data/nflog' }
  return new NotificationStore({
    clock,
    logger,
    metrics: new MetricsRegistry(),
    file,
    retentionMs: 120 * hourMs,
    maintenanceMs: hourMs / 4,
  })
}

/** A silence for an hour from now on. */
export function draft(clock: Clock, more: Partial<SilenceDraft> = {}): SilenceDraft {
  return {
    id: '',
    matcherSets: [[equals('alertname', 'Down')]],
    startsAtMs: null,
    endsAtMs: clock.nowMs() + hourMs,
    createdBy: 'test',
    comment: '',
    annotations: {},
    ...more,
  }
}

export function notification(groupKey: string, firing: readonly bigint[] = [1n]): Notification {
  return {
    groupKey,
    receiver: { groupName: 'team', integration: 'webhook', index: 0 },
    firing: BigUint64Array.from(firing),
    resolved: new BigUint64Array(0),
    data: {},
  }
}
