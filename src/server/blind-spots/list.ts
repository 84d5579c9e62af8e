// The list of blind spots as users see it: in the API and as metrics, without what the configuration exempts.
import type { ReportedRecord } from '../../../protocols/bus/blind-spot-records.ts'
import type { BlindSpot, BlindSpotNote } from '../../../protocols/http/blind-spots.ts'
import type { WriteClient } from '../../../protocols/remote/write-client.ts'
import { exemptReceiverNotes } from '../../alerting/blind-spots/faults.ts'
import { mustStopHeartbeat } from '../../alerting/blind-spots/heartbeat.ts'
import { blindSpotMetrics, entryOf, shownNotes, withinLimit } from '../../alerting/blind-spots/listing.ts'
import type { Subject } from '../../alerting/blind-spots/records.ts'
import { SilentClients } from '../../alerting/blind-spots/silent-clients.ts'
import { TargetSources } from '../../alerting/blind-spots/target-sources.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { MetricFamily } from '../../core/base/metrics.ts'
import { labelValue, quote, withLabel } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { Scope } from '../../core/model/scope.ts'
import type { BlindSpotList, BlindSpotsBackend } from '../../web/api/prometheus/rules/blind-spot-routes.ts'
import type { RoleContext } from '../prometheus/role-parts.ts'
import { hasSeparateAlertmanagerUsers } from '../prometheus/settings.ts'
import { missingHeartbeatNote } from './missing-heartbeat.ts'
import { BlindSpotStore } from './store.ts'

export class BlindSpots implements BlindSpotsBackend {
  readonly store: BlindSpotStore
  readonly clients: SilentClients
  readonly #loaded: RoleContext['loaded']
  readonly #ports: RoleContext['ports']
  readonly #lookbackMs: number
  readonly #sources: TargetSources
  readonly #startedMs: number
  /** A cache, keyed by the selectors of the loaded configuration. */
  readonly #exemptions = new WeakMap<readonly (readonly Matcher[])[], Scope[]>()

  constructor({ settings, ports, loaded }: RoleContext) {
    this.#loaded = loaded
    this.#ports = ports
    this.#startedMs = ports.clock.nowMs()
    this.store = new BlindSpotStore({
      ...ports,
      dataDirectory: settings.dataDirectory,
      node: ports.hive?.membership.number ?? null,
      isExempt: (subject) => this.#isExempt(subject),
    })
    const { 'query.lookback-delta': lookbackMs, 'blind-spots.expect-after': expectAfterMs } = settings.flags
    this.#lookbackMs = lookbackMs
    this.#sources = new TargetSources(this.store.records, lookbackMs)
    this.clients = new SilentClients(this.store.records, { lookbackMs, expectAfterMs })
    if (!settings.isAgent) ports.metrics.collect(() => this.metrics())

    // The server also exposes the Alertmanager's metric of deliveries, which a rule for a heartbeat may
    // read. A hive stores the server's metrics of every node, but often scrapes only the first machine's Alertmanager.
    // Once that machine is down, the heartbeat would otherwise miss a failing receiver.
    // The metric names every receiver, so it is left out if the server's users may not read the Alertmanager
    if (!hasSeparateAlertmanagerUsers(settings.flags))
      ports.metrics.collect(() => ports.ownAlertmanager?.deliveryMetrics() ?? [])
  }

  metrics(): MetricFamily[] {
    return blindSpotMetrics(this.store.records.listed())
  }

  get stopsHeartbeat(): boolean {
    const { ownAlertmanager, clock } = this.#ports
    const topReceiver = ownAlertmanager?.topReceiver()
    const integrations = (ownAlertmanager?.deliveries() ?? []).filter(
      ({ owner, receiver }) => owner === null && receiver === topReceiver,
    )
    const times = { nowMs: clock.nowMs(), lookbackMs: this.#lookbackMs }
    return mustStopHeartbeat(this.store.records.listed(), integrations, times)
  }

  noteSource(client: WriteClient, targetIds: readonly string[], isAccepted: boolean): void {
    const nowMs = Math.floor(this.#ports.clock.nowMs())
    this.clients.note(client, targetIds.length > 0, isAccepted, nowMs)
    if (targetIds.length > 0) this.#sources.note(client, targetIds, nowMs, isAccepted)
  }

  /** @param scope the series that a tenant may see; null for the operator, who sees everything. */
  list(scope: Scope | null): BlindSpotList {
    const visible = this.#visible(scope)
    const shown = withinLimit(visible)
    const { records } = this.store
    const notes = [
      ...records.notes(),
      ...exemptReceiverNotes(records, this.#ports.ownAlertmanager?.deliveries() ?? []),
    ].filter((note) => scope === null || isWithin(scope, note))
    return {
      data: shown.map(entryOf),
      omitted: visible.length - shown.length,
      notes: [...shownNotes(notes), ...(scope === null ? this.#heartbeatNotes() : [])],
    }
  }

  async dismiss(id: string, scope: Scope | null): Promise<BlindSpot> {
    const record = this.#visible(scope).find((candidate) => candidate.id === id)
    if (record === undefined) throw new PromhiveError('NOT_FOUND', `there is no blind spot with the id ${quote(id)}`)
    this.store.records.dismiss(record)
    this.#ports.logger.info({ id, kind: record.kind, subject: record.report.subject }, 'A blind spot was dismissed')
    await this.store.whenWritten()
    return entryOf(record)
  }

  #visible(scope: Scope | null): ReportedRecord[] {
    return this.store.records.listed().filter((record) => scope === null || isWithin(scope, record))
  }

  #heartbeatNotes(): BlindSpotNote[] {
    // Its rule may be in a directory that cannot be read
    if (this.stopsHeartbeat) return []
    const note = missingHeartbeatNote(this.#loaded(), this.#ports.ownAlertmanager, this.#startedMs)
    return note === null || this.#isExempt({ kind: note.kind, labels: [] }) ? [] : [note]
  }

  #isExempt({ kind, labels }: Pick<BlindSpotNote, 'kind'> & Pick<Subject, 'labels'>): boolean {
    const selectors = this.#loaded().config.blindSpotExemptions
    if (selectors.length === 0) return false

    const exemptions = this.#exemptions.getOrInsertComputed(selectors, () =>
      selectors.map((matchers) => new Scope(matchers)),
    )

    const labelsWithKind = withLabel(labels, 'kind', kind)
    return exemptions.some((exemption) => exemption.includes(labelsWithKind))
  }
}

/**
 * Whether a tenant with this scope may see the entry. The entry for a single sender has the labels of its series, so
 * matching the scope is enough. Any other entry must also have every label that the scope names. Otherwise a scope such
 * as {env!="secret"} would include the operator's entries.
 */
function isWithin(scope: Scope, { kind, labels }: Omit<Subject, 'id'>): boolean {
  if (!scope.includes(labels)) return false

  const hasLabel = (name: string): boolean => labelValue(labels, name) !== ''
  const isSingleSender = kind === 'silent-sender' && hasLabel('instance')
  return isSingleSender || scope.matchers.every(({ name }) => hasLabel(name))
}
