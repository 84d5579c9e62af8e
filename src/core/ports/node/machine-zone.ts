// Like Go, takes time zones from the machine's files, so that an update of the system's tzdata corrects them.
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setLocalZone, setZoneFiles, type ZoneFiles } from '../../base/time-zone.ts'
import { ifUsable } from '../../base/file-errors.ts'
import { decodeZoneFile } from './zone-file.ts'

/** The directories that Go searches after $ZONEINFO, in its order. */
const systemDirectories = ['/usr/share/zoneinfo', '/usr/share/lib/zoneinfo', '/usr/lib/locale/TZ', '/etc/zoneinfo']

/** To be called at the start of a program. */
export function loadMachineZones(): void {
  const chosen = process.env['ZONEINFO']
  setZoneFiles(zoneFilesIn(chosen ? [chosen, ...systemDirectories] : systemDirectories))

  // The content of the file decides. The runtime goes by the name that /etc/localtime links to, which is still UTC
  // after a container has mounted another zone there. Without a file, the runtime's own database applies
  const name = (process.env['TZ'] ?? '/etc/localtime').replace(/^:/, '')
  if (!isUtc(name)) ifUsable(() => setLocalZone(decodeZoneFile(readFileSync(resolve('/usr/share/zoneinfo', name)))))
}

/** The file of UTC is never read. /etc/localtime often links to it, so a zone mounted there has overwritten it. */
const isUtc = (name: string): boolean => /^(Etc\/)?(UTC|UCT|Universal|Zulu)$/.test(name)

/** For each zone, the first directory with a usable file applies. */
export function zoneFilesIn(directories: readonly string[]): ZoneFiles {
  const firstOf = <T>(read: (directory: string) => T): T | null => {
    for (const directory of directories) {
      const result = ifUsable(() => read(directory))
      if (result !== null) return result
    }
    return null
  }
  return {
    read: (name) => (isUtc(name) ? null : firstOf((directory) => decodeZoneFile(readFileSync(join(directory, name))))),
    runtimeVersion: process.versions['tz'] ?? null,
    names: () => firstOf(namesIn) ?? [],
    source: () =>
      firstOf((directory) => (readdirSync(directory).length > 0 ? { directory, version: versionIn(directory) } : null)),
  }
}

/** Zones begin with a capital. That omits tables, and the copies in posix/ and right/. */
function namesIn(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter(({ name }) => /^[A-Z]/.test(name))
    .flatMap((entry) =>
      entry.isDirectory() ? namesIn(join(directory, entry.name)).map((name) => `${entry.name}/${name}`) : entry.name,
    )
}

function versionIn(directory: string): string | null {
  const read = (name: string): string | null => ifUsable(() => readFileSync(join(directory, name), 'latin1'))
  // macOS and the BSDs have the second file
  return /^(?:# version )?(\d{4}[a-z]+)/.exec(read('tzdata.zi') ?? read('+VERSION') ?? '')?.[1] ?? null
}
