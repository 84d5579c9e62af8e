// `promhive migrate --finish`: removes the samples from Prometheus' old directory that Promhive is known to have taken
// over. The old units, their configuration and the record of the migration stay, so `--back` still works.
import { migrationSourceFile } from '../../storage/data-directory/migration-source.ts'
import { isRunning } from '../../core/ports/systemd.ts'
import type { Context } from './context.ts'
import { dispensableTest, probablyExpired } from './copies.ts'
import { formerPrefix, promhiveDirectories } from './directories.ts'
import { takeFingerprint, isAmong, sampleFolders } from './old-data.ts'
import { inferCopied } from './older-records.ts'
import { enterPhase, promhiveUnit, refusal, type MigrateFlags, type Migration } from './plan.ts'
import { headFolders } from './samples.ts'
import { mebibytes, sharedBytes, sizeOf } from './space.ts'
import { confirm, runSteps } from './steps.ts'

/** A folder is renamed to this before it is removed, so that an interruption leaves no partial block or head folder. */
const trashName = 'promhive-finish.tmp'

export async function finish(context: Context, migration: Migration | null, options: MigrateFlags): Promise<void> {
  const { disk, systemd, print } = context
  if (migration?.phase !== 'moved') throw refusal('no completed migration is on record on this machine')
  const { plan } = migration
  if (await isRunning(systemd, plan.prometheus.unit)) throw refusal(`${plan.prometheus.unit} runs on the old data`)

  const oldDirectory = plan.prometheus.dataDirectory
  const newDirectory = promhiveDirectories(context, plan).samples
  const unchanged = unchangedFolders(context, migration)
  if (unchanged.length > 0) print(`Checking the copies in ${newDirectory} …`)
  const isDispensable = dispensableTest(disk, oldDirectory, newDirectory)
  // A block is dispensable if it has an intact copy, or has expired in Promhive
  const removable = unchanged.filter((name) => headFolders.includes(name) || isDispensable(name))

  const staying = sampleFolders(disk, oldDirectory).filter((name) => !removable.includes(name))
  if (staying.length > 0) {
    const size = mebibytes(sizeOf(oldDirectory, staying))
    print(
      `Promhive may lack the samples in these folders of ${oldDirectory}, so they stay (${size}): ` +
        staying.join(', '),
    )
  }

  const expired = probablyExpired(disk, oldDirectory, newDirectory).filter(
    (name) => unchanged.includes(name) && staying.includes(name),
  )
  if (expired.length > 0)
    print(
      "These are older than all of Promhive's blocks, so they have probably expired. " +
        `If you no longer need them, remove them by hand: ${expired.join(' ')}`,
    )

  const formerFolders = disk.list(newDirectory).filter((name) => name.startsWith(formerPrefix))
  for (const name of formerFolders)
    print(`${newDirectory}/${name} is from an earlier attempt, and stays (${mebibytes(sizeOf(newDirectory, [name]))}).`)

  // `migrationSourceFile` marks Promhive's directory as a copy of the old one, until this command removes the marker
  const hasWork =
    removable.length > 0 ||
    disk.exists(`${oldDirectory}/${trashName}`) ||
    disk.exists(migrationSourceFile(newDirectory))
  if (!hasWork) return print('There is nothing to remove.')

  // Only warn, because Promhive may have stopped for lack of the space that this command frees
  if (!(await isRunning(systemd, promhiveUnit))) print(`WARNING: ${promhiveUnit} does not run.`)
  // Files that are hard-linked with Promhive's blocks free no space yet
  const linkedBytes = sharedBytes(oldDirectory, removable)
  const freedBytes = sizeOf(oldDirectory, removable) - linkedBytes
  print(
    `This frees ${mebibytes(freedBytes)} now, ` +
      `and ${mebibytes(linkedBytes)} as Promhive rewrites or expires the blocks that it shares.`,
  )
  print('Samples that Promhive has expired or deleted since the move are then gone for good.')

  const step = {
    title: `Remove the ${removable.length} folders that Promhive has taken over from ${oldDirectory}`,
    run(): void {
      // Check again that the folders are unchanged, because the confirmation may have taken long
      const stillRemovable = unchangedFolders(context, migration).filter((name) => removable.includes(name))
      removeFolders(context, migration, stillRemovable)
    },
  }
  if (!(await confirm(context, [step], options))) return
  await runSteps(context, [step])
  print('\nThe migration is finished.')
}

/** The folders in Prometheus' directory that are still as they were copied. */
function unchangedFolders(context: Context, migration: Migration): string[] {
  const { disk } = context
  const oldDirectory = migration.plan.prometheus.dataDirectory
  const newDirectory = promhiveDirectories(context, migration.plan).samples
  // Promhive's flags may have been changed to the old directory
  if (disk.exists(`${oldDirectory}/promhive`))
    throw refusal(`a Promhive has run on ${oldDirectory} itself, and may need its files`)
  // If Promhive's directory has been emptied or replaced since the move, the old one may have the only copy
  if (migration.copied !== undefined && !disk.exists(migrationSourceFile(newDirectory))) return []

  // `copied` has a fingerprint of each copied folder. Release 0.7 did not record it, so it is inferred then
  const copied = migration.copied ?? inferCopied(context, migration)
  const isUnchanged = (name: string): boolean => isAmong(copied, takeFingerprint(disk, `${oldDirectory}/${name}`))

  const { head = [], blocks = [] } = Object.groupBy(sampleFolders(disk, oldDirectory), (name) =>
    headFolders.includes(name) ? 'head' : 'blocks',
  )
  // The folders of the head refer to each other, so they stay or go together
  return [...blocks.filter(isUnchanged), ...(head.every(isUnchanged) ? head : [])]
}

/** Writes nothing before it has made room, because the disk may be full. */
function removeFolders(context: Context, migration: Migration, names: readonly string[]): void {
  const { disk } = context
  const { prometheus, account } = migration.plan
  const trash = `${prometheus.dataDirectory}/${trashName}`
  const marker = migrationSourceFile(promhiveDirectories(context, migration.plan).samples)

  context.asUser(account, () => {
    disk.remove(trash)
    for (const name of names) {
      disk.rename(`${prometheus.dataDirectory}/${name}`, trash)
      disk.syncDirectory(prometheus.dataDirectory)
      disk.remove(trash)
    }
    disk.remove(marker)
  })
  // The phase stays `moved`. The empty list `copied` records that nothing is left to remove
  enterPhase(context, { ...migration, copied: [] }, 'moved')
}
