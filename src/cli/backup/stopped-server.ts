// Backs up the data directory of a stopped server. It only reads, and takes no lock, so that it never keeps the server
// from starting. If one starts meanwhile, the backup fails.
import { dirname } from 'node:path'
import { pushedGroupsFile } from '../../../protocols/http/backup-responses.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { Room } from '../../core/ports/disk-reserve.ts'
import { makeDurableDirectory } from '../../core/ports/disk.ts'
import { filesBelow } from '../../core/ports/files-below.ts'
import { copyIncidents, copyState } from '../../server/storage/backup-state.ts'
import { decompressors } from '../../server/storage/decompressors.ts'
import { originWithLedger } from '../../storage/data-directory/origin.ts'
import { exportAll } from '../../storage/offline/export/export.ts'
import { readStoredLedgers } from '../../storage/offline/head.ts'
import { writeOrigin } from '../../storage/shards/shared/origin-file.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { checkBlock, type BackupResult } from '../tool/backup.ts'
import { newUlid, toolPorts } from '../tool/tool-io.ts'
import { copyTree } from '../tool/tsdb/copy.ts'

const { disk, clock } = toolPorts

/** The paths of the embedded Alertmanager and Pushgateway are '' for their defaults. */
export type StoppedData = Readonly<{ dataDirectory: string; alertmanagerDirectory: string; pushgatewayFile: string }>

export async function copyStoppedData(data: StoppedData, to: string): Promise<BackupResult> {
  const { dataDirectory } = data
  // A start creates the lock file, and a stop removes it
  const modifiedMs = (): number => Math.max(modifiedMsOf(dataDirectory), modifiedMsOf(`${dataDirectory}/promhive`))
  const modifiedBeforeMs = modifiedMs()
  const warnings = await copySamples(dataDirectory, to)
  await copyOtherFiles(data, to)
  if (modifiedMs() !== modifiedBeforeMs)
    throw new PromhiveError('UNAVAILABLE', `cannot back up ${dataDirectory}: a server has started meanwhile. Try again`)

  const blocks = blockNames(disk, to).map((name) => ({
    name,
    node: '',
    files: filesBelow(disk, `${to}/${name}`).map((path) => ({ path, bytes: disk.stat(path).sizeBytes })),
  }))
  return { blocks, skipped: [], gaps: warnings.length === 0 ? undefined : { warnings, isComplete: false } }
}

const modifiedMsOf = (path: string): number => (disk.exists(path) ? disk.stat(path).modifiedMs : 0)

/** Writes blocks and heads as blocks. Returns a warning for all samples that are left out. */
async function copySamples(source: string, target: string): Promise<string[]> {
  const warnings: string[] = []
  const room = new Room(disk, target, 'order')
  await exportAll({
    source,
    target,
    // The export leaves out what is in the future, which a backup must keep
    nowMs: Number.MAX_SAFE_INTEGER,
    warn: (message) => void warnings.push(message),
    disk,
    decompressors,
    newUlid,
    // With hard links, damage to the data would reach the backup
    canShareFiles: () => false,
    copyBlock(ulid, { name, adjust }) {
      copyTree(`${source}/${ulid}`, `${target}/${name}`, { room, mayLink: () => false })
      adjust(`${target}/${name}`)
    },
  })

  for (const name of blockNames(disk, target)) {
    try {
      checkBlock(disk, `${target}/${name}`)
    } catch (thrown) {
      const advice = 'Start the server, and run promhive cluster verify'
      throw new PromhiveError(
        'STORAGE_CORRUPT',
        `cannot back up ${source}: ${messageOf(thrown)}. ${advice}`,
        {},
        thrown,
      )
    }
  }
  return warnings
}

async function copyOtherFiles(data: StoppedData, to: string): Promise<void> {
  const { dataDirectory, pushgatewayFile } = data
  // Running servers write these files without syncs, because a client downloads them. So they are copied once more
  const draft = `${to}/state`
  copyState({ ...data, disk }, draft)
  finishSteps(copyIncidents({ disk, dataDirectory }, draft))
  const options = { room: new Room(disk, to, 'order'), mayLink: () => false }
  for (const name of disk.list(draft)) copyTree(`${draft}/${name}`, `${to}/${name}`, options)
  disk.remove(draft)

  // After a crash, the journal has the latest pushes
  for (const suffix of ['', '.journal']) {
    const path = (pushgatewayFile || `${dataDirectory}/${pushedGroupsFile}`) + suffix
    if (!disk.exists(path)) continue
    const copy = `${to}/${pushedGroupsFile}${suffix}`
    makeDurableDirectory(disk, dirname(copy))
    copyTree(path, copy, options)
    disk.syncDirectory(dirname(copy))
  }

  const origin = await originWithLedger({ disk, dataDirectory, clock }, async () =>
    readStoredLedgers(disk, dataDirectory),
  )
  if (origin !== null) writeOrigin(disk, to, origin)
}
