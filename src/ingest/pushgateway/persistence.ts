// The persistence file. It has the format of the original Pushgateway, so that either program can continue with the
// other one's data. Pushes since the file was last written are in a journal next to it, and are synced before they are
// acknowledged. The original Pushgateway would lose them in a crash.
//
//   ‹file›           gob: map[group key]{Labels, Metrics: map[name]{Timestamp, GobbableMetricFamily}}
//   ‹file›.journal   CRC32C of the file to which it belongs, (length, CRC32C, change)… where a change is the gob of a
//                    group, or only its labels if the group was deleted
//
// In a hive, each gob has a second value: a string with the versions of its groups and tombstones (versions.ts), as a
// JSON array. The original Pushgateway and release 0.3 read only the first value.
//
// Gob is Go's binary encoding. A tombstone records that a group was deleted, so that no other node brings it back.
import { Serial } from '../../core/base/serial.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import {
  directoryOf,
  makeDurableDirectory,
  replaceFile,
  replaceFileAsync,
  type Disk,
  type DiskFile,
} from '../../core/ports/disk.ts'
import {
  readPushedFamily,
  valuesOf,
  writePushedFamily,
  type PushedFamily,
} from '../../../protocols/exposition/families.ts'
import { readGob, type GobStruct, type GobValue } from '../../../protocols/gob/gob-read.ts'
import { defineType, gobString, GobWriter } from '../../../protocols/gob/gob-write.ts'
import { groupKey, type GroupLabels } from './grouping.ts'
import { pushFailureName, pushTimeName, timesOf, type Group, type PushStore, type TimedFamily } from './store.ts'
import { initialVersions, type GroupVersions, type VersionedGroup } from './versions.ts'

/** `isReplicated`: whether this is a node of a hive. Otherwise stored versions are ignored. */
export type PersistenceDependencies = Readonly<{ disk: Disk; path: string; logger: Logger; isReplicated?: boolean }>

const utf8 = new TextEncoder()

export class Persistence {
  /** By group key. Loaded and stored with the groups, and changed by replication.ts. Empty outside a hive. */
  readonly versions = new Map<string, GroupVersions>()
  readonly #deps: PersistenceDependencies
  readonly #store: PushStore
  #journal: DiskFile | null = null
  #journalBytes = 0
  /** Whether file and journal lack something that the store has, so that the next write must replace the file. */
  #needsRewrite = false
  /** The content of a damaged file, until it has been copied to another name. */
  #damaged: Uint8Array | null = null
  /** Journal entries for the next write. */
  #queue: Uint8Array[] = []
  /** The write that will take `#queue`; null once it has started, so that later changes schedule another. */
  #nextWrite: Promise<void> | null = null
  /** Writes are carried out one after the other. */
  readonly #writes = new Serial()

  constructor(store: PushStore, deps: PersistenceDependencies) {
    this.#deps = deps
    this.#store = store
  }

