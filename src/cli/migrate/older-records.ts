// Release 0.7 did not record which of Prometheus' folders a migration had copied. This infers the list from other
// evidence, and leaves out any folder for which there is none.
import { statSync } from 'node:fs'
import { hasTakenOver } from '../../storage/data-directory/takeover.ts'
import type { Host } from '../../core/ports/host.ts'
import { promhiveDirectories } from './directories.ts'
import { takeFingerprint, sampleFolders } from './old-data.ts'
import type { DataEntry, Migration } from './plan.ts'
import { headFolders } from './samples.ts'

export function inferCopied(host: Host, { plan, before }: Migration): DataEntry[] {
  const { disk } = host
  const oldDirectory = plan.prometheus.dataDirectory
  const newDirectory = promhiveDirectories(host, plan).samples
  // Promhive writes this file when it imports Prometheus' head. Without it, Promhive's directory has been emptied or
  // replaced since the move
  if (!disk.exists(`${newDirectory}/promhive/takeover.json`)) return []

  // The copy was completed after the old services were last observed (`before`), so it had every block that has not
  // changed since then. The head counts if it is still the one that Promhive has imported (`hasTakenOver`)
  const wasCopied = (name: string): boolean =>
    headFolders.includes(name)
      ? hasTakenOver(disk, newDirectory, oldDirectory)
      : statSync(`${oldDirectory}/${name}`).ctimeMs < before.atMs
  return sampleFolders(disk, oldDirectory)
    .filter(wasCopied)
    .map((name) => takeFingerprint(disk, `${oldDirectory}/${name}`))
}
