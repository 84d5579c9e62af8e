// Finds restarts, deployments, new configurations and failed scrapes in the raw samples of targets, so their times are
// exact. Pages show all of them, and the server keeps the deployments with their incidents (the histories of
// alerts).
//
// Events have three sources:
// - metrics whose value is a time: a boot, a start, or a reload of the configuration;
// - a change of the label `version` in a `*_build_info` metric: a deployment;
// - a change of `up`: the target went down or came back.
import type { LabelMap as LabelSet, WireSample as Point } from './prometheus-responses.ts'

type Range = Readonly<{ startMs: number; endMs: number }>

export type RawSeries = Readonly<{ metric: LabelSet; values?: readonly Point[] }>

export type NearbyEvent = Readonly<{
  atMs: number
  text: string
  /** The labels of the target or alert. */
  labels: LabelSet
  /** `off` is neutral. */
  level: 'bad' | 'good' | 'off'
  /** Selects the icon. */
  kind?: 'started' | 'reloaded' | 'deployed' | 'down' | 'up' | 'pending' | 'fired' | 'ended'
  link?: string
}>

export const startMetric = 'process_start_time_seconds'
const reloadMetric = 'prometheus_config_last_reload_success_timestamp_seconds'
/** The values of these metrics are the times of events. */
const timeMetrics = {
  node_boot_time_seconds: 'booted',
  [startMetric]: 'started',
  [reloadMetric]: 'read its configuration',
}
export const versionMetrics = '.+_build_info'
export const eventMetrics = ['up', ...Object.keys(timeMetrics), versionMetrics].join('|')

/**
 * Times within this distance count as one event. A reported start time varies by a second, because it is computed from
 * the boot time.
 */
const jitterMs = 2_000
/** A reload within this time after a start is only the program's first reading of its configuration. */
const startupMs = 60_000

const minuteMs = 60_000
/** The margins in which events are shown before and after an incident. */
const beforeMs = 30 * minuteMs
const afterMs = 5 * minuteMs
/** How much of the beginning of a long incident is searched. */
const firstPartMs = 60 * minuteMs

/** Where to look for the cause of an alert. It ends after the alert's start, because a cause may be scraped later. */
export const rangeBefore = (startMs: number): Range => ({ startMs: startMs - beforeMs, endMs: startMs + minuteMs })

/** The whole incident with the time around it; of a long one, only its beginning and its end. */
export function rangesAround({ startMs, endMs }: Readonly<{ startMs: number; endMs: number | null }>): Range[] {
  const first = { startMs: startMs - beforeMs, endMs: startMs + firstPartMs }
  if (endMs === null) return [first]
  const last = { startMs: endMs - beforeMs, endMs: endMs + afterMs }
  return last.startMs <= first.endMs ? [{ ...first, endMs: last.endMs }] : [first, last]
}

type Described = Pick<NearbyEvent, 'atMs' | 'text'>
export const isSameEvent = (a: Described, b: Described): boolean =>
  a.text === b.text && Math.abs(a.atMs - b.atMs) <= jitterMs

/** An instant query, to be evaluated at `endMs`, that finds the targets that may have events within the range. */
export function changedTargetsQuery({ startMs, endMs }: Range): string {
  const span = `${Math.ceil((endMs - startMs) / 1000)}s`
  const versions = `{__name__=~"${versionMetrics}", version!=""}`
  const changes = [
    `changes(up[${span}]) > 0`,
    ...Object.keys(timeMetrics).map((name) => `max_over_time(${name}[${span}]) > ${startMs / 1000}`),
    // A version that was reported within the range, but is gone at its end
    `last_over_time(${versions}[${span}]) unless ${versions}`,
  ]
  return `group by (job, instance) (${changes.map((one) => `(${one})`).join(' or ')})`
}

/** The machine of a target or alert: its `instance` without the port; '' if it has no such label. */
export const machineOf = (labels: LabelSet): string => (labels['instance'] ?? '').replace(/:\d+$/, '')

/**
 * Whether a target with these labels concerns an alert.
 * - If the alert names a machine, the target must have the same machine or pod.
 * - Otherwise, the first of `pod`, `namespace` and `job` that the alert has must be equal.
 * - An alert with none of these labels is related to all targets.
 */
export function isRelated(labels: LabelSet, alert: LabelSet): boolean {
  if (machineOf(alert) !== '' && machineOf(alert) === machineOf(labels)) return true
  const name = (machineOf(alert) === '' ? ['pod', 'namespace', 'job'] : ['pod']).find((one) => one in alert)
  return name === undefined ? machineOf(alert) === '' : labels[name] === alert[name]
}

type Version = Readonly<{ atMs: number; version: string }>
/** `versions` has for each `*_build_info` metric the version at each scrape, the oldest first. */
type Target = Readonly<{
  labels: LabelSet
  series: readonly RawSeries[]
  versions: ReadonlyMap<string, readonly Version[]>
}>

/** The events within the range. `all` has the series of `eventMetrics` for any number of targets. */
export function targetEvents(all: readonly RawSeries[], { startMs, endMs }: Range): NearbyEvent[] {
  const byTarget = Map.groupBy(all, ({ metric }) => JSON.stringify([metric['job'], metric['instance']]))
  const targets = Array.from(byTarget.values(), (series): Target => {
    // `up` is preferred, because it has no labels besides its name and those of the target
    const { metric: labels } = series.find(({ metric }) => metric['__name__'] === 'up') ?? series[0]!
    return { labels, series, versions: versionsOf(series) }
  })
  return targets.flatMap((target) => eventsOf(target, targets)).filter(({ atMs }) => atMs >= startMs && atMs <= endMs)
}

