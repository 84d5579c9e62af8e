// Changes of a known incident, which rules and the Alertmanager both make.
import type { IncidentEnd, IncidentRecord, IncidentStatus } from '../../../protocols/bus/incident-records.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { IndexEntry } from './incident-index.ts'
import { hashOfTexts } from './incident.ts'
import type { IncidentStore } from './store.ts'

/** Rules and the Alertmanager keep the array of an alert's labels, and pass it again with every update. */
const hashes = new WeakMap<Labels, string>()

export function hashOfLabels(labels: Labels): string {
  return hashes.get(labels) ?? (hashes.set(labels, hashOfTexts(labels)), hashes.get(labels)!)
}

export const withoutEvents = { addedLabels: [], events: [], isShortened: false } as const

export function nextStatus(
  entry: IndexEntry | undefined,
  end: IncidentEnd | null,
  ruleKey = entry?.traits.ruleKey ?? '',
): IncidentStatus {
  // An incident that is first seen when it has ended must win against another node's record of its beginning
  return { version: entry === undefined ? Number(end !== null) : entry.traits.version + 1, ruleKey, end }
}

/** Merges facts into a known incident. `factsOf` returns null if the record has them already. */
export function amend(
  store: IncidentStore,
  entry: IndexEntry,
  factsOf: (record: IncidentRecord) => Partial<IncidentRecord> | null,
): void {
  const record = store.read(entry)
  const facts = record && factsOf(record)
  if (facts !== null) store.put({ ...record!, ...facts }, 'own')
}

/** Null reopens the incident. */
export function setEnd(store: IncidentStore, entry: IndexEntry, end: IncidentEnd | null): void {
  amend(store, entry, () => ({ status: nextStatus(entry, end) }))
}

/** Moves the events of an incident to an earlier one of the same alert. Its id then leads to that one. */
export function markDuplicate(store: IncidentStore, duplicate: IndexEntry, original: IndexEntry): void {
  const record = store.read(duplicate)
  if (record === null) return
  const { firedMs, events, isShortened, addedLabels } = record
  amend(store, original, () => ({ firedMs, events, isShortened, addedLabels }))
  setEnd(store, duplicate, { reason: 'duplicate', atMs: original.startMs })
}
