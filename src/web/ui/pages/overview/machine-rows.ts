// The machines of the overview, from one query over the metrics of node_exporter. A query, unlike the list of targets,
// also finds machines whose samples arrive by remote write, and the server restricts it to the caller's tenants.
import type { WireSample } from '../../../../../protocols/http/prometheus-responses.ts'
import { diskFullness } from '../../../../../protocols/http/disk-fullness.ts'
import { largest } from '../../../../core/base/extremes.ts'
import { levelOf } from '../../alerts/severity.ts'
import { commonLabels, type LabelSet } from '../../text.ts'
import type { Row } from '../alerts/alert-rows.ts'
import { writtenHostOf } from '../silences/machine-matchers.ts'
import { combined, tag } from './combined-query.ts'

/** Every node exporter has this series once, with only the labels of its target. */
const markerMetric = 'node_boot_time_seconds'
const windowSeconds = 3600
/** For each machine, the number of its scrapes in the window. */
const recentScrapes = `count_over_time(${markerMetric}[${windowSeconds}s])`
const diskLabels = ['device', 'device_error', 'fstype', 'mountpoint']

/**
 * The expressions for each resource's usage, from 0 to 1.
 * @param matcher selects some machines; '' for all.
 */
export function usageExpressions(matcher: string): Readonly<Record<Resource, string>> {
  const disks = `{fstype!~"tmpfs|ramfs|overlay|squashfs|nsfs|iso9660", mountpoint!~"/(run|sys|proc)($|/.*)", ${matcher}}`
  return {
    // `rate` would count the time before a machine's first sample as busy
    cpu: `1 - avg without (cpu, mode) (irate(node_cpu_seconds_total{mode="idle", ${matcher}}[5m]))`,
    memory: `1 - node_memory_MemAvailable_bytes{${matcher}} / node_memory_MemTotal_bytes{${matcher}}`,
    disk: `topk without (${diskLabels.join()}) (1, ${diskFullness(disks)})`,
  }
}

const expressions = {
  seen: recentScrapes,
  age: `time() - timestamp(${markerMetric})`,
  // Node exporters that are down. One without the marker series in the window is recognized by port 9100, or else by
  // its job, unless that job also has other exporters
  down: `up == 0 and on (job, instance) ${recentScrapes} or up{instance=~".+:9100"} == 0
    or (up == 0 and on (job) ${recentScrapes} or up{job=~"(.*/)?node(s|.?exporter)?"} == 0)
      unless on (job) (up == 1 unless on (job, instance) ${recentScrapes})`,
  name: 'node_uname_info',
  ...usageExpressions(''),
}

/** One query for all expressions. In its result, the label `tag` names the expression of each series. */
export const machinesQuery = combined(expressions)

export type MachineSample = Readonly<{ metric: LabelSet; value: WireSample }>

/** From these ratios on, a resource is a warning, and then bad. They are those of the dashboard Machine. */
const thresholds = {
  cpu: { warning: 0.8, bad: 0.95 },
  memory: { warning: 0.8, bad: 0.92 },
  disk: { warning: 0.8, bad: 0.9 },
}
export type Resource = keyof typeof thresholds
export const resources = ['cpu', 'memory', 'disk'] as const

export type Usage = Readonly<{
  ratio: number
  level: 'good' | 'warning' | 'bad'
  /** '' except for a disk. */
  mountpoint: string
}>

export type Machine = {
  readonly key: string
  readonly instance: string
  readonly labels: LabelSet
  /** `missing`: its samples have stopped without a failed scrape, because it was removed or its sender is down. */
  readonly state: 'up' | 'down' | 'missing'
  /** Empty unless it is up. */
  readonly usage: Partial<Record<Resource, Usage>>
  readonly alerts: Row[]
  hostname: string
  /** The labels in which it differs from other machines with this `instance`, such as a tenant or a cluster. */
  distinction: LabelSet
}

const sampleValue = ({ value: [, text] }: MachineSample): number => Number(text)

