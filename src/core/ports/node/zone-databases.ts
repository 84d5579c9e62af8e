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

export const zoneDatabaseAt = (path: string): ZoneDatabase => (path.endsWith('.zip') ? archive(path) : directory(path))

/** Names of zones begin with a capital. That excludes the tables, and the copies in posix/ and right/. */
const isZoneName = (name: string): boolean => /^[A-Z]/.test(name)

function directory(path: string): ZoneDatabase {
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

function archive(path: string): ZoneDatabase {
  const files = (): Map<string, Buffer> => decodeZip(readFileSync(path))
  return {
    path,
    read: (name) => unlessAbsent(files)?.get(name) ?? null,
    names: () => [...files().keys()].filter(isZoneName),
    isEmpty: () => files().size === 0,
  }
}

/** The files of a zip archive, by name. The offsets are those of section 4.3 of the zip specification (APPNOTE). */
function decodeZip(zip: Buffer): Map<string, Buffer> {
  // The end record points to the central directory, each of whose entries points to a file's local header
  const end = zip.lastIndexOf('PK\x05\x06')
  if (end < 0) throw new RangeError('not a zip archive')

  const files = new Map<string, Buffer>()
  let entry = zip.readUInt32LE(end + 16)
  for (let left = zip.readUInt16LE(end + 10); left > 0; left--) {
    if (zip.readUInt16LE(entry + 10) !== 0) throw new RangeError('the archive is compressed: create it with zip -0')
    const nameEnd = entry + 46 + zip.readUInt16LE(entry + 28)
    const name = zip.toString('utf8', entry + 46, nameEnd)
    const header = zip.readUInt32LE(entry + 42)
    const start = header + 30 + zip.readUInt16LE(header + 26) + zip.readUInt16LE(header + 28)
    if (!name.endsWith('/')) files.set(name, zip.subarray(start, start + zip.readUInt32LE(entry + 24)))
    entry = nameEnd + zip.readUInt16LE(entry + 30) + zip.readUInt16LE(entry + 32)
  }
  return files
}