  /**
   * Loads the stored groups. Throws only if the files cannot be read: a damaged file is set aside,
   * and a failed write is retried with the next change.
   */
  async open(): Promise<void> {
    const { disk, path, logger } = this.#deps
    const contentOf = (file: string): Uint8Array => (disk.exists(file) ? disk.read(file) : new Uint8Array(0))
    const stored = contentOf(path)
    const changes = contentOf(`${path}.journal`)
    try {
      if (stored.length > 0) this.#load(stored)
    } catch (thrown) {
      this.#damaged = stored
      logger.error(
        { file: path, err: messageOf(thrown) },
        'The persistence file is damaged: starting without its metrics',
      )
    }

    // The checksum of a damaged file cannot match, but the journal has whole groups, which are valid without the file
    const isJournalValid =
      changes.length >= headBytes && (this.#damaged !== null || uint32(changes, 0) === crc32c(stored))
    if (isJournalValid) this.#journalBytes = this.#replay(changes)

    try {
      if (this.#damaged !== null) return await this.#rewrite()
      makeDurableDirectory(disk, directoryOf(path))
      if (isJournalValid) {
        this.#openJournal().truncate(this.#journalBytes)
        await this.#openJournal().sync()
      } else await this.#startJournal(stored)
    } catch (thrown) {
      this.#needsRewrite = true
      logger.error(
        { file: path, err: messageOf(thrown) },
        'The persistence file cannot be written: pushes fail until it can',
      )
    }
  }

  #openJournal(): DiskFile {
    if (this.#journal !== null) return this.#journal
    const { disk, path } = this.#deps
    this.#journal = disk.open(`${path}.journal`, 'append')
    disk.syncDirectory(directoryOf(path))
    return this.#journal
  }

  /**
   * Starts an empty journal for the present content of the file. A journal that belongs to another content is obsolete.
   */
  async #startJournal(stored: Uint8Array): Promise<void> {
    const journal = this.#openJournal()
    journal.truncate(0)
    await journal.writeSynced([uint32Bytes(crc32c(stored))], 0)
    this.#journalBytes = headBytes
  }

  /** Applies one gob to the store: the whole file, or a change from the journal. */
  #load(bytes: Uint8Array): void {
    const { groups, versions } = readGroups(bytes)
    for (const group of groups) {
      if (isDeletion(group)) this.#store.delete(group.labels)
      else this.#store.restore(group)
      // a change that was made outside a hive has no versions, and outdates the stored ones
      this.versions.delete(groupKey(group.labels))
    }
    if (this.#deps.isReplicated === true) for (const [key, one] of versions) this.versions.set(key, one)
  }

  /**
   * Applies the changes in a journal.
   * @returns the size of the complete changes; a crash may have cut off the last one.
   */
  #replay(bytes: Uint8Array): number {
    let at = headBytes
    // Length and checksum take 8 bytes before each change
    while (at + 8 <= bytes.length) {
      const length = uint32(bytes, at)
      const end = at + 8 + length
      if (length === 0 || end > bytes.length || crc32c(bytes, at + 8, end) !== uint32(bytes, at + 4)) break
      this.#load(bytes.subarray(at + 8, end))
      at = end
    }
    if (at < bytes.length)
      this.#deps.logger.warn(
        { path: this.#deps.path, bytes: bytes.length - at },
        'A torn change at the end of the journal was cut off',
      )
    return at
  }

  /**
   * Resolves when the change of a group is durable. Simultaneous changes share a sync.
   * @param group null if it was deleted.
   */
  async changed(labels: GroupLabels, group: Group | null): Promise<void> {
    const versions = this.versions.get(groupKey(labels))
    const change = writeGroups(
      [group ?? { labels, families: new Map(), pushedMs: 0, failedMs: 0 }],
      versions ? [versions] : [],
    )
    this.#queue.push(uint32Bytes(change.length), uint32Bytes(crc32c(change)), change)
    this.#nextWrite ??= this.#writes.run(() => this.#write())
    await this.#nextWrite
  }

  async #write(): Promise<void> {
    const parts = this.#queue
    this.#queue = []
    this.#nextWrite = null
    if (this.#needsRewrite) return this.#rewrite()
    try {
      await this.#openJournal().writeSynced(parts, this.#journalBytes)
    } catch (thrown) {
      this.#needsRewrite = true
      throw thrown
    }
    this.#journalBytes += parts.reduce((sum, part) => sum + part.length, 0)
  }

