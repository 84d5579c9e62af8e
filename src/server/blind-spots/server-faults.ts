// Finds the faults of this server (src/alerting/blind-spots/server-faults.ts), and lists those that have lasted. It
// reads only memory and the free space of the disk, so it works while no sample can be stored or read.
import { basename } from 'node:path'
import type { RuleManager } from '../../../actors/rule-group/manager.ts'
import type { Report } from '../../../protocols/bus/blind-spot-records.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import { keepsSamplesUnstored, serverFaultKinds } from '../../../protocols/http/blind-spots.ts'
import { DiskForecast } from '../../alerting/blind-spots/disk-forecast.ts'
import { listFaults, type Fault } from '../../alerting/blind-spots/faults.ts'
import { MetricWatch } from '../../alerting/blind-spots/metric-watch.ts'
import { isReported, subjectId, type BlindSpotRecords } from '../../alerting/blind-spots/records.ts'
import type { Round } from '../../alerting/blind-spots/round.ts'
import {
  diskFilling,
  diskFull,
  droppedAlerts,
  failingGroup,
  metricFaults,
  refusedByLabel,
  refusedByServer,
  rulesWithoutData,
  unreadableDirectory,
  type ServerFault,
} from '../../alerting/blind-spots/server-faults.ts'
import type { MetricFamily, MetricSample } from '../../core/base/metrics.ts'
import { labelsFromObject, quote } from '../../core/model/labels.ts'
import { byMemory, byTotal, causeText, forgottenCause } from '../../core/model/series-limits.ts'
import { reserveBytes } from '../../core/ports/disk-reserve.ts'
import type { DiskSpace } from '../../core/ports/disk.ts'
import type { RoleContext } from '../prometheus/role-parts.ts'

export type WatchedParts = Readonly<{
  records: BlindSpotRecords
  rules: RuleManager
  /** The metrics that say whether samples are stored. They cost little, and are too urgent to wait for `collect`. */
  storageHealth: () => MetricFamily[]
}>

/** A fault that holds now. `labels` tell several of one cause apart, and `detail` is a clause for the message. */
type Finding = Readonly<{ fault: ServerFault; labels?: Readonly<Record<string, string>>; detail?: string }>

const watchedMetrics = new Set(metricFaults.map(({ metrics: [metric] }) => metric))
/** These follow from a fault that keeps samples from being stored, and add nothing to it. */
const consequences = new Set(['almost-full', 'slow', 'compaction', 'alertmanager-state', 'unavailable'])
/** A node of a hive hands its work over before its writes fail, so only its free space shows a full disk. */
const fullBelowBytes = 1 << 20

export class ServerFaults {
  readonly #context: RoleContext
  readonly #records: BlindSpotRecords
  readonly #rules: RuleManager
  readonly #storageHealth: () => MetricFamily[]
  readonly #metricWatch: MetricWatch
  readonly #diskForecast = new DiskForecast()
  /** The watched metrics that are computed on demand, as of the last `collect`. */
  #collected: readonly MetricFamily[] = []
  /** Since when each fault has held, by the id of its entry, on the monotonic clock. */
  #heldSinceMs = new Map<string, number>()

  constructor(context: RoleContext, { records, rules, storageHealth }: WatchedParts) {
    this.#context = context
    this.#records = records
    this.#rules = rules
    this.#storageHealth = storageHealth
    this.#metricWatch = new MetricWatch(context.settings.flags['query.lookback-delta'])
  }

  /** Is separate from `check`, because it waits for other threads, which may be the ones that are stuck. */
  async collect(): Promise<void> {
    this.#collected = await this.#context.ports.metrics.collected(watchedMetrics)
  }

