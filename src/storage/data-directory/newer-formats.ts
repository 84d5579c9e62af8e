// Checks, before a start changes anything, whether the data directory has formats that this program cannot read: those
// of a newer Promhive, or of a build before the first release. It would take such files for damaged ones.
//
// When a release writes anything that the previous one would misread, raise `layoutVersion`, and set `neededVersion`.
// test/compatibility/version.test.ts notices changes of most formats.
import { utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Disk } from '../../core/ports/disk.ts'
import {
  checkSegmentHead,
  recordBytes,
  recordField,
  recordHeadBytes,
  segmentHeadBytes,
  segmentMagic,
  segmentVersion,
} from '../../../cluster/embedded/log-format.ts'
import { listNumbered } from '../../core/ports/foreign-files.ts'
import { snapshotMagic, snapshotVersion } from '../tsdb/head/snapshot.ts'
import { checkSnapshot, oldestSnapshotVersion } from '../tsdb/head/snapshot-read.ts'
import { baseMagic } from '../remote-write/positions-file.ts'

/** The version of layout.json, and thereby of the whole data directory. Each start raises a lower one. */
export const layoutVersion = 4
/** The first release that reads `layoutVersion`. It is written to layout.json, so that older ones can name it. */
export const neededVersion = '0.12.0'
/** The version of takeover.json, which records that the head of a Prometheus has been imported. */
export const takeoverVersion = 2
/** The version of remote-write/places.json, which records how far remote write has sent the log. */
export const placesVersion = 1

/** A larger number is treated as damage, not as a version. */
const versionMax = 1_000
/** Log segments and snapshots begin with a magic number and a version, of four little-endian bytes each. */
const versionOffset = 4
/** "PWB1", the magic number of write batches before the first release. */
const unreleasedBatchMagic = 0x31425750
const littleEndian = true

type BinaryFormat = Readonly<{
  /** How the names of such files begin. */
  prefix: string
  magic: number
  oldestVersion: number
  supportedVersion: number
  /** Returns null if a file is valid, else the problem. */
  check: (bytes: Uint8Array, name: string) => string | null
}>

/**
 * Throws STORAGE_NEWER if files below the directory, ‹data›/promhive, need a newer version, and CONFIG_INVALID if they
 * are older than the first release.
 */
export function refuseNewerFormats(disk: Disk, promhiveDirectory: string): void {
  const refuseIfNewer = (name: string, version: number, supportedVersion: number): void => {
    if (version <= supportedVersion || version > versionMax) return
    const { needs, version: layout } = readJsonObject(disk, `${promhiveDirectory}/layout.json`)
    const namesNewerRelease = typeof needs === 'string' && typeof layout === 'number' && layout > layoutVersion
    const releaseToStart = namesNewerRelease
      ? `Promhive ${needs} or newer`
      : 'the Promhive that wrote it, or a newer one'
    const path = `${promhiveDirectory}/${name}`
    const problem = `it has version ${version} of its format, and this program reads ${supportedVersion}`
    throw new PromhiveError(
      'STORAGE_NEWER',
      `cannot open ${path}: ${problem}. Start ${releaseToStart}; nothing was changed`,
      { path, version, needs },
    )
  }

  const jsonFiles = {
    'layout.json': layoutVersion,
    'takeover.json': takeoverVersion,
    'remote-write/places.json': placesVersion,
  }
  for (const [name, supportedVersion] of Object.entries(jsonFiles)) {
    const { version } = readJsonObject(disk, `${promhiveDirectory}/${name}`)
    if (typeof version === 'number') refuseIfNewer(name, version, supportedVersion)
  }
  const takeoverPath = `${promhiveDirectory}/takeover.json`
  if (readJsonObject(disk, takeoverPath)['version'] === 1) throw unreleasedFormat(takeoverPath)

  const checkBinaryFiles = (directory: string, format: BinaryFormat): void => {
    for (const name of disk.list(`${promhiveDirectory}/${directory}`)) {
      if (!name.startsWith(format.prefix) || name.endsWith('.tmp')) continue
      const path = `${promhiveDirectory}/${directory}/${name}`
      if (readU32(disk, path, 0) !== format.magic) continue
      const version = readU32(disk, path, versionOffset)
      const isSupported = version >= format.oldestVersion && version <= format.supportedVersion
      if (version === 0 || isSupported || hasDamagedVersion(disk.read(path), name, format)) continue
      if (version < format.oldestVersion) throw unreleasedFormat(path)
      refuseIfNewer(`${directory}/${name}`, version, format.supportedVersion)
    }
  }
  checkBinaryFiles('log', {
    prefix: '',
    magic: segmentMagic,
    oldestVersion: 1,
    supportedVersion: segmentVersion,
    check: (bytes, name) => checkSegmentHead(bytes, Number.parseInt(name)),
  })
  for (const name of disk.list(`${promhiveDirectory}/log`)) {
    const path = `${promhiveDirectory}/log/${name}`
    if (hasUnreleasedBatches(disk, path)) throw unreleasedFormat(path)
  }
  for (const shard of listNumbered(disk, `${promhiveDirectory}/shards`))
    checkBinaryFiles(`shards/${shard}`, {
      prefix: 'snapshot-',
      magic: snapshotMagic,
      oldestVersion: oldestSnapshotVersion,
      supportedVersion: snapshotVersion,
      check: checkSnapshot,
    })

  const supportedBase = splitBaseMagic(baseMagic)
  for (const name of disk.list(`${promhiveDirectory}/remote-write`)) {
    if (!name.startsWith('base-')) continue
    const magic = readU32(disk, `${promhiveDirectory}/remote-write/${name}`, 0)
    const { fixedBytes, version } = splitBaseMagic(magic)
    if (fixedBytes === supportedBase.fixedBytes && version < 10)
      refuseIfNewer(`remote-write/${name}`, version, supportedBase.version)
  }
}

