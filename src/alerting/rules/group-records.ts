// Loads the rules of a running group from their records (records.ts), and writes the records when the rules change.
//
// A record is a rule's stored state: its alerts, and hashes of the series that it has written. It lets the rule
// continue after a restart, a reload or a move to another node. A rule finds its record by its address, which describes
// the rule and its place in the configuration.
//
// Of a rule's fields, `written` has the series that it writes now, `leftoverHashes` the series from a loaded record
// that may need staleness markers, and `lackedMs` the last slot in which it lacked samples. After a recording rule
// has failed, `incompleteUntilMs` is the time until which queries miss its samples; otherwise it is 0.
import {
  unpackRecord,
  type RecordEntry,
  type RuleAddress,
  type RuleRecord,
} from '../../../protocols/bus/rule-records.ts'
import { shifted } from './alert-versions.ts'
import type { Alert } from './alerting-rule.ts'
import type { RuleEnvironment, RuleStore } from './environment.ts'
import { readExpression } from './expression.ts'
import type { RuleGroup } from './options.ts'
import { addressesOf } from './records.ts'
import type { Rule } from './rule-state.ts'
import { needOf } from './selectors/needs.ts'

/**
 * If the wall clock moves by more than this against the monotonic one, it was set, or the machine slept.
 * Time synchronization causes smaller moves.
 */
export const clockSetMs = 10_000
/** A record is outdated when it has missed this many refreshes. */
const outdatedRefreshes = 4
/** Four default resend delays, after which Alertmanagers let an alert expire. */
const outdatedMsMin = 240_000

/**
 * A record is written as a whole, so one of this size or more is written less often. A crash may lose its last changes.
 */
const largeRecordBytes = 256 << 10
/** The rate to which the writes of a large record are limited. */
const bytesPerMsMax = 20

/** What a rule has last loaded or written. */
type Saved = Readonly<{
  entry: RecordEntry
  /** The rule's `changeCount` at that time; null if the rule already differed from the record that it loaded. */
  changes: number | null
  slotMs: number
}>

/** A number that changes with everything that must be recorded at once. */
const changeCount = ({ alerting, written }: Rule): number => (alerting?.changes ?? 0) + written.changes

const hasAlerts = ({ alerting }: Rule): boolean => (alerting?.active.size ?? 0) > 0

/**
 * Whether a record's alerts are too old to be restored, because several refreshes are missing although servers were
 * running. That happens if the rule was removed for a while, or its node was frozen. Downtime does not count.
 */
export function isOutdated(
  { slotMs, refreshMs }: Pick<RuleRecord, 'slotMs' | 'refreshMs'>,
  { uptime }: RuleStore,
  nowMs: number,
): boolean {
  const ageMs = nowMs - slotMs - uptime.downMs(slotMs, nowMs)
  return ageMs > Math.max(outdatedRefreshes * refreshMs, outdatedMsMin)
}

export class GroupRecords {
  readonly #group: RuleGroup
  readonly #rules: readonly Rule[]
  readonly #environment: RuleEnvironment
  /** Records with alerts are written at least this often, so that they show how long their alerts are valid. */
  readonly #refreshMs: number
  readonly #saved = new Map<Rule, Saved>()
  /**
   * The rules' addresses, and the unique name of the group from which they were made; null before `load`. That name
   * changes if a reload adds a group with the same name, in a file with the same base name.
   */
  #addresses: Readonly<{ name: string; byRule: ReadonlyMap<Rule, RuleAddress> }> | null = null
  #isClosed = false

  constructor(group: RuleGroup, rules: readonly Rule[], intervalMs: number, environment: RuleEnvironment) {
    this.#group = group
    this.#rules = rules
    this.#environment = environment
    this.#refreshMs = Math.max(environment.flags.resendDelayMs, intervalMs)
  }

  /** Whether the rule has loaded or written a record. */
  has(rule: Rule): boolean {
    return this.#saved.has(rule)
  }

