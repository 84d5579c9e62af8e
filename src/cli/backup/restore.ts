// `promhive restore`: sets up a directory or the service from a backup.
//
//   check all files ─▶ copy and verify the data ─▶ write the files ─▶ move the data into place ─▶ start the service
//
// Until the data is in place, no server starts on it, and the command can be repeated (fill-directory.ts).
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { nodeHost } from '../../core/ports/node/host.ts'
import { incompleteFolder } from '../../storage/data-directory/backup-mark.ts'
import { listenerUrl } from '../init/local-service.ts'
import { applyPingFiles, pingFiles } from '../init/ping-right.ts'
import { blackbox, checkProgramCanServe, createServiceUser, startService, unitFiles } from '../init/service.ts'
import { serviceDirectory, variablesFile } from '../init/setup.ts'
import { MachineFiles } from '../join/machine-files.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { giveToOwner, restoreBackup } from '../tool/restore-backup.ts'
import { progressBar, toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { isWithin, readManifest, type Manifest } from './manifest.ts'
import { realPathOf, refuseWritingInBackup } from './places.ts'
import { refuseConflicts, writeFiles } from './restore-files.ts'
import { planRestore, type Place, type RestorePlan } from './restore-plan.ts'

type Choice = Readonly<{ directory: string | undefined; isService: boolean }>

const { disk, clock } = toolPorts
const rootGid = 0

/** Fails if the server still lacks files that were outside its installation. */
export async function restoreInstallation(backup: string, choice: Choice, io: ToolIo): Promise<ExitCode> {
  const manifest = findManifest(backup)
  const place = choosePlace(backup, manifest, choice)
  const plan = planRestore(backup, manifest, place)
  refuseConflicts(plan.files)

  const blocks = place.isService
    ? await restoreService(backup, plan, io)
    : await restoreDirectory(backup, place, plan, io)
  io.print(`Restored the configuration to ${place.directory}, and ${blocks} blocks to ${plan.dataDirectory}.`)
  if (plan.wasNode)
    io.print('This is now a single server with the data of the hive. To grow again: promhive cluster invite')
  if (manifest.isService && !place.isService && plan.args.includes('--config.expand-env'))
    io.print(`Only a service reads ${relative(serviceDirectory, variablesFile)}: set its variables before the start.`)

  const changeDirectory = place.directory === resolve('.') ? '' : `cd ${shellWord(place.directory)} && `
  const startCommand = place.isService ? 'sudo systemctl enable --now promhive' : `${changeDirectory}promhive start`
  const missing = manifest.outside.filter((path) => !existsSync(path))
  if (missing.length > 0) {
    io.printError(['The server needs these files, which the backup does not include:', ...missing].join('\n  '))
    io.printError(`Copy them to this machine, and then run: ${startCommand}`)
    return exitCodes.failure
  }

  if (place.isService) await startService(listenerUrl(plan.args, io), io)
  else io.print(`Stop the old server if it still runs, and then: ${startCommand}`)
  return exitCodes.success
}

function findManifest(backup: string): Manifest {
  const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot restore ${backup}: ${why}`)
  if (!disk.exists(backup)) throw refusal('it does not exist')
  if (disk.exists(`${backup}/${incompleteFolder}`)) throw refusal('the backup was interrupted')
  const manifest = readManifest(disk, backup)
  if (manifest !== null) return manifest
  throw refusal(
    'it has no configuration. If it was made through --url, or by release 0.11 or earlier, restore its data with: ' +
      `promhive cluster restore-backup ${shellWord(backup)} DATA_DIRECTORY`,
  )
}

function choosePlace(backup: string, manifest: Manifest, { directory, isService }: Choice): Place {
  const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot restore ${backup}: ${why}`)
  if (isService && directory !== undefined) throw refusal(`the files of a service are always in ${serviceDirectory}`)
  if (isService) checkProgramCanServe()
  else if (manifest.isService && directory === undefined)
    throw refusal('it is the backup of a service. Give --service, or a directory for `promhive start`')

  const path = isService ? serviceDirectory : resolve(directory ?? '.')
  if (!isService && path === serviceDirectory) throw refusal(`for ${serviceDirectory}, give --service instead`)
  if (isWithin(realPathOf(path), realPathOf(backup))) throw refusal('the installation must be outside of it')
  refuseWritingInBackup(disk, path)
  return { directory: path, isService }
}

function restoreDirectory(backup: string, { directory }: Place, plan: RestorePlan, io: ToolIo): Promise<number> {
  const { dataDirectory } = plan
  // The samples were private in the backup
  mkdirSync(directory, { recursive: true })
  mkdirSync(dataDirectory, { recursive: true, mode: 0o700 })
  // In the image, the installation is a folder of the data directory
  const [ignoredName] = isWithin(directory, dataDirectory) ? relative(dataDirectory, directory).split('/') : []
  return restoreBackup(backup, dataDirectory, {
    disk,
    progress: progressBar(io),
    nowMs: clock.nowMs(),
    ignoredName,
    beforeMove: () => writeFiles(plan.files, null),
  })
}

async function restoreService(backup: string, plan: RestorePlan, io: ToolIo): Promise<number> {
  const host = nodeHost(toolPorts)
  const machine = new MachineFiles(host)
  const units = unitFiles()
  const otherUnit = units.find(({ path, text }) => existsSync(path) && readFileSync(path, 'utf8') !== text)
  if (otherUnit !== undefined)
    throw new PromhiveError('BAD_REQUEST', `cannot write ${otherUnit.path}: restore overwrites no file. Move it away`)

  const account = await createServiceUser(host)
  // These files depend on the machine, so they are made as by `init`. A blackbox exporter that is already installed
  // keeps its settings, because others may rely on it
  const forPing = pingFiles(account.gid)
  const needsExporter = plan.files.some(({ path }) => path === blackbox.modulesFile) && !existsSync(blackbox.program)
  const systemFiles = [...units, ...forPing, ...(needsExporter ? [blackbox.dropIn] : [])]

  const blocks = await restoreBackup(backup, plan.dataDirectory, {
    disk,
    progress: progressBar(io),
    nowMs: clock.nowMs(),
    beforeMove(folder) {
      giveToOwner(plan.dataDirectory, folder)
      for (const { path, text } of systemFiles)
        if (!existsSync(path)) machine.replace(path, text!, { mode: 0o644, gid: rootGid })
      machine.makeDirectory(serviceDirectory)
      writeFiles(plan.files, account)
    },
  })
  await applyPingFiles(forPing, account.gid, host)
  if (needsExporter) io.print('The web sites are probed by prometheus-blackbox-exporter: install it.')
  return blocks
}