  /** Writes the file again, and empties the journal. Does nothing if nothing has changed. */
  save(): Promise<void> {
    return this.#writes.run(async () => {
      const { disk, path } = this.#deps
      if (this.#needsRewrite || this.#journalBytes > headBytes || !disk.exists(path)) await this.#rewrite()
    })
  }

  async #rewrite(): Promise<void> {
    const { disk, path } = this.#deps
    makeDurableDirectory(disk, directoryOf(path))
    this.#setAsideDamaged()
    const bytes = writeGroups(this.#store.groups, [...this.versions.values()])
    await replaceFileAsync(disk, { path, draft: `${path}.in_progress` }, (file) => file.writeSynced([bytes], 0))
    // the journal belongs to the previous file until it has been restarted
    this.#needsRewrite = true
    await disk.syncNames(directoryOf(path))
    await this.#startJournal(bytes)
    this.#needsRewrite = false
  }

  /**
   * Keeps a copy of the damaged file under a new name, next to any earlier copies. The file is not renamed, because
   * after a crash a missing file would make the journal look obsolete.
   */
  #setAsideDamaged(): void {
    if (this.#damaged === null) return
    const { disk, path, logger } = this.#deps
    const first = `${directoryOf(path)}/damaged-${path.slice(path.lastIndexOf('/') + 1)}`
    let copy = first
    for (let number = 2; disk.exists(copy); number++) copy = `${first}.${number}`
    replaceFile(disk, copy, this.#damaged)
    this.#damaged = null
    logger.warn({ file: path, copy }, 'The damaged persistence file was set aside')
  }

  async close(): Promise<void> {
    try {
      await this.save()
    } finally {
      this.#journal?.close()
    }
  }
}

/** The journal's header: the checksum of the file. */
const headBytes = 4

function uint32(bytes: Uint8Array, at: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(at)
}

function uint32Bytes(value: number): Uint8Array {
  const bytes = new Uint8Array(4)
  new DataView(bytes.buffer).setUint32(0, value)
  return bytes
}

/** The ids of the types in a gob. Lower ids are reserved for built-in types. */
const types = { groups: 65, group: 66, labels: 67, families: 68, timed: 69, time: 70, family: 71 } as const

/** The journal stores a deletion as a group that has only labels. */
const isDeletion = ({ families, pushedMs, failedMs }: Group): boolean =>
  families.size === 0 && pushedMs === 0 && failedMs === 0

export function writeGroups(groups: readonly Group[], versions: readonly GroupVersions[]): Uint8Array {
  const out = new GobWriter()
  defineType(out, types.groups, { kind: 'map', name: 'GroupingKeyToMetricGroup', key: gobString, elem: types.group })
  const fields = [
    ['Labels', types.labels],
    ['Metrics', types.families],
  ] as const
  defineType(out, types.group, { kind: 'struct', name: 'MetricGroup', fields })
  defineType(out, types.labels, { kind: 'map', name: 'map[string]string', key: gobString, elem: gobString })
  defineType(out, types.families, {
    kind: 'map',
    name: 'NameToTimestampedMetricFamilyMap',
    key: gobString,
    elem: types.timed,
  })
  const timed = [
    ['Timestamp', types.time],
    ['GobbableMetricFamily', types.family],
  ] as const
  defineType(out, types.timed, { kind: 'struct', name: 'TimestampedMetricFamily', fields: timed })
  defineType(out, types.time, { kind: 'opaque', name: 'Time' })
  defineType(out, types.family, { kind: 'opaque', name: 'GobbableMetricFamily' })

  // In a gob struct, uint(1) advances to the next field and uint(0) ends the struct. A map begins with its size
  out.message((into) => {
    into.int(types.groups).uint(0).uint(groups.length)
    for (const group of groups) {
      into.bytes(keyBytes(group.labels)).uint(1).uint(group.labels.size)
      for (const [name, value] of group.labels) into.text(name).text(value)

      const all: [string, PushedFamily, number][] = Array.from(group.families, ([name, { family, timeMs }]) => [
        name,
        family,
        timeMs,
      ])
      // The format stores the group's two push times as further families
      if (!isDeletion(group))
        for (const family of timesOf(group))
          all.push([family.name, family, family.name === pushTimeName ? group.pushedMs : group.failedMs])
      if (all.length > 0) into.uint(1).uint(all.length)
      for (const [name, family, timeMs] of all)
        into.text(name).uint(1).bytes(timeBytes(timeMs)).uint(1).bytes(writePushedFamily(family)).uint(0)
      into.uint(0)
    }
  })

  if (versions.length > 0) out.message((into) => void into.int(gobString).uint(0).text(JSON.stringify(versions)))
  return out.written()
}

