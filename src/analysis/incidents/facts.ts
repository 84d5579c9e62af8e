// Updates of a stored incident, which the recording of both rules and the Alertmanager uses. "Facts" are the fields
// that are merged into it.
import type { IncidentEnd, IncidentRecord, IncidentStatus } from '../../../protocols/bus/incident-records.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { IndexEntry } from './incident-index.ts'
import { hashOfTexts, noRuleKey } from './incident.ts'
import type { IncidentStore } from './store.ts'

/** A cache by array, because rules and the Alertmanager pass the same array of labels with every update of an alert. */
const hashes = new WeakMap<Labels, string>()

export function hashOfLabels(labels: Labels): string {
  return hashes.getOrInsertComputed(labels, () => hashOfTexts(labels))
}

/** The remaining fields of a record that has no events yet. `isShortened` says whether events were dropped. */
export const withoutEvents = { addedLabels: [], events: [], isShortened: false } as const

/**
 * The status of a new incident. `end` is null while it is active, and `ruleKey` names the rule that will end it. When
 * two records of an incident are merged, the status with the higher version wins.
 */
export function firstStatus(end: IncidentEnd | null, ruleKey = noRuleKey): IncidentStatus {
  // An incident that is first seen after its end starts at version 1, to win against another node's record of its
  // start, which has version 0
  return { version: end === null ? 0 : 1, ruleKey, end }
}

/** The status that replaces the current status of an incident. */
export function nextStatus(entry: IndexEntry, end: IncidentEnd | null, ruleKey = entry.traits.ruleKey): IncidentStatus {
  return { version: entry.traits.version + 1, ruleKey, end }
}

/** Merges facts into a known incident. `factsOf` returns null if the record has them already. */
export function amend(
  store: IncidentStore,
  entry: IndexEntry,
  factsOf: (record: IncidentRecord) => Partial<IncidentRecord> | null,
): void {
  const record = store.read(entry)
  if (record === null) return
  const facts = factsOf(record)
  if (facts !== null) store.put({ ...record, ...facts }, 'local')
}

export function setEnd(store: IncidentStore, entry: IndexEntry, end: IncidentEnd): void {
  amend(store, entry, () => ({ status: nextStatus(entry, end) }))
}

export function reopen(store: IncidentStore, entry: IndexEntry): void {
  const noEnd = null
  amend(store, entry, () => ({ status: nextStatus(entry, noEnd) }))
}

/**
 * Copies the events of a duplicate incident to the original of the same alert, and ends the duplicate. Its end time is
 * set to the original's start, so that its id leads to the original.
 */
export function markDuplicate(store: IncidentStore, duplicate: IndexEntry, original: IndexEntry): void {
  const record = store.read(duplicate)
  if (record === null) return
  const { firedMs, events, isShortened, addedLabels } = record
  amend(store, original, () => ({ firedMs, events, isShortened, addedLabels }))
  setEnd(store, duplicate, { reason: 'duplicate', atMs: original.startMs })
}
