// Go reads a time zone database in two forms: a directory, or an uncompressed archive such as its zoneinfo.zip.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unlessAbsent } from '../../base/file-errors.ts'

/** Each function throws if the database or a file is damaged or inaccessible. */
export type ZoneDatabase = Readonly<{
  path: string
  /** Null if there is no such file. */
  read: (name: string) => Buffer | null
  /** The names of all zones. */
  names: () => string[]
  isEmpty: () => boolean
}>

export const zoneDatabaseAt = (path: string): ZoneDatabase =>
  path.endsWith('.zip') ? archiveDatabase(path) : directoryDatabase(path)

/** Names of zones begin with a capital. That excludes the tables, and the copies in posix/ and right/. */
const isZoneName = (name: string): boolean => /^[A-Z]/.test(name)

function directoryDatabase(path: string): ZoneDatabase {
  return {
    path,
    read: (name) => unlessAbsent(() => readFileSync(join(path, name))),
    names: () => namesIn(path),
    isEmpty: () => readdirSync(path).length === 0,
  }
}

function namesIn(path: string): string[] {
  return readdirSync(path, { withFileTypes: true })
    .filter(({ name }) => isZoneName(name))
    .flatMap((entry) =>
      entry.isDirectory() ? namesIn(join(path, entry.name)).map((name) => `${entry.name}/${name}`) : entry.name,
    )
}

function archiveDatabase(path: string): ZoneDatabase {
  const files = (): Map<string, Buffer> => decodeZip(readFileSync(path))
  return {
    path,
    read: (name) => unlessAbsent(files)?.get(name) ?? null,
    names: () => [...files().keys()].filter(isZoneName),
    isEmpty: () => files().size === 0,
  }
}

// The offsets of fields in the records of a zip archive. Source: section 4.3 of the zip specification (APPNOTE)
const endRecord = { entryCount: 10, firstEntry: 16 }
const directoryEntry = {
  compression: 10,
  fileSize: 24,
  nameLength: 28,
  extraLength: 30,
  commentLength: 32,
  localHeader: 42,
  name: 46,
}
const localHeader = { nameLength: 26, extraLength: 28, name: 30 }

const endRecordSignature = 'PK\x05\x06'
const uncompressed = 0

/** The files of a zip archive, by name. */
function decodeZip(zip: Buffer): Map<string, Buffer> {
  const u16 = (offset: number): number => zip.readUInt16LE(offset)
  const u32 = (offset: number): number => zip.readUInt32LE(offset)

  // The end record points to the central directory, each of whose entries points to a file's local header
  const end = zip.lastIndexOf(endRecordSignature)
  if (end < 0) throw new RangeError('not a zip archive')

  const files = new Map<string, Buffer>()
  let entry = u32(end + endRecord.firstEntry)
  const entryCount = u16(end + endRecord.entryCount)
  for (let i = 0; i < entryCount; i++) {
    if (u16(entry + directoryEntry.compression) !== uncompressed)
      throw new RangeError('the archive is compressed: create it with zip -0')
    const nameStart = entry + directoryEntry.name
    const nameEnd = nameStart + u16(entry + directoryEntry.nameLength)
    const name = zip.toString('utf8', nameStart, nameEnd)

    // The content follows the name and the extra field of the local header
    const header = u32(entry + directoryEntry.localHeader)
    const headerBytes = localHeader.name + u16(header + localHeader.nameLength) + u16(header + localHeader.extraLength)
    const start = header + headerBytes
    const isDirectory = name.endsWith('/')
    if (!isDirectory) files.set(name, zip.subarray(start, start + u32(entry + directoryEntry.fileSize)))

    entry = nameEnd + u16(entry + directoryEntry.extraLength) + u16(entry + directoryEntry.commentLength)
  }
  return files
}
