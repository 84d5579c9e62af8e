// Holds the records of all rules, including those that other nodes of a hive evaluate. A record is the stored state of
// a rule, and the only way in which it gets its alerts back after a restart, a reload, a move or a restore.
//
//   identity   a rule's tenant, kind, name and labels. Rules with the same identity are namesakes
//   place      its file, its group, and its position among the namesakes in that group
//   address    its identity, its place, and the hash of its expression
//   entry      a packed record with an address, an id that is unique among namesakes, and a version, which is a time
//
// Records are matched to rules by identity. Expression and place only break ties, so a rule keeps its alerts when it is
// edited or moved. The node that evaluates a rule writes its record. If two nodes do, the higher version wins, and the
// rule merges the winner into its own alerts. The writer of the losing version adds its firing alerts to the winner
// (alert-versions.ts).
import {
  packRecord,
  unpackRecord,
  type RecordEntry,
  type RuleAddress,
  type RuleRecord,
} from '../../../protocols/bus/rule-records.ts'
import { labelsHash } from '../../core/base/xxhash64.ts'
import { finishSteps, type Steps } from '../../core/base/steps.ts'
import { mergePairs } from '../../core/model/label-changes.ts'
import type { Labels } from '../../core/model/labels.ts'
import { withoutTargetSettings } from '../../core/model/targets/target-series.ts'
import { withLostAlerts } from './alert-versions.ts'
import type { RuleGroup, RuleOptions } from './options.ts'

export type RecordsDependencies = Readonly<{
  /** Stores an entry, and sends it to the other nodes. */
  publish: (entry: RecordEntry) => void
  /** Whether other nodes evaluate rules too, possibly with another configuration. */
  isShared: boolean
}>

/** The rules and records with one identity. */
type Namesakes = {
  rules: RuleAddress[]
  /** The places of the rules in the previous configuration. */
  formerPlaces: ReadonlySet<string>
  /** By id. */
  readonly entries: Map<number, RecordEntry>
  /** The id of each rule's record, by place; null if it must be determined again. */
  ids: Map<string, number> | null
}

/** Above this size, a record has no annotations. The next evaluation that returns an alert expands them again. */
const annotatedBytesMax = 8 << 20
/** A larger record stays in memory, and is neither stored nor sent. Nodes accept twice this size in one request. */
const publishedBytesMax = 32 << 20

/** Limits the records of removed rules, which are kept in case a rule returns in another group. */
const removedBytesMax = 8 << 20

/** A hash of 53 bits, so that a number holds it exactly. */
export const hashOf = (texts: readonly string[]): number => Number(labelsHash(texts) >> 11n)

export function identityOf({ owner = [], labels }: RuleGroup, rule: RuleOptions): string {
  return JSON.stringify([owner, rule.kind, rule.name, mergePairs(labels, withoutTargetSettings(rule.labels))])
}

type Identity = Readonly<{ owner: Labels; name: string; labels: Labels }>
const identityCache = new WeakMap<RuleAddress, Identity>()

export function parseIdentity(address: RuleAddress): Identity {
  if (!identityCache.has(address)) {
    const [owner, , name, labels] = JSON.parse(address.identity) as [Labels, string, string, Labels]
    identityCache.set(address, { owner, name, labels })
  }
  return identityCache.get(address)!
}

/** Each reload needs the addresses of all rules, and most groups are unchanged. */
const addressCache = new WeakMap<RuleGroup, Readonly<{ name: string; addresses: readonly RuleAddress[] }>>()

/** @param name of the group, the same on all nodes. */
export function addressesOf(group: RuleGroup, name: string): readonly RuleAddress[] {
  return finishSteps(addressSteps(group, name))
}

/** Like `addressesOf`, but yields after each rule, so that other work can run in between. */
export function* addressSteps(group: RuleGroup, name: string): Steps<readonly RuleAddress[]> {
  const cached = addressCache.get(group)
  if (cached?.name === name) return cached.addresses

  const counts = new Map<string, number>()
  const addresses: RuleAddress[] = []
  for (const rule of group.rules) {
    const identity = identityOf(group, rule)
    const position = counts.get(identity) ?? 0
    counts.set(identity, position + 1)
    addresses.push({ identity, place: `${name};${position}`, exprHash: hashOf([rule.expr]) })
    yield
  }
  addressCache.set(group, { name, addresses })
  return addresses
}

/** Positive if `a` is newer. With equal versions, the bytes decide, so that all nodes choose the same entry. */
function compareVersions(a: RecordEntry, b: RecordEntry): number {
  return a.version - b.version || Buffer.compare(a.body, b.body)
}