function eventsOf(target: Target, all: readonly Target[]): NearbyEvent[] {
  const { labels, series } = target
  const name = `${labels['instance'] ?? ''} (${labels['job'] ?? ''})`.trim()
  const event = (atMs: number, text: string, kind: NonNullable<NearbyEvent['kind']>): NearbyEvent => ({
    atMs,
    text: `${name} ${text}`,
    labels,
    level: kind === 'down' ? 'bad' : kind === 'up' ? 'good' : 'off',
    kind,
  })
  const samplesOf = (metric: string): (readonly Point[])[] =>
    series.filter((one) => one.metric['__name__'] === metric).map(({ values = [] }) => values)
  // The distinct times that a metric has as its values
  const timesOf = (metric: string): number[] =>
    [...new Set(samplesOf(metric).flatMap((values) => values.map(([, value]) => Number(value) * 1000)))]
      .sort((a, b) => a - b)
      .filter((ms, i, times) => i === 0 || ms - times[i - 1]! > jitterMs)
  const starts = timesOf(startMetric)

  // A deployment is dated to the process' start between the two versions, or else to the new version's first scrape
  const deployments = versionChanges(target, all).map(({ afterMs, atMs, text }) => ({
    atMs: starts.findLast((ms) => ms > afterMs - jitterMs && ms <= atMs + jitterMs) ?? atMs,
    text,
  }))

  // A start that belongs to a deployment, and a reload that belongs to a start, are not listed separately
  const isPartOfOtherEvent = (metric: string, atMs: number): boolean =>
    metric === startMetric
      ? deployments.some((one) => one.atMs === atMs)
      : metric === reloadMetric && starts.some((ms) => atMs > ms - jitterMs && atMs < ms + startupMs)
  return [
    ...Object.entries(timeMetrics).flatMap(([metric, text]) =>
      timesOf(metric).flatMap((atMs) =>
        isPartOfOtherEvent(metric, atMs) ? [] : [event(atMs, text, metric === reloadMetric ? 'reloaded' : 'started')],
      ),
    ),
    // Several metrics may report the same deployment
    ...new Map(
      deployments.map(({ atMs, text }) => [`${atMs} ${text}`, event(atMs, `was deployed: ${text}`, 'deployed')]),
    ).values(),
    ...samplesOf('up').flatMap((values) =>
      values
        .filter(([, value], i) => i > 0 && value !== values[i - 1]![1])
        .map(([at, value]) =>
          value === '0' ? event(at * 1000, 'went down', 'down') : event(at * 1000, 'came back up', 'up'),
        ),
    ),
  ]
}

/** For each `*_build_info` metric, the version at each scrape. Several versions, such as of plug-ins, are joined. */
function versionsOf(series: readonly RawSeries[]): Target['versions'] {
  const withVersion = series.filter(
    ({ metric }) => metric['__name__']?.endsWith('_build_info') === true && 'version' in metric,
  )
  return new Map(
    Array.from(
      Map.groupBy(withVersion, ({ metric }) => metric['__name__']!),
      ([name, some]) => {
        const samples = some.flatMap(({ metric, values = [] }) =>
          values.map(([at]) => ({ atMs: at * 1000, version: metric['version']! })),
        )
        const scrapes = Array.from(
          Map.groupBy(samples, ({ atMs }) => atMs),
          ([atMs, same]) => ({ atMs, version: [...new Set(same.map(({ version }) => version))].sort().join(', ') }),
        )
        return [name, scrapes.sort((a, b) => a.atMs - b.atMs)]
      },
    ),
  )
}

/** `afterMs` and `atMs` are the last sample of the old version and the first of the new one. */
function versionChanges(
  target: Target,
  all: readonly Target[],
): Readonly<{ afterMs: number; atMs: number; text: string }>[] {
  return [...target.versions].flatMap(([metric, samples]) =>
    samples.flatMap(({ atMs, version }, i) => {
      // The first sample is compared with the replaced target. The two may have overlapped, so the last sample of that
      // target sets no lower bound: `afterMs` is -Infinity.
      const previous = samples[i - 1] ?? replacedVersion(target, metric, all)
      if (previous === undefined || previous.version === version) return []
      return [{ afterMs: i === 0 ? -Infinity : previous.atMs, atMs, text: `${previous.version} → ${version}` }]
    }),
  )
}

/**
 * The last version of the target that this one has replaced. A new pod has a new address, so its predecessor is a
 * target of the same job whose samples both begin and end earlier.
 */
function replacedVersion({ labels, versions }: Target, metric: string, all: readonly Target[]): Version | undefined {
  const own = versions.get(metric)!
  const lastScrapeMs = ({ series }: Target): number =>
    series.reduce((last, { values }) => Math.max(last, 1000 * (values?.at(-1)?.[0] ?? 0)), 0)
  const replaced = all.find((other) => {
    const firstMs = other.versions.get(metric)?.[0]?.atMs ?? Infinity
    const isSameJob = ['job', 'namespace', 'cluster'].every((name) => other.labels[name] === labels[name])
    // Targets are scraped at different moments, so a difference of less than one scrape interval proves nothing
    const intervalMs = (own[1]?.atMs ?? Infinity) - own[0]!.atMs
    return isSameJob && firstMs < own[0]!.atMs - intervalMs && lastScrapeMs(other) < own.at(-1)!.atMs - intervalMs
  })
  return replaced?.versions.get(metric)?.at(-1)
}
