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

const uint32Size = 4
/** The journal's header: the checksum of the file. */
const journalHeaderBytes = uint32Size
/** The header of each change in the journal: its length and its checksum. */
const changeHeaderBytes = 2 * uint32Size
/** In place of the number of the node that made a change. */
const unknownNode = 0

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
  #damagedContent: Uint8Array | null = null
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
    const readOrEmpty = (file: string): Uint8Array => (disk.exists(file) ? disk.read(file) : new Uint8Array(0))
    const stored = readOrEmpty(path)
    const journalContent = readOrEmpty(`${path}.journal`)
    try {
      if (stored.length > 0) this.#load(stored)
    } catch (thrown) {
      this.#damagedContent = stored
      logger.error(
        { file: path, err: messageOf(thrown) },
        'The persistence file is damaged: starting without its metrics',
      )
    }

    // The checksum of a damaged file cannot match, but the journal has whole groups, which are valid without the file
    const isFileDamaged = this.#damagedContent !== null
    const hasHeader = journalContent.length >= journalHeaderBytes
    const isJournalValid = hasHeader && (isFileDamaged || readUint32(journalContent, 0) === crc32c(stored))
    if (isJournalValid) this.#journalBytes = this.#replay(journalContent)

    try {
      if (isFileDamaged) return await this.#rewrite()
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
    await journal.writeSynced([encodeUint32(crc32c(stored))], 0)
    this.#journalBytes = journalHeaderBytes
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
    if (this.#deps.isReplicated === true)
      for (const [key, groupVersions] of versions) this.versions.set(key, groupVersions)
  }

  /**
   * Applies the changes in a journal.
   * @returns the size of the complete changes; a crash may have cut off the last one.
   */
  #replay(bytes: Uint8Array): number {
    let offset = journalHeaderBytes
    while (offset + changeHeaderBytes <= bytes.length) {
      const length = readUint32(bytes, offset)
      const start = offset + changeHeaderBytes
      const end = start + length
      if (length === 0 || end > bytes.length) break
      const checksum = readUint32(bytes, offset + uint32Size)
      if (crc32c(bytes, start, end) !== checksum) break
      this.#load(bytes.subarray(start, end))
      offset = end
    }

    if (offset < bytes.length)
      this.#deps.logger.warn(
        { path: this.#deps.path, bytes: bytes.length - offset },
        'A torn change at the end of the journal was cut off',
      )
    return offset
  }

  /**
   * Resolves when the change of a group is durable. Simultaneous changes share a sync.
   * @param group null if it was deleted.
   */
  async changed(labels: GroupLabels, group: Group | null): Promise<void> {
    const versions = this.versions.get(groupKey(labels))
    const change = writeGroups([group ?? deletionEntry(labels)], versions ? [versions] : [])
    this.#queue.push(encodeUint32(change.length), encodeUint32(crc32c(change)), change)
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
      if (this.#needsRewrite || this.#journalBytes > journalHeaderBytes || !disk.exists(path)) await this.#rewrite()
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
    if (this.#damagedContent === null) return
    const { disk, path, logger } = this.#deps
    const fileName = path.slice(path.lastIndexOf('/') + 1)
    const firstCopy = `${directoryOf(path)}/damaged-${fileName}`
    let copy = firstCopy
    for (let number = 2; disk.exists(copy); number++) copy = `${firstCopy}.${number}`

    replaceFile(disk, copy, this.#damagedContent)
    this.#damagedContent = null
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

function readUint32(bytes: Uint8Array, offset: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(offset)
}

function encodeUint32(value: number): Uint8Array {
  const bytes = new Uint8Array(uint32Size)
  new DataView(bytes.buffer).setUint32(0, value)
  return bytes
}

/** The ids of the types in a gob. Lower ids are reserved for built-in types. */
const typeIds = { groups: 65, group: 66, labels: 67, families: 68, timed: 69, time: 70, family: 71 } as const

// In a gob struct, each field is preceded by its distance from the previous field, and 0 ends the struct.
const nextField = 1
const endOfStruct = 0
/** Follows the type id in a gob message whose value is not a struct. */
const notStruct = 0

/** The journal stores a deletion as a group that has only labels. */
const deletionEntry = (labels: GroupLabels): Group => ({ labels, families: new Map(), pushedMs: 0, failedMs: 0 })
const isDeletion = ({ families, pushedMs, failedMs }: Group): boolean =>
  families.size === 0 && pushedMs === 0 && failedMs === 0

export function writeGroups(groups: readonly Group[], versions: readonly GroupVersions[]): Uint8Array {
  const out = new GobWriter()
  defineTypes(out)

  // A map begins with its size.
  out.message((into) => {
    into.int(typeIds.groups).uint(notStruct).uint(groups.length)
    for (const group of groups) {
      into.bytes(encodeGroupKey(group.labels))
      into.uint(nextField).uint(group.labels.size)
      for (const [name, value] of group.labels) into.text(name).text(value)

      const families = storedFamilies(group)
      if (families.length > 0) into.uint(nextField).uint(families.length)
      for (const { name, family, timeMs } of families) {
        into.text(name)
        into.uint(nextField).bytes(encodeTime(timeMs))
        into.uint(nextField).bytes(writePushedFamily(family))
        into.uint(endOfStruct)
      }
      into.uint(endOfStruct)
    }
  })

  if (versions.length > 0)
    out.message((into) => void into.int(gobString).uint(notStruct).text(JSON.stringify(versions)))
  return out.written()
}

/** The families of a group, followed by its two push times, which the format stores as further families. */
function storedFamilies(group: Group): (TimedFamily & Readonly<{ name: string }>)[] {
  const families = Array.from(group.families, ([name, { family, timeMs }]) => ({ name, family, timeMs }))
  if (isDeletion(group)) return families
  for (const family of timesOf(group)) {
    const timeMs = family.name === pushTimeName ? group.pushedMs : group.failedMs
    families.push({ name: family.name, family, timeMs })
  }
  return families
}

/** Describes the Go types of the original Pushgateway, with which every gob begins. */
function defineTypes(out: GobWriter): void {
  defineType(out, typeIds.groups, {
    kind: 'map',
    name: 'GroupingKeyToMetricGroup',
    key: gobString,
    elem: typeIds.group,
  })
  const fields = [
    ['Labels', typeIds.labels],
    ['Metrics', typeIds.families],
  ] as const
  defineType(out, typeIds.group, { kind: 'struct', name: 'MetricGroup', fields })
  defineType(out, typeIds.labels, { kind: 'map', name: 'map[string]string', key: gobString, elem: gobString })
  defineType(out, typeIds.families, {
    kind: 'map',
    name: 'NameToTimestampedMetricFamilyMap',
    key: gobString,
    elem: typeIds.timed,
  })
  const timed = [
    ['Timestamp', typeIds.time],
    ['GobbableMetricFamily', typeIds.family],
  ] as const
  defineType(out, typeIds.timed, { kind: 'struct', name: 'TimestampedMetricFamily', fields: timed })
  defineType(out, typeIds.time, { kind: 'opaque', name: 'Time' })
  defineType(out, typeIds.family, { kind: 'opaque', name: 'GobbableMetricFamily' })
}

/** This byte cannot occur in UTF-8. */
const keySeparator = 255

/** The key of a group in the file: names and values, with `keySeparator` between them. */
function encodeGroupKey(labels: GroupLabels): Uint8Array {
  const parts = Array.from(labels)
    .flat()
    .map((text) => utf8.encode(text))
  const textBytes = parts.reduce((sum, part) => sum + part.length, 0)
  const separatorCount = parts.length - 1

  // The parts overwrite all bytes but the separators.
  const out = new Uint8Array(textBytes + separatorCount).fill(keySeparator)
  let offset = 0
  for (const part of parts) {
    out.set(part, offset)
    offset += part.length + 1
  }
  return out
}

/** The positions of the fields in the binary form of Go's time.Time, whose seconds count from the year 1. */
const timeOffsets = { version: 0, seconds: 1, nanoseconds: 9, zoneMinutes: 13, end: 15 } as const
const timeVersion = 1
const utcZoneMinutes = -1
const secondsBeforeUnixEpoch = 62_135_596_800

function encodeTime(timeMs: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(timeOffsets.end))
  const seconds = Math.floor(timeMs / 1000)
  view.setUint8(timeOffsets.version, timeVersion)
  view.setBigInt64(timeOffsets.seconds, BigInt(seconds + secondsBeforeUnixEpoch))
  view.setInt32(timeOffsets.nanoseconds, Math.round((timeMs - seconds * 1000) * 1e6))
  view.setInt16(timeOffsets.zoneMinutes, utcZoneMinutes)
  return new Uint8Array(view.buffer)
}

function readTime(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const unixSeconds = Number(view.getBigInt64(timeOffsets.seconds)) - secondsBeforeUnixEpoch
  return unixSeconds * 1000 + view.getInt32(timeOffsets.nanoseconds) / 1e6
}

/**
 * The groups and tombstones of a gob. The groups of a single server have no versions, and get them from their push
 * times.
 */
export function readVersionedGroups(bytes: Uint8Array): VersionedGroup[] {
  const { groups, versions } = readGroups(bytes)
  const byKey = new Map(groups.map((group) => [groupKey(group.labels), group]))
  for (const [key, group] of byKey) if (!versions.has(key)) versions.set(key, initialVersions(group, unknownNode))
  return Array.from(versions, ([key, groupVersions]) => ({ group: byKey.get(key) ?? null, versions: groupVersions }))
}

export function readGroups(bytes: Uint8Array): Readonly<{ groups: Group[]; versions: Map<string, GroupVersions> }> {
  const [groups, versionsJson = '[]'] = readGob(bytes)
  if (!(groups instanceof Map)) throw new PromhiveError('DECODE', 'it contains no groups of metrics')
  const versionList = JSON.parse(versionsJson as string) as GroupVersions[]
  const versionsByKey = new Map(versionList.map((versions) => [groupKey(new Map(versions.labels)), versions]))
  return { groups: Array.from(groups.values(), readGroup), versions: versionsByKey }
}

function readGroup(value: GobValue): Group {
  const { Labels: labels, Metrics: metrics } = value as GobStruct
  const families = new Map<string, TimedFamily>()
  let pushedMs = 0
  let failedMs = 0
  const timedByName = (metrics ?? new Map<GobValue, GobValue>()) as Map<string, GobStruct>
  for (const [name, timed] of timedByName) {
    const family = readPushedFamily(timed['GobbableMetricFamily'] as Uint8Array)
    if (name === pushTimeName) pushedMs = readPushTimeMs(family)
    else if (name === pushFailureName) failedMs = readPushTimeMs(family)
    else families.set(name, { family, timeMs: readTime(timed['Timestamp'] as Uint8Array) })
  }

  const sortedLabels = new Map([...(labels as Map<string, string>)].sort(([a], [b]) => (a < b ? -1 : 1)))
  return { labels: sortedLabels, families, pushedMs, failedMs }
}

/** A push time is a gauge in seconds. Returns it in milliseconds, rounded to a microsecond; 0 if it is missing. */
function readPushTimeMs({ metrics: [metric] }: PushedFamily): number {
  if (metric === undefined) return 0
  return Math.round(valuesOf(metric).values.gauge * 1e6) / 1e3
}
