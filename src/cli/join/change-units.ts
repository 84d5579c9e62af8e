// The systemd units that apply what commands have changed on other nodes. The service may not write its configuration,
// so it leaves the changes in a file, and systemd then runs `promhive tool take-changes` as root.
import { join } from 'node:path'
import { receivedChangesFile, serviceDirectory } from '../../config/init-layout.ts'
import { program } from '../init/service.ts'

export const changesPathUnit = 'promhive-changes.path'
const unitDirectory = '/etc/systemd/system'

const withoutSpecifiers = (text: string): string => text.replaceAll('%', '%%')

export function changeUnits(dataDirectory: string): Readonly<{ path: string; text: string }>[] {
  const receivedPath = join(dataDirectory, receivedChangesFile)
  const words = [...program, 'tool', 'take-changes', receivedPath, `--directory=${serviceDirectory}`]
  const pathUnit = `[Unit]
Description=Changes from other nodes of the hive

[Path]
PathExists=${withoutSpecifiers(receivedPath)}
`
  const serviceUnit = `[Unit]
Description=Apply changes from other nodes of the hive
# A script may make many changes in a row
StartLimitIntervalSec=0

[Service]
ExecStart=${words.map((word) => withoutSpecifiers(JSON.stringify(word))).join(' ')}
NoNewPrivileges=true
ProtectSystem=true
ProtectHome=true
PrivateTmp=true
`
  return [
    { path: `${unitDirectory}/${changesPathUnit}`, text: pathUnit },
    { path: `${unitDirectory}/promhive-changes.service`, text: serviceUnit },
    { path: `${unitDirectory}/promhive.service.d/changes.conf`, text: `[Unit]\nWants=${changesPathUnit}\n` },
  ]
}