export class RuleRecords {
  readonly #deps: RecordsDependencies
  readonly #byIdentity = new Map<string, Namesakes>()
  /** Entries with firing alerts that this process has written. */
  readonly #writtenWithFiring = new WeakSet<RecordEntry>()
  /** Entries of recording rules that have failed to write samples; see `incompleteUntilMs` of `write`. */
  readonly #incomplete = new Set<RecordEntry>()
  /** The records of rules that reloads have removed, the latest first. */
  #removed: RecordEntry[] = []

  constructor(deps: RecordsDependencies = { publish: () => {}, isShared: false }) {
    this.#deps = deps
  }

  /** Sets the rules of all groups, including those of other nodes. */
  configure(rules: readonly RuleAddress[]): void {
    const usedBefore = this.#usedEntries()
    for (const namesakes of this.#byIdentity.values())
      Object.assign(namesakes, {
        formerPlaces: new Set(namesakes.rules.map(({ place }) => place)),
        rules: [],
        ids: null,
      })
    for (const rule of rules) this.#namesakes(rule).rules.push(rule)
    this.#retainRemoved(usedBefore)
  }

  /** Keeps the most recently removed rules' records up to `removedBytesMax`, and deletes the others. */
  #retainRemoved(usedBefore: ReadonlySet<RecordEntry>): void {
    const used = this.#usedEntries()

    // A group writes its records once more when it stops, so each is looked up again. Deleted ones are left out.
    const currentVersions = (entries: readonly RecordEntry[]): RecordEntry[] =>
      entries
        .map(({ identity, id }) => this.#byIdentity.get(identity)?.entries.get(id))
        .filter((entry) => entry !== undefined)
    const removed = new Set(currentVersions([...usedBefore, ...this.#removed])).difference(used)

    let bytes = 0
    for (const entry of removed) {
      bytes += entry.body.length
      if (bytes > removedBytesMax) this.#delete(entry)
    }
    this.#removed = currentVersions([...removed])
  }

  /** The records of the configured rules. */
  #usedEntries(): Set<RecordEntry> {
    const used = new Set<RecordEntry>()
    for (const namesakes of this.#byIdentity.values())
      for (const id of this.#idsByPlace(namesakes).values())
        if (namesakes.entries.has(id)) used.add(namesakes.entries.get(id)!)
    return used
  }

  #delete(entry: RecordEntry): void {
    this.#namesakes(entry).entries.delete(entry.id)
    this.#incomplete.delete(entry)
  }

  /** The records of the recording rules whose series are incomplete for a query at this time. */
  incompleteAt(timeMs: number): RecordEntry[] {
    return [...this.#incomplete].filter(({ incompleteUntilMs }) => timeMs < incompleteUntilMs!)
  }

  /** The records of a rule, and of other rules with its tenant, name and labels. */
  entriesOf(group: RuleGroup, rule: RuleOptions): RecordEntry[] {
    return [...(this.#byIdentity.get(identityOf(group, rule))?.entries.values() ?? [])]
  }

  get hasRules(): boolean {
    return this.#byIdentity.values().some(({ rules }) => rules.length > 0)
  }

  /**
   * The rule's entry; undefined if there is none.
   * @param id the id of the rule's record; null to find the record by the rule's address.
   */
  find(rule: RuleAddress, id: number | null): RecordEntry | undefined {
    const namesakes = this.#namesakes(rule)
    const recordId = id ?? this.#idsByPlace(namesakes).get(rule.place)
    return recordId === undefined ? undefined : namesakes.entries.get(recordId)
  }

  /** Whether a rule of the current configuration has this record. */
  isContinued(rule: RuleAddress, id: number | null): boolean {
    const usedIds = this.#idsByPlace(this.#namesakes(rule)).values()
    return usedIds.some((usedId) => usedId === id)
  }

  /**
   * Stores a new version of a rule's record, and publishes it.
   * @param id null for the first record of a rule.
   * @param incompleteUntilMs until when queries lack samples of this recording rule, because it has failed; 0 if none
   * do.
   */
  write(rule: RuleAddress, id: number | null, record: RuleRecord, incompleteUntilMs = 0): RecordEntry {
    const namesakes = this.#namesakes(rule)
    id ??= this.#newId(namesakes, rule)

    let body = packRecord(record)
    if (body.length > annotatedBytesMax)
      body = packRecord({
        ...record,
        alerts: record.alerts.map((alert) => ({ ...alert, annotations: [], replaced: undefined })),
      })

    // The version is the time of the evaluation, but always higher than the previous one
    const version = Math.max(record.slotMs, (namesakes.entries.get(id)?.version ?? 0) + 1)
    const entry: RecordEntry = {
      kind: 'record',
      ...rule,
      id,
      version,
      body,
      ...(incompleteUntilMs > 0 && { incompleteUntilMs }),
    }

    this.#put(namesakes, entry)
    if (record.alerts.some(({ state }) => state === 'firing')) this.#writtenWithFiring.add(entry)
    if (body.length <= publishedBytesMax) this.#deps.publish(entry)
    return entry
  }

  /** Takes an entry from the disk or from another node. Returns whether it is newer than the stored one. */
  merge(entry: RecordEntry): boolean {
    const namesakes = this.#namesakes(entry)
    const stored = namesakes.entries.get(entry.id)
    if (stored !== undefined && compareVersions(entry, stored) <= 0) return false

    // A new record or a changed address may change which rule gets which record
    if (stored?.place !== entry.place || stored.exprHash !== entry.exprHash) namesakes.ids = null
    this.#put(namesakes, entry)
    if (stored !== undefined && this.#writtenWithFiring.has(stored)) this.#restoreLostAlerts(stored, entry)
    return true
  }

  /** Writes a new version of the winning entry if it lacks firing alerts of `loser`, which this process wrote. */
  #restoreLostAlerts(loser: RecordEntry, winner: RecordEntry): void {
    const { identity, place, exprHash, id, incompleteUntilMs } = winner
    const record = withLostAlerts(unpackRecord(winner.body), unpackRecord(loser.body))
    if (record !== null) this.write({ identity, place, exprHash }, id, record, incompleteUntilMs)
  }

  /** The entries that belong on the disk and on other nodes. */
  published(): RecordEntry[] {
    const allEntries = this.#byIdentity.values().flatMap(({ entries }) => entries.values())
    return allEntries.filter((entry) => entry.body.length <= publishedBytesMax).toArray()
  }

  /**
   * Forgets the records of removed rules that were last written before this time. Each node does so itself, without
   * deletion markers.
   */
  sweep(beforeMs: number): void {
    const used = this.#usedEntries()
    this.#removed = this.#removed.filter(({ version }) => version >= beforeMs)
    for (const [identity, namesakes] of this.#byIdentity) {
      for (const entry of namesakes.entries.values())
        if (!used.has(entry) && entry.version < beforeMs) this.#delete(entry)
      if (namesakes.entries.size === 0 && namesakes.rules.length === 0) this.#byIdentity.delete(identity)
    }
  }

  /** The rules and records with this identity. Creates an empty set of them if there is none. */
  #namesakes({ identity }: RuleAddress): Namesakes {
    return this.#byIdentity.getOrInsertComputed(identity, () => ({
      rules: [],
      formerPlaces: new Set(),
      entries: new Map(),
      ids: null,
    }))
  }

  #put({ entries }: Namesakes, entry: RecordEntry): void {
    const replaced = entries.get(entry.id) ?? entry
    this.#incomplete.delete(replaced)
    entries.set(entry.id, entry)
    if (entry.incompleteUntilMs !== undefined) this.#incomplete.add(entry)
  }

  /** Nodes that begin a record for the same rule choose the same id. */
  #newId(namesakes: Namesakes, { place, exprHash }: RuleAddress): number {
    const ids = this.#idsByPlace(namesakes)
    let id = ids.get(place) ?? hashOf([place, String(exprHash)])
    // Skips ids that the records of namesakes have taken
    while (!ids.has(place) && namesakes.entries.has(id)) id--
    ids.set(place, id)
    return id
  }

  /**
   * Returns the id of each rule's record, by place. Pairs rules and records, the most similar ones first. No record
   * goes to two rules, because one would resolve the other's alerts.
   */
  #idsByPlace(namesakes: Namesakes): Map<string, number> {
    if (namesakes.ids !== null) return namesakes.ids

    const ids = new Map<string, number>()
    namesakes.ids = ids
    // The newest first
    const unpaired = new Set([...namesakes.entries.values()].sort((a, b) => b.version - a.version || a.id - b.id))
    const pairBy = (keyOf: (address: RuleAddress) => unknown): void => {
      if (unpaired.size === 0) return
      const candidates = Map.groupBy(unpaired, keyOf)
      for (const rule of namesakes.rules) {
        if (ids.has(rule.place)) continue
        const entry = candidates.get(keyOf(rule))?.shift()
        if (entry === undefined) continue
        ids.set(rule.place, entry.id)
        unpaired.delete(entry)
      }
    }

    pairBy(({ place, exprHash }) => `${exprHash};${place}`)
    pairBy(({ exprHash }) => exprHash)
    pairBy(({ place }) => place)

    // In a hive, a record of an unknown place may belong to a rule that only other nodes have
    for (const entry of unpaired)
      if (this.#deps.isShared && !namesakes.formerPlaces.has(entry.place)) unpaired.delete(entry)
    // With one key for all, the remaining rules take any remaining record
    pairBy(() => 'any')
    return ids
  }
}
