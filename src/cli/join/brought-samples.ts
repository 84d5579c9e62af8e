// Says before a join what the hive's retention will remove of the samples that this machine already has.
import { resolve } from 'node:path'
import { smallest } from '../../core/base/extremes.ts'
import { serviceDirectory } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { removalWarnings } from '../../storage/retention/stated-retention.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import { serviceRetention } from '../init/service-retention.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { contentOf, type MemberFiles } from './member-files.ts'
import { dataOf, type NodeService } from './node-service.ts'

/** @param flags those of the new service. */
export function broughtSampleWarnings(flags: ServeFlags, fetched: MemberFiles, { host, files }: NodeService): string[] {
  const metas = readableMetas(host.disk, files.locate(dataOf(flags)))
  if (metas.length === 0) return []

  const sent = [...fetched.files, ...(fetched.outside?.files ?? [])]
  const readFile = (path: string): Uint8Array => {
    const file = sent.find((one) => resolve(serviceDirectory, one.path) === path)
    return file === undefined ? files.readFile(path) : contentOf(file)
  }
  const addition = { oldestMs: smallest(metas.map(({ minTime }) => minTime)), nowMs: host.clock.nowMs() }
  return removalWarnings(serviceRetention(flags, readFile), addition, 'hive').map(
    (warning) => `this machine brings samples of its own. ${oneLine(warning)}`,
  )
}
