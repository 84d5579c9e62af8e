// Whether a server keeps the series of availability for 400 days. That is shared state: one command sets it for a whole
// hive, a backup has it, and a forgotten flag removes nothing.
import { SharedRecords, type RecordKind, type RecordsDependencies } from '../../../cluster/shared-state/records.ts'
import { sharedRecordsFolder } from '../../../protocols/http/backup-responses.ts'
import { availabilityKeptDays, type KeptAvailability } from '../../../protocols/http/availability/kept-availability.ts'
import { keptObjectiveMetricNames } from '../../../protocols/http/availability/objectives.ts'
import type { KeptHistory } from '../../analysis/availability/kept-history.ts'
import { availabilityMetricNames, availabilityMetrics } from '../../analysis/availability/series.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import { count, flag, object } from '../../core/base/shape.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { labelsFromObject, metricNameLabel } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { ruleFinder } from '../../core/model/retention-rules.ts'
import { withExtension, type RetentionExtension } from '../../core/model/retention/extension.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import type { KeptAvailabilityBackend } from '../../web/api/prometheus/availability/retention-routes.ts'
import { exporterSignals } from '../availability/exporter-signals.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { StorageSettings } from './storage-options.ts'

const keptMs = availabilityKeptDays * dayMs

function keptSeries(): Matcher {
  const signalNames = exporterSignals().map(({ metric }) => metric)
  return matcherOfValues(metricNameLabel, [...availabilityMetricNames, ...keptObjectiveMetricNames, ...signalNames])
}

type Switch = Readonly<{ isOn: boolean; version: number }>

const switchId = 'availability'
const switchKind: RecordKind<Switch> = {
  key: 'availability-retention',
  shape: object({ isOn: flag, version: count }),
  idOf: () => switchId,
  supersedes: (record, known) =>
    record.version === known.version ? record.isOn && !known.isOn : record.version > known.version,
  expiresMs: () => Infinity,
}

/** The storage of a running server. */
export type ExtendedStorage = Readonly<{
  settings: () => StorageSettings
  /** Gives the storage the present `extension`. */
  configure: () => Promise<void>
  /** False on a drained node, whose changes no other node would take. */
  sharesState: () => boolean
}>

export class AvailabilityRetention implements KeptAvailabilityBackend, KeptHistory {
  readonly records: SharedRecords<Switch>
  readonly #settings: Pick<Settings, 'flags' | 'hasHistory'>
  readonly #deps: Omit<RecordsDependencies, 'path'>
  /** Applies while there is no record. A damaged file must not remove a year of samples. */
  readonly #isOnByDefault: boolean
  #storage: ExtendedStorage | null = null

  /** Throws if the file cannot be read now. */
  constructor(
    settings: Pick<Settings, 'flags' | 'hasHistory' | 'dataDirectory'>,
    deps: Omit<RecordsDependencies, 'path'>,
  ) {
    const path = `${settings.dataDirectory}/${sharedRecordsFolder}/availability-retention.json`
    this.#settings = settings
    this.#deps = deps
    this.records = new SharedRecords(switchKind, { ...deps, path })
    this.#isOnByDefault = deps.disk.exists(path)
  }

  get #isOn(): boolean {
    const isRecordedOn = this.records.get(switchId)?.isOn ?? this.#isOnByDefault
    return isRecordedOn || this.#settings.flags['storage.keep-availability']
  }

  /** Undefined if it is off, and with a bucket, which keeps all series. */
  get extension(): RetentionExtension | undefined {
    return this.#isOn && !this.#settings.hasHistory ? { matchers: [keptSeries()], timeMs: keptMs } : undefined
  }

  /** To be called before the storage's first retention. */
  async start(storage: ExtendedStorage): Promise<void> {
    const logFailure = (thrown: unknown): void =>
      this.#deps.logger.error({ err: messageOf(thrown) }, 'Cannot apply the retention of availability')
    this.#storage = storage
    if (this.#settings.flags['storage.keep-availability']) {
      try {
        this.#record(true)
      } catch {
        // A server must start on a full disk. `put` has logged the error, and will try again
      }
    }
    this.records.onChange(() => void storage.configure().catch(logFailure))
    if (this.extension !== undefined) await storage.configure()
  }

  async set(isOn: boolean): Promise<KeptAvailability> {
    const storage = this.#requireStorage()
    if (!storage.sharesState())
      throw new PromhiveError('UNAVAILABLE', 'this node is not a member of its hive: use another node')
    if (!isOn && this.#settings.flags['storage.keep-availability'])
      throw new PromhiveError('BAD_REQUEST', 'first remove the flag --storage.keep-availability, and restart')

    this.#record(isOn)
    await storage.configure()
    return this.status()
  }

  status(): KeptAvailability {
    const isOn = this.#isOn
    if (this.#settings.hasHistory) return { isOn, timeMs: null, limits: this.#bucketLimits() }

    const { blocks, retentionRules } = this.#requireStorage().settings()
    const rules = withExtension(retentionRules?.rules ?? [], blocks)
    const findRule = ruleFinder(rules)
    // A rule that names a job or a target is the user's choice for these, and does not count
    const labelsOf = (name: string) => labelsFromObject({ [metricNameLabel]: name, job: 'any', instance: 'any' })
    const timesMs = [availabilityMetrics.probe, availabilityMetrics.up].map((name) => {
      const index = findRule(labelsOf(name))
      return index === null ? blocks.retentionMs || Infinity : rules[index]!.timeMs
    })
    const timeMs = smallest(timesMs)

    const limits: string[] = []
    if (isOn && timeMs < keptMs)
      limits.push(
        `A rule in ${retentionRules?.file} keeps them for only ${printDuration(timeMs)}. To keep them, put this rule ` +
          `first: { match: '{__name__=~"${keptSeries().value}"}', time: ` +
          `${printDuration(Math.min(blocks.retentionMs || Infinity, keptMs))} }`,
      )
    if (blocks.retentionBytes > 0 || blocks.retentionPercentage > 0)
      limits.push('If the size limit is reached, it removes the oldest samples, also these.')
    return { isOn, timeMs: timeMs === Infinity ? null : timeMs, limits }
  }

  command(): string | null {
    const { timeMs } = this.status()
    return timeMs === null || timeMs >= keptMs ? null : 'promhive keep-availability'
  }

  #bucketLimits(): string[] {
    const rawMs = this.#settings.flags['retention.resolution-raw']
    const isShort = rawMs > 0 && rawMs < keptMs
    return isShort ? [`The bucket keeps samples for ${printDuration(rawMs)}: raise --retention.resolution-raw.`] : []
  }

  #record(isOn: boolean): void {
    const known = this.records.get(switchId)
    if (known?.isOn === isOn) return
    // The version must rise even if this node's clock is behind
    const version = Math.max(Math.floor(this.#deps.clock.nowMs()), (known?.version ?? 0) + 1)
    this.records.put([{ isOn, version }])
  }

  #requireStorage(): ExtendedStorage {
    if (this.#storage === null) throw new PromhiveError('UNAVAILABLE', 'the server is starting')
    return this.#storage
  }
}