  /** Applies the records that the rules have neither loaded nor written. */
  load(): void {
    const { store, nameOf } = this.#environment
    if (store === undefined) return

    const name = nameOf?.(this.#group) ?? this.#group.name
    if (name !== this.#addresses?.name) {
      const byRule = new Map(addressesOf(this.#group, name).map((address, i) => [this.#rules[i]!, address]))
      this.#addresses = { name, byRule }
      // Under a new name, records must be matched to rules again: some may now belong to the added group
      this.#saved.clear()
    }
    for (const rule of this.#rules) this.#load(rule)
  }

  #load(rule: Rule): void {
    const address = this.#addresses!.byRule.get(rule)!
    const saved = this.#saved.get(rule)
    const entry = this.#environment.store!.records.find(address, this.#recordId(rule))
    if (entry === undefined || entry === saved?.entry) return

    const record = unpackRecord(entry.body)
    // Discard outdated alerts, both the rule's and the record's, before the two are merged
    if (rule.alerting !== null && this.#isOutdated({ slotMs: rule.alerting.slotMs, refreshMs: this.#refreshMs }))
      rule.alerting.active.clear()
    const hasOutdatedAlerts = record.alerts.length > 0 && this.#isOutdated(record)
    this.apply(rule, hasOutdatedAlerts ? { ...record, alerts: [] } : record)
    rule.incompleteUntilMs = entry.incompleteUntilMs ?? 0

    // The record must be rewritten if the rule had state of its own, or if its place or expression has changed
    const hadOwnState = changeCount(rule) !== 0 || saved !== undefined
    const hasOtherAddress = entry.place !== address.place || entry.exprHash !== address.exprHash
    const changes = hadOwnState || hasOtherAddress ? null : changeCount(rule)
    this.#saved.set(rule, { entry, changes, slotMs: record.slotMs })
  }

  /** Merges a record into the rule's state. */
  apply(rule: Rule, { slotMs, lackedMs, alerts, series }: Omit<RuleRecord, 'refreshMs'>): void {
    // A time in the future is from before the clock was set back, and must not hold back evaluations
    const aheadMs = slotMs - this.#environment.nowMs()
    const shiftMs = aheadMs > clockSetMs ? -aheadMs : 0
    // Backdate `seenAtMs`: these alerts were seen before the clock was set, so a new result has to confirm them
    const moved = (alert: Alert): Alert => ({
      ...shifted(alert, shiftMs),
      seenAtMs: alert.seenAtMs + shiftMs - this.#refreshMs,
    })
    rule.alerting?.load(shiftMs === 0 ? alerts : alerts.map(moved), slotMs + shiftMs)

    rule.lackedMs = Math.max(rule.lackedMs, lackedMs + shiftMs)
    rule.loadedMs = this.#environment.nowMs()
    // These series get staleness markers if the next complete result lacks them
    if (series.length > 0) rule.leftoverHashes = rule.leftoverHashes.union(new Set(series))
  }

  #isOutdated(record: Pick<RuleRecord, 'slotMs' | 'refreshMs'>): boolean {
    return isOutdated(record, this.#environment.store!, this.#environment.nowMs())
  }

  /** Writes the rule's record if the rule has changed. */
  save(rule: Rule, slotMs: number): void {
    const saved = this.#saved.get(rule)
    const hasChanged = saved?.changes !== changeCount(rule)
    const sinceSavedMs = Math.abs(slotMs - (saved?.slotMs ?? -Infinity))
    const needsRefresh = saved !== undefined && hasAlerts(rule) && sinceSavedMs >= this.#refreshMs

    const bytes = saved?.entry.body.length ?? 0
    const pauseMs = bytes < largeRecordBytes ? 0 : Math.min(this.#refreshMs, bytes / bytesPerMsMax)
    const isChangeDue = hasChanged && sinceSavedMs >= pauseMs

    // Rules that read this rule's series must learn at once whether the series are incomplete
    const concernsReaders = rule.incompleteUntilMs !== (saved?.entry.incompleteUntilMs ?? 0)
    if (isChangeDue || needsRefresh || concernsReaders) this.#write(rule, slotMs)
    this.#recordIncidents(rule)
  }

  /**
   * Reports the rule's alerts to the history of incidents (src/analysis/incidents/), which is separate from the
   * records.
   */
  #recordIncidents(rule: Rule): void {
    const { alerting, query: expr } = rule
    const record = this.#saved.get(rule)?.entry
    const incidents = this.#environment.store?.incidents
    if (alerting === null || record === undefined || this.#isClosed) return
    const { name: group, file } = this.#group
    incidents?.evaluated({
      record,
      expr,
      need: () => needOf(readExpression(expr, this.#environment.features).expr),
      forMs: alerting.options.forMs,
      group,
      file,
      slotMs: alerting.slotMs,
      alerts: [...alerting.active.values()],
    })
  }

  #write(rule: Rule, slotMs: number): void {
    const { store } = this.#environment
    const address = this.#addresses?.byRule.get(rule)
    if (store === undefined || address === undefined || this.#isClosed) return

    const { alerting, written, leftoverHashes, lackedMs } = rule
    const hashes = leftoverHashes.size === 0 ? written.hashes() : leftoverHashes.union(new Set(written.hashes()))
    const series = Float64Array.from(hashes)
    const alerts = [...(alerting?.active.values() ?? [])]
    const record = { slotMs: alerting?.slotMs ?? slotMs, refreshMs: this.#refreshMs, lackedMs, alerts, series }
    const entry = store.records.write(address, this.#recordId(rule), record, rule.incompleteUntilMs)
    this.#saved.set(rule, { entry, changes: changeCount(rule), slotMs })
  }

  /** Writes the records a last time. Later saves have no effect. */
  close(): void {
    if (this.#isClosed) return
    // A node that was frozen must not replace what the others have recorded since
    for (const rule of this.#saved.keys()) this.#load(rule)
    for (const [rule, { changes, slotMs }] of this.#saved) {
      const hasNewerSlot = hasAlerts(rule) && rule.alerting!.slotMs !== slotMs
      if (hasNewerSlot || changes !== changeCount(rule)) this.#write(rule, rule.alerting?.slotMs ?? slotMs)
    }
    this.#isClosed = true
  }

  /** Whether a rule of the current configuration has taken over this rule's record. */
  isContinued(rule: Rule): boolean {
    const entry = this.#saved.get(rule)?.entry
    return entry !== undefined && this.#environment.store!.records.isContinued(entry, entry.id)
  }

  /** Matches the rules of this group with those of the group that it replaces, by their records: `[new, old]`. */
  pairs(other: GroupRecords): (readonly [Rule, Rule])[] {
    const keyOf = ({ entry }: Saved): string => `${entry.id};${entry.identity}`
    const oldRules = new Map(Array.from(other.#saved, ([rule, saved]) => [keyOf(saved), rule]))
    return [...this.#saved].flatMap(([rule, saved]) => {
      const oldRule = oldRules.get(keyOf(saved))
      return oldRule === undefined ? [] : [[rule, oldRule] as const]
    })
  }

  /** The id of the rule's record; null if it has none yet. */
  #recordId(rule: Rule): number | null {
    return this.#saved.get(rule)?.entry.id ?? null
  }
}