const nonTargetLabels = new Set([tag, '__name__', '__type__', '__unit__', 'cpu', 'mode', ...diskLabels])
const targetLabels = (labels: LabelSet): LabelSet =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => !nonTargetLabels.has(name)))
export const keyOf = (labels: LabelSet): string => JSON.stringify(targetLabels(labels))
const instanceOf = (labels: LabelSet): string => labels['instance'] ?? labels['job'] ?? ''

export const hostOf = (instance: string): string => writtenHostOf(instance).toLowerCase()

/**
 * The machines, the worst first.
 * @param samples the result of `machinesQuery`.
 * @param firing the firing alerts. Each is assigned to the machines with its `instance`, or else with its host.
 */
export function machinesOf(samples: readonly MachineSample[], firing: readonly Row[]): readonly Machine[] {
  const results = Map.groupBy(samples, ({ metric }) => metric[tag])
  const resultOf = (name: keyof typeof expressions): readonly MachineSample[] => results.get(name) ?? []
  const machines = machinesWithStates(resultOf('seen'), resultOf('age'), resultOf('down'))
  for (const resource of resources)
    for (const sample of resultOf(resource)) {
      const machine = machines.get(keyOf(sample.metric))
      if (machine?.state === 'up' && Number.isFinite(sampleValue(sample)))
        machine.usage[resource] = usageOf(resource, sample)
    }

  const byInstance = Map.groupBy(machines.values(), ({ instance }) => instance)
  /** The machines with the `instance` in these labels. */
  const machinesWithInstance = (labels: LabelSet): readonly Machine[] =>
    bestMatches(byInstance.get(instanceOf(labels)) ?? [], labels)
  for (const { metric } of resultOf('name'))
    for (const machine of machinesWithInstance(metric)) machine.hostname = metric['nodename'] ?? ''

  const byHost = Map.groupBy(machines.values(), ({ instance }) => hostOf(instance))
  const byHostname = Map.groupBy(machines.values(), ({ hostname }) => hostname.toLowerCase())
  /** The machines with the same host, for an alert about another port. */
  const machinesWithHost = (labels: LabelSet): readonly Machine[] => {
    const host = hostOf(labels['instance'] ?? '')
    const candidates = host === '' ? [] : bestMatches(byHost.get(host) ?? byHostname.get(host) ?? [], labels)
    // Several node exporters at one address are behind tunnels or a proxy, so the address identifies no machine
    return candidates.every(({ instance }) => instance === candidates[0]!.instance) ? candidates : []
  }
  for (const row of firing) {
    const { labels } = row.alert
    const affected = byInstance.has(instanceOf(labels)) ? machinesWithInstance(labels) : machinesWithHost(labels)
    for (const machine of affected) machine.alerts.push(row)
  }

  for (const sameInstance of byInstance.values()) if (sameInstance.length > 1) setDistinctions(sameInstance)

  return Array.from(machines.values(), (machine) => ({ machine, urgency: urgencyOf(machine) }))
    .sort((a, b) => b.urgency - a.urgency || byName(a.machine, b.machine))
    .map(({ machine }) => machine)
}

/** Gives machines with the same `instance` the labels that tell them apart. */
function setDistinctions(machines: readonly Machine[]): void {
  const common = commonLabels(machines.map(({ labels }) => labels))
  const names = new Set(machines.flatMap(({ labels }) => Object.keys(labels)))
  const differingNames = [...names].filter((name) => !(name in common))
  for (const machine of machines)
    machine.distinction = Object.fromEntries(differingNames.map((name) => [name, machine.labels[name] ?? '']))
}

