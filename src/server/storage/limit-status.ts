// The series limits of a storage as the API and the metrics show them.
// A limit applies to the series in which the label `by` has `value`. The two limits for all series, by number and by
// memory, have the pseudo labels `byTotal` and `byMemory`. A refusal counts the samples that a limit has rejected.
import type { MemoryBudget } from '../../core/base/memory/memory-budget.ts'
import type { MetricFamily } from '../../core/base/metrics.ts'
import { byMemory, byTotal, causeText, noSeriesLimits } from '../../core/model/series-limits.ts'
import { reserveFrom } from '../../storage/tsdb/head/memory-account.ts'
import { seriesCost } from '../../storage/tsdb/head/series-usage.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import type { LimitRefusal, LimitsResponse, LimitUse } from '../../../protocols/http/limit-responses.ts'
import type { Storage } from './storage.ts'

const limitsShownMax = 100

/**
 * The limits for only these values of a label, such as some tenants. `limitStatus` returns only the fullest limits,
 * which might omit them. So this queries with limits in which all other values have none (`seriesMax: 0`).
 */
export async function limitStatusOf(
  label: string,
  values: readonly string[],
  storage: Storage,
  budget: MemoryBudget,
): Promise<Pick<LimitsResponse, 'limits' | 'refusals'>> {
  const labels = (storage.settings.seriesLimits?.labels ?? [])
    .filter(({ by }) => by === label)
    .map((limit) => {
      const exceptions = new Map(limit.except)
      return {
        ...limit,
        seriesMax: 0,
        except: values.map((value) => [value, exceptions.get(value) ?? limit.seriesMax] as const),
      }
    })
  const { limits, refusals } = await limitStatus(storage, budget, { seriesMax: 0, labels })
  const isOwn = ({ by, value }: LimitUse | LimitRefusal): boolean => by === label && values.includes(value)
  return { limits: limits.filter(isOwn), refusals: refusals.filter(isOwn) }
}

export async function limitStatus(
  { workers, appender, settings, shards }: Storage,
  budget: MemoryBudget,
  seriesLimits = settings.seriesLimits ?? noSeriesLimits,
): Promise<LimitsResponse> {
  const usages = await workers.requestAll(operations.limitUsage, seriesLimits)
  // Sums over the workers. `series` counts all series in the heads, `ended` those that could be removed to make room,
  // and `active` those that count for the total limit. `bytes` is the memory of the heads
  const total = (field: 'shards' | 'series' | 'ended' | 'bytes' | 'active'): number =>
    usages.reduce((sum, usage) => sum + usage[field], 0)
  // A node of a hive may have only some of the shards, so its counts are extrapolated to all shards
  const whole = (own: number): number => Math.round((own * shards) / Math.max(1, total('shards')))
  const groups = Map.groupBy(
    usages.flatMap((usage) => usage.groups),
    ({ by, value }) => `${by}\0${value}`,
  )
  const limits = Array.from(groups.values(), (parts): LimitUse => {
    const { by, value, limit } = parts[0]!
    const enforced = seriesLimits.labels.some((one) => one.by === by && one.isEnforced)
    return { by, value, limit, used: whole(parts.reduce((sum, { used }) => sum + used, 0)), enforced }
  })
  if (seriesLimits.seriesMax > 0)
    limits.push({ by: byTotal, value: '', limit: seriesLimits.seriesMax, used: whole(total('active')), enforced: true })
  // The memory for the series of one shard. Shard 0 stands for all
  const headBytesMax = appender.limits.current(0)?.headBytesMax ?? Infinity
  if (headBytesMax < Infinity) {
    // The number of series that would fit if all were like the present ones, or of the default size if there are none.
    // Refusals may begin at the fraction `reserveFrom` of the memory
    const seriesBytes = total('series') === 0 ? seriesCost.series : total('bytes') / total('series')
    const limit = Math.round((headBytesMax * reserveFrom * shards) / seriesBytes)
    limits.push({ by: byMemory, value: '', limit, used: whole(total('series') - total('ended')), enforced: true })
  }
  limits.sort((a, b) => b.used / b.limit - a.used / a.limit)
  const refusals = appender.limits.refusals().map(({ cause, samples, lastMs }): LimitRefusal => {
    const { by, value, source } = cause
    return {
      by,
      value,
      samples,
      lastMs,
      message: causeText(cause),
      metric: source?.metric ?? '',
      label: source?.label ?? '',
    }
  })
  return {
    memory: budget.limitBytes === Infinity ? null : { ...budget, headUsedBytes: total('bytes') },
    queries: workers.queryMemory.status(),
    series: whole(total('series')),
    isEstimate: total('shards') < shards,
    limits: limits.filter(({ by }, i) => i < limitsShownMax || by === byTotal || by === byMemory),
    refusals: refusals.sort((a, b) => b.lastMs - a.lastMs),
  }
}

export function limitMetrics({ limits, refusals }: LimitsResponse): MetricFamily[] {
  const samples = <T extends LimitUse | LimitRefusal>(
    groups: readonly T[],
    number: (group: T) => number,
  ): MetricFamily['samples'] =>
    groups.map((group) => ({ suffix: '', labels: ['by', group.by, 'value', group.value], value: number(group) }))
  return [
    {
      name: 'promhive_series_limit',
      help: 'Number of series at which new ones are refused, for the fullest limits.',
      kind: 'gauge',
      samples: samples(limits, ({ limit }) => limit),
    },
    {
      name: 'promhive_series_limit_used',
      help: 'Number of series that count for a limit.',
      kind: 'gauge',
      samples: samples(limits, ({ used }) => used),
    },
    {
      name: 'promhive_series_limit_refused_samples_total',
      help: 'Samples that were not stored, because a limit refused their series.',
      kind: 'counter',
      samples: samples(refusals, (refusal) => refusal.samples),
    },
  ]
}