function unreleasedFormat(path: string): PromhiveError {
  const problem = 'a build before release 0.1.0 wrote it, and this program does not read its format'
  const remedy = 'Take a snapshot with that build or with Promhive 0.11, and start on the snapshot'
  return new PromhiveError('CONFIG_INVALID', `cannot open ${path}: ${problem}. ${remedy}; nothing was changed`, {
    path,
  })
}

/** Looks at the first record after the segment's table. Segments of version 1 have no packed records. */
function hasUnreleasedBatches(disk: Disk, segment: string): boolean {
  if (readU32(disk, segment, versionOffset) !== 1) return false
  const tableBytes = recordBytes(readU32(disk, segment, segmentHeadBytes + recordField.bodyBytes))
  return (
    tableBytes > 0 && readU32(disk, segment, segmentHeadBytes + tableBytes + recordHeadBytes) === unreleasedBatchMagic
  )
}

/** The magic number of remote write's base files is three fixed bytes, and then the version as one ASCII digit. */
function splitBaseMagic(magic: number): Readonly<{ fixedBytes: number; version: number }> {
  const lastByte = magic >>> 24
  return { fixedBytes: magic & 0xffffff, version: lastByte - '0'.charCodeAt(0) }
}

/**
 * Whether the file's checksum matches once a known version is put back. Then damage has changed that number, not
 * another program.
 */
function hasDamagedVersion(
  file: Uint8Array,
  name: string,
  { oldestVersion, supportedVersion, check }: BinaryFormat,
): boolean {
  const bytes = new Uint8Array(file)
  for (let version = supportedVersion; version >= oldestVersion; version--) {
    new DataView(bytes.buffer).setUint32(versionOffset, version, littleEndian)
    if (check(bytes, name) === null) return true
  }
  return false
}

/** The content of a JSON file. Empty if it is missing or damaged, which is reported by the code that needs the file. */
function readJsonObject(disk: Disk, path: string): Readonly<Record<string, unknown>> {
  const value = unlessUnusable((): unknown => JSON.parse(utf8Text(disk.read(path))))
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
}

/** 0 if the file cannot be read there. */
function readU32(disk: Disk, path: string, position: number): number {
  const bytes = new Uint8Array(Uint32Array.BYTES_PER_ELEMENT)
  // The code that needs the file reports why it is unusable
  unlessUnusable(() => {
    const file = disk.open(path, 'read')
    try {
      file.read(bytes, position)
    } finally {
      file.close()
    }
  })
  return new DataView(bytes.buffer).getUint32(0, littleEndian)
}