/** The machines by their keys, from the results of the expressions `seen`, `age` and `down`. */
function machinesWithStates(
  scrapeCounts: readonly MachineSample[],
  ages: readonly MachineSample[],
  failures: readonly MachineSample[],
): ReadonlyMap<string, Machine> {
  const machines = new Map<string, Machine>()
  const setMachine = (metric: LabelSet, state: Machine['state']): void => {
    const key = keyOf(metric)
    const labels = targetLabels(metric)
    machines.set(key, {
      key,
      instance: instanceOf(labels),
      labels,
      state,
      usage: {},
      alerts: [],
      hostname: '',
      distinction: {},
    })
  }

  // A sender that dies writes no staleness markers, so queries return its last values for another five minutes. So a
  // machine counts as missing once its newest sample is older than a minute and than three scrape intervals
  const intervals = new Map(scrapeCounts.map((count) => [keyOf(count.metric), windowSeconds / sampleValue(count)]))
  for (const age of ages) {
    const intervalSeconds = intervals.get(keyOf(age.metric)) ?? 0
    const ageSecondsMax = Math.max(60, 3 * intervalSeconds)
    setMachine(age.metric, sampleValue(age) > ageSecondsMax ? 'missing' : 'up')
  }
  for (const { metric } of failures) setMachine(metric, 'down')

  // A machine with samples in the window but none now is missing, unless it has only gained or lost a label
  const currentByInstance = Map.groupBy(machines.values(), ({ instance }) => instance)
  for (const { metric } of scrapeCounts) {
    const isSame = ({ labels }: Machine): boolean =>
      Object.entries(labels).every(([name, value]) => (metric[name] ?? value) === value)
    const sameInstance = currentByInstance.get(instanceOf(metric)) ?? []
    if (!machines.has(keyOf(metric)) && !sameInstance.some(isSame)) setMachine(metric, 'missing')
  }
  return machines
}

function usageOf(resource: Resource, sample: MachineSample): Usage {
  const ratio = Math.max(0, Math.min(1, sampleValue(sample)))
  return { ratio, level: usageLevel(resource, ratio), mountpoint: sample.metric['mountpoint'] ?? '' }
}

function usageLevel(resource: Resource, ratio: number): Usage['level'] {
  const { warning, bad } = thresholds[resource]
  if (ratio >= bad) return 'bad'
  return ratio >= warning ? 'warning' : 'good'
}

/** The machines that fit these labels best. Equality would be too strict, because rules drop and replace labels. */
function bestMatches(machines: readonly Machine[], labels: LabelSet): readonly Machine[] {
  // Each equal label of a machine adds a point, and each other label takes one away
  const scores = machines.map((machine) =>
    Object.entries(machine.labels).reduce((sum, [name, value]) => sum + (labels[name] === value ? 1 : -1), 0),
  )
  const best = largest(scores)
  return machines.filter((_, i) => scores[i] === best)
}

/** Suppressed alerts are neutral. `fate` is `active` unless the alert is silenced or otherwise suppressed. */
export const alertLevel = ({ alert, fate }: Row): ReturnType<typeof levelOf> =>
  fate === 'active' ? levelOf(alert.labels) : 'off'

function urgencyOf({ state, usage, alerts }: Machine): number {
  const hasAlert = (level: string): boolean => alerts.some((row) => alertLevel(row) === level)
  const hasUsage = (level: string): boolean => Object.values(usage).some((resource) => resource.level === level)
  // From the least to the most urgent. The last one that applies decides
  const causes = [
    hasUsage('warning'),
    state === 'missing',
    hasUsage('bad'),
    hasAlert('warning'),
    hasAlert('bad'),
    state === 'down',
  ]
  const causeRank = causes.lastIndexOf(true) + 1

  // Breaks ties by memory and disk in whole percent. CPU, or fractions, would change the order at every refresh
  const fullestPercent = Math.round(100 * Math.max(usage.memory?.ratio ?? 0, usage.disk?.ratio ?? 0))
  return 1000 * causeRank + fullestPercent
}

const collator = new Intl.Collator('en', { numeric: true })
export const byName = (a: Machine, b: Machine): number =>
  collator.compare(a.instance, b.instance) || collator.compare(a.key, b.key)