/** Names and values, separated by a byte that cannot occur in UTF-8. */
function keyBytes(labels: GroupLabels): Uint8Array {
  const parts = Array.from(labels)
    .flat()
    .map((text) => utf8.encode(text))
  // Starts at −1 because the last part has no separator. The separators are the bytes that are left at 255.
  const out = new Uint8Array(parts.reduce((sum, part) => sum + part.length + 1, -1)).fill(255)
  let at = 0
  for (const part of parts) {
    out.set(part, at)
    at += part.length + 1
  }
  return out
}

/** Go's time.Time: version 1, seconds since the year 1, nanoseconds, minutes from UTC (−1: UTC itself). */
const yearOneSeconds = 62_135_596_800
function timeBytes(ms: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(15))
  const seconds = Math.floor(ms / 1000)
  view.setUint8(0, 1)
  view.setBigInt64(1, BigInt(seconds + yearOneSeconds))
  view.setInt32(9, Math.round((ms - seconds * 1000) * 1e6))
  view.setInt16(13, -1)
  return new Uint8Array(view.buffer)
}

function readTime(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  return (Number(view.getBigInt64(1)) - yearOneSeconds) * 1000 + view.getInt32(9) / 1e6
}

/**
 * The groups and tombstones of a gob. The groups of a single server have no versions, and get them from their push
 * times.
 */
export function readVersionedGroups(bytes: Uint8Array): VersionedGroup[] {
  const { groups, versions } = readGroups(bytes)
  const byKey = new Map(groups.map((group) => [groupKey(group.labels), group]))
  // 0 stands in for the number of the node that made the change, which is unknown.
  for (const [key, group] of byKey) if (!versions.has(key)) versions.set(key, initialVersions(group, 0))
  return Array.from(versions, ([key, one]) => ({ group: byKey.get(key) ?? null, versions: one }))
}

export function readGroups(bytes: Uint8Array): Readonly<{ groups: Group[]; versions: Map<string, GroupVersions> }> {
  const [groups, json = '[]'] = readGob(bytes)
  if (!(groups instanceof Map)) throw new PromhiveError('DECODE', 'it contains no groups of metrics')
  const versions = (JSON.parse(json as string) as GroupVersions[]).map(
    (one) => [groupKey(new Map(one.labels)), one] as const,
  )
  return { groups: Array.from(groups.values(), readGroup), versions: new Map(versions) }
}

function readGroup(value: GobValue): Group {
  const { Labels: labels, Metrics: metrics } = value as GobStruct
  const families = new Map<string, TimedFamily>()
  const times = { [pushTimeName]: 0, [pushFailureName]: 0 }
  for (const [name, timed] of (metrics ?? new Map<GobValue, GobValue>()) as Map<string, GobStruct>) {
    const family = readPushedFamily(timed['GobbableMetricFamily'] as Uint8Array)
    const first = family.metrics[0]
    // The push times are gauges in seconds. Convert them to milliseconds, rounded to a microsecond
    if (Object.hasOwn(times, name))
      times[name as keyof typeof times] = first === undefined ? 0 : Math.round(valuesOf(first).values.gauge * 1e6) / 1e3
    else families.set(name, { family, timeMs: readTime(timed['Timestamp'] as Uint8Array) })
  }
  const sorted = new Map([...(labels as Map<string, string>)].sort(([a], [b]) => (a < b ? -1 : 1)))
  return { labels: sorted, families, pushedMs: times[pushTimeName], failedMs: times[pushFailureName] }
}
