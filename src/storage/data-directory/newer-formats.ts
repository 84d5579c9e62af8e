// Checks, before a start changes anything, whether a newer Promhive has written to the data directory.
// An older version would take the new files for damaged ones and rename them.
//
// To change a format so that released versions cannot read it, raise the version of the file and `layoutVersion`, and
// set `neededVersion`. A test (test/compatibility/version.test.ts) fails if a format changes while the version in
// package.json does not.
import { utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { ifUsable } from '../../core/base/file-errors.ts'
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

/** Throws STORAGE_NEWER if files below the directory, ‹data›/promhive, need a newer version. */
export function refuseNewerFormats(disk: Disk, promhiveDirectory: string): void {
  const refuseIfNewer = (name: string, version: number, known: number): void => {
    if (version <= known || version > versionMax) return
    const { needs } = jsonOf(disk, `${promhiveDirectory}/layout.json`)
    const wanted =
      typeof needs === 'string' && needs !== neededVersion && needs !== denseLayout.needs
        ? `Promhive ${needs} or newer`
        : 'the Promhive that wrote it, or a newer one'
    const path = `${promhiveDirectory}/${name}`
    throw new PromhiveError(
      'STORAGE_NEWER',
      `cannot open ${path}: it has version ${version} of its format, and this program reads ${known}. Start ${wanted}; nothing was changed`,
      { path, version, needs },
    )
  }

  const jsonFiles = {
    'layout.json': denseLayout.version,
    'takeover.json': takeoverVersion,
    'remote-write/places.json': placesVersion,
  }
  for (const [name, known] of Object.entries(jsonFiles)) {
    const { version } = jsonOf(disk, `${promhiveDirectory}/${name}`)
    if (typeof version === 'number') refuseIfNewer(name, version, known)
  }

  // Log segments and snapshots begin with a magic number and a version, of four bytes each
  const checkBinaryFiles = (directory: string, prefix: string, magic: number, known: number, check: Check): void => {
    for (const name of disk.list(`${promhiveDirectory}/${directory}`)) {
      if (!name.startsWith(prefix) || name.endsWith('.tmp')) continue
      const [fileMagic, fileVersion] = firstWords(disk, `${promhiveDirectory}/${directory}/${name}`)
      if (fileMagic !== magic || fileVersion <= known) continue
      if (!hasDamagedVersion(disk.read(`${promhiveDirectory}/${directory}/${name}`), name, known, check))
        refuseIfNewer(`${directory}/${name}`, fileVersion, known)
    }
  }
  checkBinaryFiles('log', '', segmentMagic, segmentVersion, (bytes, name) =>
    checkSegmentHead(bytes, Number.parseInt(name)),
  )
  for (const shard of listNumbered(disk, `${promhiveDirectory}/shards`))
    checkBinaryFiles(`shards/${shard}`, 'snapshot-', snapshotMagic, snapshotVersion, checkSnapshot)

  // The magic number of remote write's base files is three fixed bytes and the version as an ASCII digit
  for (const name of disk.list(`${promhiveDirectory}/remote-write`)) {
    if (!name.startsWith('base-')) continue
    const [magic] = firstWords(disk, `${promhiveDirectory}/remote-write/${name}`)
    const versionOf = (word: number): number => (word >>> 24) - 0x30
    // The shift drops the version's byte, so that only the three fixed bytes are compared
    if ((magic ^ baseMagic) << 8 === 0 && versionOf(magic) < 10)
      refuseIfNewer(`remote-write/${name}`, versionOf(magic), versionOf(baseMagic))
  }
}

/** Returns null if a file is valid, else the problem. */
type Check = (bytes: Uint8Array, name: string) => string | null

/**
 * Whether the file's checksum matches once a known version is put back. Then damage has changed that number, not a
 * newer program.
 */
function hasDamagedVersion(file: Uint8Array, name: string, known: number, check: Check): boolean {
  const bytes = new Uint8Array(file)
  for (let version = known; version >= 1; version--) {
    new DataView(bytes.buffer).setUint32(4, version, true)
    if (check(bytes, name) === null) return true
  }
  return false
}

/** The content of a JSON file. Empty if it is missing or damaged, which is reported by the code that needs the file. */
function jsonOf(disk: Disk, path: string): Readonly<Record<string, unknown>> {
  const value = ifUsable((): unknown => JSON.parse(utf8Text(disk.read(path))))
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
}

/** The first two little-endian 32-bit numbers of a file; zeros if it cannot be read. */
function firstWords(disk: Disk, path: string): [number, number] {
  const bytes = new Uint8Array(8)
  // The code that needs the file reports why it is unusable
  ifUsable(() => {
    const file = disk.open(path, 'read')
    try {
      file.read(bytes, 0)
    } finally {
      file.close()
    }
  })
  const view = new DataView(bytes.buffer)
  return [view.getUint32(0, true), view.getUint32(4, true)]
}
