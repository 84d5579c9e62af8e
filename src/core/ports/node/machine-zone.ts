// Like Go, takes time zones from the machine's files, so that an update of the system's tzdata corrects them.
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { setLocalZone, setZoneFiles, type ZoneFile, type ZoneFiles } from '../../base/time-zone.ts'
import { messageOf } from '../../base/errors.ts'
import { unlessUnusable, isShortage } from '../../base/file-errors.ts'
import { zoneDatabaseAt, type ZoneDatabase } from './zone-databases.ts'
import { decodeZoneFile } from './zone-file.ts'

/** The directories that Go searches after $ZONEINFO, in its order. */
const systemDirectories = ['/usr/share/zoneinfo', '/usr/share/lib/zoneinfo', '/usr/lib/locale/TZ', '/etc/zoneinfo']

/** To be called at the start of a program. */
export function loadMachineZones(): void {
  const zoneinfoPath = process.env['ZONEINFO']
  setZoneFiles(zoneFilesIn(zoneinfoPath ? [zoneinfoPath, ...systemDirectories] : systemDirectories))

  // The local zone is read from the file's content. The runtime would go by the name that /etc/localtime links to,
  // which is still UTC after a container has mounted another zone there. Without a file, the runtime's database applies
  const name = (process.env['TZ'] ?? '/etc/localtime').replace(/^:/, '')
  if (isUtc(name)) return
  unlessUnusable(() => {
    const file = readFileSync(resolve('/usr/share/zoneinfo', name))
    setLocalZone(decodeZoneFile(file))
  })
}

/**
 * The file of UTC must never be read: /etc/localtime often links to it, so mounting another zone at /etc/localtime
 * replaces UTC's file too.
 */
const isUtc = (name: string): boolean => /^(Etc\/)?(UTC|UCT|Universal|Zulu)$/.test(name)

/** For each zone, the first directory or archive with a usable file applies. */
export function zoneFilesIn(paths: readonly string[]): ZoneFiles {
  const databases = paths.map(zoneDatabaseAt)
  /** The first database that can be read and is not empty. */
  const firstUsable = (): ZoneDatabase | undefined =>
    databases.find((database) => unlessUnusable(database.isEmpty) === false)
  return {
    // UTC is looked up in no database; see `isUtc`
    read: (name) => readZoneFile(isUtc(name) ? [] : databases, name),
    runtimeVersion: process.versions['tz'] ?? null,
    names: () => unlessUnusable(() => firstUsable()?.names()) ?? [],
    source() {
      const database = firstUsable()
      return database === undefined ? null : { path: database.path, version: versionOf(database) }
    },
  }
}

function readZoneFile(databases: readonly ZoneDatabase[], name: string): ZoneFile {
  let problem: string | null = null
  for (const { path, read } of databases) {
    try {
      const file = read(name)
      if (file !== null) return { zone: decodeZoneFile(file), problem }
    } catch (thrown) {
      if (isShortage(thrown)) throw thrown
      problem ??= `cannot read the time zone ${name} in ${path}: ${messageOf(thrown)}`
    }
  }
  return { zone: null, problem }
}

function versionOf(database: ZoneDatabase): string | null {
  const read = (name: string): string | null => unlessUnusable(() => database.read(name))?.toString('latin1') ?? null
  // tzdata.zi begins with `# version 2026f`. macOS and the BSDs have only the version, in +VERSION
  const text = read('tzdata.zi') ?? read('+VERSION') ?? ''
  const [, version = null] = /^(?:# version )?(\d{4}[a-z]+)/.exec(text) ?? []
  return version
}
