// What users have chosen for the status page, as records that the nodes of a hive share.
import { SharedRecords, type RecordKind, type RecordsDependencies } from '../../../cluster/shared-state/records.ts'
import {
  destinationKinds,
  type DestinationKind,
  type StatusPageSettings,
} from '../../../protocols/http/availability/status-page.ts'
import { count, flag, list, object, text, textOf, type Shape } from '../../core/base/shape.ts'
import { dayMs } from '../../core/base/time/units.ts'

/** `version` is the time of the last change. A removed record has no content. */
export type Versioned = Readonly<{ id: string; version: number; isRemoved: boolean }>

/** '' and false mean that the page is not published there. */
export type Destinations = Readonly<{ listen: string; directory: string; bucket: boolean }>

export type SettingsRecord = Versioned & StatusPageSettings & Destinations & Readonly<{ feedId: string }>

export type CheckName = Readonly<{
  job: string
  instance: string
  team: string
  /** A hash, because an address may contain a secret. */
  addressHash: string
  /**
   * The labels in which the target differs from its namesakes: those with its `job` and `instance`, and another team or
   * address. Only these labels tell targets apart, so that any other can change. A value is '' for a missing label.
   */
  distinctions: readonly Readonly<{ name: string; value: string }>[]
}>

/** The labels that a target had at `chosenMs`. It may have been renamed since, and another may have them now. */
export type ChosenCheck = CheckName & Readonly<{ chosenMs: number }>

export type ServiceRecord = Versioned & Readonly<{ name: string; addedMs: number; checks: readonly ChosenCheck[] }>

/**
 * One text of a note. Each is a record, so that updates on both sides of a partition are kept.
 * `noteId` is the id of the note's first text, which alone has `services`.
 */
export type UpdateRecord = Versioned &
  Readonly<{ noteId: string; atMs: number; text: string; services: readonly string[]; endsNote: boolean }>

/** A destination that may have files of a node. `problem` is '' unless the last attempt has failed. */
export type UsedDestination = Readonly<{ kind: DestinationKind; address: string; problem: string }>

/** Only its own node changes it. The id is the node's number, and 0 outside a hive. */
export type NodeRecord = Versioned & Readonly<{ destinations: readonly UsedDestination[] }>

/** What one node knows of whose page is at a destination (publishing/ownership.ts). */
export type MarkRecord = Versioned & Readonly<{ place: string; marks: readonly string[]; hasYielded: boolean }>

/** A node that was down for longer may bring a removed record back. */
const tombstoneMs = 400 * dayMs
/** Far more than the limits allow, so only old tombstones are forgotten for it. */
const recordsMax = 5_000

/** Also the names of badges, so they must be safe as names of files. */
export const isServiceId = (id: string): boolean => /^[a-z\d][a-z\d-]{0,60}$/.test(id)

const versioned = { id: text, version: count, isRemoved: flag }
const settingsShape = object({
  ...versioned,
  title: text,
  link: text,
  logo: text,
  timezone: text,
  feedId: text,
  listen: text,
  directory: text,
  bucket: flag,
})
const checkShape = object({
  job: text,
  instance: text,
  team: text,
  addressHash: text,
  distinctions: list(object({ name: text, value: text })),
  chosenMs: count,
})
const serviceShape = object({
  ...versioned,
  id: textOf(isServiceId, 'the id of a service'),
  name: text,
  addedMs: count,
  checks: list(checkShape),
})
const updateShape = object({ ...versioned, noteId: text, atMs: count, text, services: list(text), endsNote: flag })
const kindShape = textOf((kind) => destinationKinds.some((known) => known === kind), 'a kind of destination')
const nodeShape = object({
  ...versioned,
  destinations: list(object({ kind: kindShape as Shape<DestinationKind>, address: text, problem: text })),
})
const markShape = object({ ...versioned, place: text, marks: list(text), hasYielded: flag })

function kindOf<R extends Versioned>(key: string, shape: Shape<R>): RecordKind<R> {
  const content = (record: R): string => JSON.stringify(shape(record, ''))
  return {
    key,
    shape,
    idOf: ({ id }) => id,
    supersedes: (record, known) =>
      record.version === known.version ? content(record) > content(known) : record.version > known.version,
    expiresMs: ({ isRemoved, version }) => (isRemoved ? version + tombstoneMs : Number.MAX_SAFE_INTEGER),
    countMax: recordsMax,
  }
}

export class VersionedRecords<R extends Versioned> extends SharedRecords<R> {
  /** Called when another node has changed a record. */
  onMerge: () => void = () => {}
  readonly #nowMs: () => number

  constructor(key: string, shape: Shape<R>, deps: RecordsDependencies) {
    super(kindOf(key, shape), deps)
    this.#nowMs = () => deps.clock.nowMs()
  }

  /** Those that are not removed. */
  present(): R[] {
    return [...this.values()].filter(({ isRemoved }) => !isRemoved)
  }

  /** The version rises even if this node's clock is behind. */
  save(record: Omit<R, 'version'>): void {
    this.saveAll([record])
  }

  saveAll(records: readonly Omit<R, 'version'>[]): void {
    const versionOf = (id: string): number => Math.max(Math.floor(this.#nowMs()), (this.get(id)?.version ?? 0) + 1)
    this.put(records.map((record) => ({ ...record, version: versionOf(record.id) }) as R))
  }

  override merge(data: Uint8Array): void {
    const before = new Set(this.values())
    super.merge(data)
    if (this.values().some((record) => !before.has(record))) this.onMerge()
  }
}

export type StatusPageRecords = Readonly<{
  settings: VersionedRecords<SettingsRecord>
  services: VersionedRecords<ServiceRecord>
  updates: VersionedRecords<UpdateRecord>
  nodes: VersionedRecords<NodeRecord>
  marks: VersionedRecords<MarkRecord>
}>

export function openStatusPageRecords(
  dataDirectory: string,
  ports: Omit<RecordsDependencies, 'path'>,
): StatusPageRecords {
  const open = <R extends Versioned>(folder: string, key: string, shape: Shape<R>): VersionedRecords<R> =>
    new VersionedRecords(key, shape, { ...ports, path: `${dataDirectory}/${folder}/${key}.json` })
  return {
    settings: open<SettingsRecord>('shared', 'status-page', settingsShape),
    services: open<ServiceRecord>('shared', 'status-page-services', serviceShape),
    updates: open<UpdateRecord>('shared', 'status-page-notes', updateShape),
    // These are not in backups, because a restored server has published nothing yet
    nodes: open<NodeRecord>('promhive', 'status-page-nodes', nodeShape),
    marks: open<MarkRecord>('promhive', 'status-page-marks', markShape),
  }
}

/** False until somebody has used the status page. */
export const isInUse = (records: StatusPageRecords): boolean => Object.values(records).some(({ size }) => size > 0)
