// Release 0.3 recorded its external labels only as text, in the target of its coverage.
import { utf8Text } from '../base/bytes.ts'
import { printLabels, type Labels } from '../model/labels.ts'
import type { Disk } from '../ports/disk.ts'
import type { SourceExtent } from './sources.ts'

export function olderLabels(disk: Disk, directory: string, servers: readonly SourceExtent[]): Labels | undefined {
  const path = `${directory}/coverage.json`
  const coverage = disk.exists(path) ? utf8Text(disk.read(path)) : ''
  return servers.find(({ labels }) => coverage.includes(JSON.stringify(` ${printLabels(labels)}`).slice(1)))?.labels
}