  check(round: Round): void {
    const monotonicMs = this.#context.ports.clock.monotonicMs()
    const families = [...this.#storageHealth(), ...this.#collected]
    const findings: Finding[] = [
      ...this.#metricWatch
        .holding((metric) => this.#samplesOf(metric, families), monotonicMs)
        .map((fault) => ({ fault })),
      ...this.#diskFindings(monotonicMs),
      ...this.#refusals(round),
      ...this.#unreadableDirectories(),
      ...this.#ruleFailures(),
    ]
    const isNothingStored = findings.some(
      ({ fault: { cause } }) => keepsSamplesUnstored(cause) || cause === 'no-samples',
    )
    const server = this.#serverName()

    const heldSinceMs = new Map<string, number>()
    const lasting: (Fault & Pick<ServerFault, 'kind'>)[] = []
    for (const finding of findings) {
      const { kind, cause, afterLookbacks } = finding.fault
      const labels = labelsFromObject({ server, cause, ...finding.labels })
      const id = subjectId(kind, labels)
      if (heldSinceMs.has(id)) continue

      // An entry from before a restart must not end and begin again
      const record = this.#records.get({ kind, id })
      const isListed = isReported(record)
      if (!isListed && isNothingStored && consequences.has(cause)) continue

      heldSinceMs.set(id, this.#heldSinceMs.get(id) ?? monotonicMs)
      const heldMs = monotonicMs - heldSinceMs.get(id)!
      if (!isListed && heldMs < afterLookbacks * round.lookbackMs) continue

      const ageMs = Math.max(heldMs, isListed ? round.nowMs - record.sinceMs : 0)
      const report = reportOf(finding, server, ageMs / round.lookbackMs)
      lasting.push({ kind, labels, report, sinceMs: Math.floor(round.nowMs - ageMs) })
    }
    this.#heldSinceMs = heldSinceMs

    const byKind = Map.groupBy(lasting, ({ kind }) => kind)
    for (const kind of serverFaultKinds) listFaults(this.#records, kind, byKind.get(kind) ?? [], round)
  }

  #serverName(): string {
    const { hive, hostname } = this.#context.ports
    return (hive && nodeOf(hive.membership.table, hive.membership.number)?.name) ?? hostname
  }

  #samplesOf(metric: string, families: readonly MetricFamily[]): readonly MetricSample[] {
    const { metrics, ownAlertmanager } = this.#context.ports
    const registered = metrics.samplesOf(metric) ?? ownAlertmanager?.samplesOf(metric)
    return registered ?? families.find(({ name }) => name === metric)?.samples ?? []
  }

  #diskFindings(monotonicMs: number): Finding[] {
    const space = this.#diskSpace()
    if (space === null) return []
    const reading = { ...space, reserveBytes: reserveBytes(space.totalBytes) }
    const isFilling = this.#diskForecast.isFilling(reading, monotonicMs)
    const isFull = isFilling && space.freeBytes < fullBelowBytes
    return [...(isFull ? [{ fault: diskFull }] : []), ...(isFilling ? [{ fault: diskFilling }] : [])]
  }

  /** A disk that cannot be measured must not keep its own failure from being listed. */
  #diskSpace(): DiskSpace | null {
    const { ports, settings } = this.#context
    try {
      return ports.disk.space(settings.dataDirectory)
    } catch {
      return null
    }
  }

  #refusals({ nowMs, lookbackMs }: Round): Finding[] {
    return this.#context.storage.appender.limits
      .refusals()
      .filter(({ cause, lastMs }) => cause.by !== forgottenCause.by && Math.abs(nowMs - lastMs) < lookbackMs)
      .sort((a, b) => b.samples - a.samples)
      .map(({ cause }) => {
        const { by, value } = cause
        const detail = causeText(cause)
        if (by === byMemory || by === byTotal) return { fault: refusedByServer, detail }
        // With the label, a tenant sees the entry about its own limit
        return { fault: refusedByLabel(`${by}=${quote(value)}`), labels: { [by]: value }, detail }
      })
  }

  #unreadableDirectories(): Finding[] {
    // Only root can read that directory at the top of a file system
    const paths = this.#context.loaded().skippedDirectories?.filter((path) => basename(path) !== 'lost+found') ?? []
    return paths.length === 0 ? [] : [{ fault: unreadableDirectory, detail: paths.join(', ') }]
  }

  /** The failures of tenants' rules are their own, and must not wake the operator. */
  #ruleFailures(): Finding[] {
    return this.#rules
      .failures()
      .filter(({ group }) => group.owner === undefined)
      .map(({ group, rule, isBroken, droppedCount }) => {
        const labels = { rule_group: `${basename(group.file)};${group.name}` }
        if (droppedCount > 0)
          return { fault: droppedAlerts(rule), labels: { ...labels, rule }, detail: `${droppedCount} are dropped` }
        return isBroken ? { fault: failingGroup(quote(group.name)), labels, detail: rule } : { fault: rulesWithoutData }
      })
  }
}

function reportOf({ fault, detail }: Finding, server: string, ageLookbacks: number): Report {
  const { severity, advice, metrics, heartbeatLookbacks = Infinity } = fault
  const stopsHeartbeat = ageLookbacks >= heartbeatLookbacks
  const subject = fault.subject(server)
  const problem = detail === undefined ? subject : `${subject}: ${detail}`
  const message = `${problem}. ${advice}${stopsHeartbeat ? ' A heartbeat stops meanwhile.' : ''}`
  return { subject, message, severity, ...(metrics && { metrics }), ...(stopsHeartbeat && { stopsHeartbeat }) }
}
