// Connects the samples that are only in memory (src/storage/unstored/) to the storage, the rules and the metrics.
import type { Membership } from '../../../actors/membership/membership.ts'
import { otherNodes } from '../../../protocols/http/node-states.ts'
import { largest } from '../../core/base/extremes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { singleMetric, type MetricFamily, type MetricsRegistry } from '../../core/base/metrics.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Downtime } from '../../alerting/rules/uptime.ts'
import { warmUpMarginMs, warmUpMsMax } from '../../alerting/rules/warm-up.ts'
import type { Queryable } from '../../storage/query/queryable.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { withUnstored, type UnstoredSources } from '../../storage/unstored/queryable.ts'
import { RefusedSenders } from '../../storage/unstored/refused-senders.ts'
import { UnstoredSamples } from '../../storage/unstored/unstored-samples.ts'
import type { DurableRuleStore } from '../rule-store.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { Storage } from './storage.ts'

export type Unstored = Readonly<{
  samples: UnstoredSamples
  forRules: (inner: Queryable) => Queryable
  metrics: () => MetricFamily[]
}>
type UnstoredContext = Readonly<{
  settings: Settings
  storage: Storage
  ports: Readonly<{
    clock: Clock
    logger: Logger
    metrics: MetricsRegistry
    hive: Readonly<{ membership: Membership }> | null
  }>
  loaded: () => Loaded
}>
type Store = Pick<DurableRuleStore, 'repeatedUntilMs' | 'uptime'>

const bytesMax = 256 << 20
/** Senders that have written this recently are expected to write again. */
const sendersExpectedMs = 10 * minuteMs

export function createUnstored(context: UnstoredContext, store: () => Store): Unstored {
  const { settings, storage, ports, loaded } = context
  const { clock, hive, logger, metrics } = ports
  const { appender, workers } = storage

  const appliedAnnouncements = async (shard: number): Promise<readonly Uint8Array[]> => {
    const { publishers } = await workers.requestOwner(shard, operations.announced, { shard })
    return publishers.find(({ publisher }) => publisher === appender.publisher)?.records ?? []
  }
  const samples = new UnstoredSamples({
    clock,
    logger: logger.child({ component: 'rule manager' }),
    // Write requests are refused meanwhile, and leave their share of the memory unused
    bytesMax: Math.min(bytesMax, settings.memory.scrapeBytes),
    lookbackMs: settings.flags['query.lookback-delta'],
    // An agent has no rules
    hasDiskFault: () => !settings.isAgent && appender.health.fault !== null,
    repeatedUntilMs: () => store().repeatedUntilMs(),
    // Other nodes read the memory of those that report a full disk, and would not know of any other fault
    isKnownToRules: () => hive === null || hive.membership.fullNodes.has(hive.membership.number),
    readLabels: (onLabels) => appender.readOpenLabels(appliedAnnouncements, onLabels),
    ruleMetrics: () => wordsOfRules(loaded()),
  })

  const hasSendersSince = (timeMs: number): boolean => {
    const ownReceivedMs = clock.nowMs() - (clock.monotonicMs() - appender.lastReceivedMs)
    return Math.max(ownReceivedMs, store().uptime.receivedMs) > timeMs - sendersExpectedMs
  }
  const hasSenders = (): boolean => hasSendersSince(clock.nowMs())
  const refusedSenders = new RefusedSenders({
    nowMs: () => clock.nowMs(),
    lookbackMs: settings.flags['query.lookback-delta'],
    failingNodes: () => {
      const areFailing = [appender.health.fault !== null, ...areOthersFull(hive?.membership)]
      if (!areFailing.includes(true)) return 'none'
      return areFailing.includes(false) ? 'some' : 'all'
    },
    faultStartMs: () => faultStartMs(store().uptime.downtimes(), clock.nowMs()),
    hasSendersSince,
  })

  const currentMetrics = (): MetricFamily[] => {
    const fault = storage.problems().directoryGone ? 'disk-error' : appender.health.fault
    const isRepeated = store().repeatedUntilMs() !== null
    const hasWrongClock = isRepeated || (hive?.membership.clocks.problem ?? null) !== null
    // Senders repeat a refused request, and send nothing newer
    const refusesSenders = appender.health.fault !== null && hasSenders()
    const lacksSamples = samples.lacksSamples || refusesSenders
    return familiesOf(
      { 'disk-full': fault === 'disk-full', 'disk-error': fault === 'disk-error', clock: hasWrongClock },
      lacksSamples && !settings.isAgent,
      samples.bytes,
    )
  }
  metrics.collect(currentMetrics)

  const peers = storage.hive?.shareUnstored((selections) => samples.select(selections))
  const sources: UnstoredSources = {
    own: samples,
    others: () => peers?.list(samples.repeated !== null) ?? [],
    roundMs: () => 2 * longestIntervalMs(loaded()) + warmUpMarginMs,
    hasSenders,
    refusedSenders,
    allRepeated: () => store().uptime.repeated,
    nowMs: () => clock.nowMs(),
  }
  return { samples, forRules: (inner) => withUnstored(inner, sources), metrics: currentMetrics }
}

/**
 * After a start on a full disk, nothing has been stored since the downtime began. Each such start records a moment of
 * uptime before its first scrape is refused, so downtimes that follow each other closely count as one.
 */
function faultStartMs(downtimes: readonly Downtime[], nowMs: number): number {
  let sinceMs = nowMs
  for (const { startMs, endMs } of downtimes.toReversed()) {
    const followsDowntime = startMs > -Infinity && sinceMs < endMs + warmUpMsMax
    if (!followsDowntime) break
    sinceMs = startMs
  }
  return sinceMs
}

/** For each other node of the hive that runs, whether it reports a full disk. */
function areOthersFull(membership: Membership | undefined): boolean[] {
  if (membership === undefined) return []
  return otherNodes(membership.table, membership.number)
    .filter(({ number }) => membership.fullNodes.has(number) || !membership.isTakenOver(number))
    .map(({ number }) => membership.fullNodes.has(number))
}

/** All words of the rules' expressions, among which are the names of their metrics. Blind spots are found by `up`. */
function wordsOfRules({ groups }: Loaded): Set<string> {
  const words = groups.flatMap(({ rules }) => rules.flatMap(({ expr }) => expr.match(/[\w:.]+/g) ?? []))
  return new Set(['up', ...words])
}

function longestIntervalMs({ config, groups }: Loaded): number {
  const recordingGroups = groups.filter(({ rules }) => rules.some(({ kind }) => kind === 'record'))
  return largest([
    0,
    ...config.scrapeJobs.map(({ options }) => options.intervalMs),
    ...recordingGroups.map(({ intervalMs }) => intervalMs ?? config.global.evaluationIntervalMs),
  ])
}

function familiesOf(causes: Readonly<Record<string, boolean>>, lacksSamples: boolean, bytes: number): MetricFamily[] {
  return [
    {
      name: 'promhive_storage_failing',
      help: 'Whether new samples cannot be stored, because the disk is full or fails, or the clock was set back.',
      kind: 'gauge',
      samples: Object.entries(causes).map(([cause, isSet]) => ({
        suffix: '',
        labels: ['cause', cause],
        value: Number(isSet),
      })),
    },
    singleMetric(
      'gauge',
      'promhive_rules_lack_samples',
      'Whether some new samples are neither stored nor kept in memory for the rules, so that an outage may not page.',
      Number(lacksSamples),
    ),
    singleMetric(
      'gauge',
      'promhive_rules_unstored_bytes',
      'Estimated memory of the samples that are kept for the rules because they cannot be stored.',
      bytes,
    ),
  ]
}
