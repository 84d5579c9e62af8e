// Keeps the replaced services from starting. Disabling them is not enough: after a `systemctl restart` from habit or by
// Ansible, they would take Promhive's ports at its next restart. `systemctl mask` fails for units in /etc.
//
// So each old unit gets a drop-in file that makes its start fail, but only while Promhive is enabled. Enabling or
// disabling Promhive then switches sides atomically, and a reboot at any moment starts exactly one side. The Debian
// package's scripts recognize the drop-ins by their name and first line.
import { dirname } from 'node:path'
import { makeDurableDirectory, replaceFile } from '../../core/ports/disk.ts'
import type { Host } from '../../core/ports/host.ts'
import { backCommand, oldServices, promhiveUnit, type Plan } from './plan.ts'

// `systemctl status` and the journal show the description. The assertion (with `!`) fails while the link exists that
// enables Promhive
const dropIn = `# Written by promhive migrate: this service would take the ports of Promhive.
[Unit]
Description=Blocked: ${promhiveUnit} has replaced %n. To return: ${backCommand}
AssertPathExists=!/etc/systemd/system/multi-user.target.wants/${promhiveUnit}
`

const dropInFiles = ({ root }: Host, plan: Plan): string[] =>
  oldServices(plan).map(({ unit }) => `${root}/etc/systemd/system/${unit}.d/promhive.conf`)

export const areOldUnitsBlocked = (host: Host, plan: Plan): boolean =>
  dropInFiles(host, plan).every((path) => host.disk.exists(path))

export async function blockOldUnits(host: Host, plan: Plan): Promise<void> {
  for (const path of dropInFiles(host, plan)) {
    makeDurableDirectory(host.disk, dirname(path))
    replaceFile(host.disk, path, Buffer.from(dropIn))
  }
  await host.systemd.reloadUnits()
}

export async function unblockOldUnits(host: Host, plan: Plan): Promise<void> {
  for (const path of dropInFiles(host, plan)) host.disk.remove(path)
  await host.systemd.reloadUnits()
}
