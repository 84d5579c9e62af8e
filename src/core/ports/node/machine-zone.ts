// Like Go, takes the local time zone from the content of its file. The runtime goes by the name that /etc/localtime
// links to, which is still UTC after a container has mounted another zone there.
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { setLocalZone } from '../../base/time-zone.ts'
import { ifUsable } from '../../base/file-errors.ts'
import { decodeZoneFile } from './zone-file.ts'

/** To be called at the start of a program. */
export function loadMachineZone(): void {
  const name = (process.env['TZ'] ?? '/etc/localtime').replace(/^:/, '')
  // The mount follows the link, and so also replaces the file of UTC
  if (/^(Etc\/)?UTC$/.test(name)) return
  // Without such a file, the runtime's own database applies
  ifUsable(() => setLocalZone(decodeZoneFile(readFileSync(resolve('/usr/share/zoneinfo', name)))))
}
