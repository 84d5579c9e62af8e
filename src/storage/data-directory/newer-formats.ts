// Checks, before a start changes anything, whether a newer Promhive has written to the data directory.
// An older version would take the new files for damaged ones and rename them.
//
// To change a format so that released versions cannot read it, raise the version of the file and `layoutVersion`, and
// set `neededVersion`. A test (test/compatibility/version.test.ts) fails if a format changes while the version in
// package.json does not.
import { utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { checkSegmentHead, segmentMagic, segmentVersion } from '../../../cluster/embedded/log-format.ts'
import { listNumbered } from '../../core/ports/foreign-files.ts'
import { snapshotMagic, snapshotVersion } from '../tsdb/head/snapshot.ts'
import { checkSnapshot } from '../tsdb/head/snapshot-read.ts'
import { baseMagic } from '../remote-write/positions-file.ts'

/**
 * Newest version of layout.json, and thereby of the whole data directory, without dense blocks. A directory gets
 * version 2 only when its hive splits shards, or its log may have replica tags, which say from which server of an HA
 * pair a series comes (src/core/model/senders/replica-tag.ts). So earlier releases still open all other directories.
 */
export const layoutVersion = 2
/**
 * The first release that can read the files of this one. It is written to layout.json, so that older versions can name
 * it.
 */
export const neededVersion = '0.2.0'
/** Replaces both values while a directory has dense blocks: those in Promhive's own, smaller format (dense-mark.ts). */
export const denseLayout = { version: 3, needs: '0.8.0' } as const
/** The version of takeover.json, which records that the head of a Prometheus has been imported. */
export const takeoverVersion = 2
/** The version of remote-write/places.json, which records how far remote write has sent the log. */
export const placesVersion = 1

/** A larger number is treated as damage, not as a version. */
const versionMax = 1_000
/** Log segments and snapshots begin with a magic number and a version, of four little-endian bytes each. */
const versionOffset = 4
const headerBytes = 8
const littleEndian = true

type BinaryFormat = Readonly<{
  /** How the names of such files begin. */
  prefix: string
  magic: number
  supportedVersion: number
  /** Returns null if a file is valid, else the problem. */
  check: (bytes: Uint8Array, name: string) => string | null
}>

/** Throws STORAGE_NEWER if files below the directory, ‹data›/promhive, need a newer version. */
export function refuseNewerFormats(disk: Disk, promhiveDirectory: string): void {
  const refuseIfNewer = (name: string, version: number, supportedVersion: number): void => {
    if (version <= supportedVersion || version > versionMax) return
    const { needs } = readJsonObject(disk, `${promhiveDirectory}/layout.json`)
    const namesNewerRelease = typeof needs === 'string' && needs !== neededVersion && needs !== denseLayout.needs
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
    'layout.json': denseLayout.version,
    'takeover.json': takeoverVersion,
    'remote-write/places.json': placesVersion,
  }
  for (const [name, supportedVersion] of Object.entries(jsonFiles)) {
    const { version } = readJsonObject(disk, `${promhiveDirectory}/${name}`)
    if (typeof version === 'number') refuseIfNewer(name, version, supportedVersion)
  }

  const checkBinaryFiles = (directory: string, format: BinaryFormat): void => {
    for (const name of disk.list(`${promhiveDirectory}/${directory}`)) {
      if (!name.startsWith(format.prefix) || name.endsWith('.tmp')) continue
      const path = `${promhiveDirectory}/${directory}/${name}`
      const { magic, version } = readHeader(disk, path)
      if (magic !== format.magic || version <= format.supportedVersion) continue
      if (!hasDamagedVersion(disk.read(path), name, format))
        refuseIfNewer(`${directory}/${name}`, version, format.supportedVersion)
    }
  }
  checkBinaryFiles('log', {
    prefix: '',
    magic: segmentMagic,
    supportedVersion: segmentVersion,
    check: (bytes, name) => checkSegmentHead(bytes, Number.parseInt(name)),
  })
  for (const shard of listNumbered(disk, `${promhiveDirectory}/shards`))
    checkBinaryFiles(`shards/${shard}`, {
      prefix: 'snapshot-',
      magic: snapshotMagic,
      supportedVersion: snapshotVersion,
      check: checkSnapshot,
    })

  const supportedBase = splitBaseMagic(baseMagic)
  for (const name of disk.list(`${promhiveDirectory}/remote-write`)) {
    if (!name.startsWith('base-')) continue
    const { magic } = readHeader(disk, `${promhiveDirectory}/remote-write/${name}`)
    const { fixedBytes, version } = splitBaseMagic(magic)
    if (fixedBytes === supportedBase.fixedBytes && version < 10)
      refuseIfNewer(`remote-write/${name}`, version, supportedBase.version)
  }
}

/** The magic number of remote write's base files is three fixed bytes, and then the version as one ASCII digit. */
function splitBaseMagic(magic: number): Readonly<{ fixedBytes: number; version: number }> {
  const lastByte = magic >>> 24
  return { fixedBytes: magic & 0xffffff, version: lastByte - '0'.charCodeAt(0) }
}

/**
 * Whether the file's checksum matches once a known version is put back. Then damage has changed that number, not a
 * newer program.
 */
function hasDamagedVersion(file: Uint8Array, name: string, { supportedVersion, check }: BinaryFormat): boolean {
  const bytes = new Uint8Array(file)
  for (let version = supportedVersion; version >= 1; version--) {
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

/** Both numbers are 0 if the file cannot be read. */
function readHeader(disk: Disk, path: string): Readonly<{ magic: number; version: number }> {
  const bytes = new Uint8Array(headerBytes)
  // The code that needs the file reports why it is unusable
  unlessUnusable(() => {
    const file = disk.open(path, 'read')
    try {
      file.read(bytes, 0)
    } finally {
      file.close()
    }
  })
  const view = new DataView(bytes.buffer)
  return { magic: view.getUint32(0, littleEndian), version: view.getUint32(versionOffset, littleEndian) }
}
