// The steps of `promhive migrate --back`, from Promhive to the old services: the Prometheus and Alertmanager that it
// has replaced. The steps need only Promhive's files, so they also work if Promhive cannot start.
//
// The recorded phase (plan.ts) is `returning` until the old services run with Promhive's data, and then `returned`.
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { hasDenseBlocks } from '../../storage/data-directory/dense-mark.ts'
import { isRunning } from '../../core/ports/systemd.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { blockNames, deleteBlock } from '../../storage/tsdb/block/directory.ts'
import { program } from '../init/service.ts'
import { serverOf } from '../tool/api-client.ts'
import { refuseHive } from '../tool/tsdb/export.ts'
import { transferAlertmanagerState } from './alertmanager-state.ts'
import type { Context } from './context.ts'
import { hasPromhiveRun, promhiveDirectories, serverEntries, setAside, stateDirectory } from './directories.ts'
import { endingChecksWarnings } from './ending-checks.ts'
import { readAlertmanagerUrls } from './observation.ts'
import {
  enterPhase,
  forgetMigration,
  oldServices,
  oldUnitsText,
  promhiveUnit,
  refusal,
  type Migration,
  type Plan,
} from './plan.ts'
import { restorePrivateFiles } from './private-files.ts'
import { shortRetentions } from './short-retention.ts'
import { checkSpaceForReturn } from './space.ts'
import type { Step } from './steps.ts'
import { startOldServices, stopOldServices, stopPromhive } from './switching.ts'

/** How long a restarted Prometheus may take to discover its Alertmanager. */
const discoveryMsMax = 30_000
const pollEveryMs = 500

/** Only warns if the phase cannot be recorded: a full disk must not keep the old services down. */
export function enterPhaseIfPossible(context: Context, migration: Migration, phase: Migration['phase']): void {
  try {
    enterPhase(context, migration, phase)
  } catch (thrown) {
    context.print(`WARNING: ${messageOf(thrown)}`)
  }
}

/**
 * Throws if the old services could not take over. Changes nothing.
 * @param acceptsLosses whether Prometheus may delete samples because its retention is shorter.
 */
export async function checkWayBack(
  context: Context,
  plan: Plan,
  { acceptsLosses }: Readonly<{ acceptsLosses: boolean }>,
): Promise<void> {
  for (const service of oldServices(plan)) {
    const isInstalled =
      existsSync(service.executable) && (await context.systemd.properties(service.unit))['LoadState'] === 'loaded'
    if (!isInstalled) throw refusal(`${service.unit} is masked or no longer installed. Restore it first`)
    // Throws if the client settings are unusable
    serverOf(service, nodeConfigFiles)
  }

  const { samples } = promhiveDirectories(context, plan)
  // Throws if the data directory belongs to a node of a hive
  refuseHive(samples)
  if (context.disk.list(`${samples}/saved`).length > 0)
    context.print(
      `WARNING: the old services will not have the rules and routes that were saved in the browser or by the API (${samples}/saved).`,
    )

  for (const line of await endingChecksWarnings(context)) context.print(line)

  const warnIfDown = async (thrown: unknown): Promise<null> => {
    // While Promhive is down, nothing monitors. The old services must then start even without the newest samples
    if (await isRunning(context.systemd, promhiveUnit)) throw thrown
    context.print(`WARNING: ${messageOf(thrown)}`)
    return null
  }
  const space = await checkSpaceForReturn(context, samples, plan.prometheus.dataDirectory).catch(warnIfDown)
  for (const line of space?.lines ?? []) context.print(line)

  const retentionProblems = (await shortRetentions(context, plan, space?.grownBytes ?? null).catch(warnIfDown)) ?? []
  if (retentionProblems.length === 0) return
  const loss = `Prometheus would delete the oldest samples when it starts. ${retentionProblems.join(' ')}`
  if (!acceptsLosses) throw refusal(`${loss} Raise that for ${plan.prometheus.unit}, or give --accept-losses`)
  context.print(`WARNING: ${loss}`)
}

/**
 * Dense blocks have Promhive's own, smaller format, which Prometheus cannot read. Rewriting them can take hours, so it
 * is done before monitoring stops. If it fails, nothing has changed.
 */
export function preparingSteps(context: Context, plan: Plan): Step[] {
  if (!hasDenseBlocks(context.disk, promhiveDirectories(context, plan).samples)) return []

  const run = async (): Promise<void> => {
    if (await isRunning(context.systemd, promhiveUnit)) await runExport(context, plan, '--prepare')
    else context.print(`${promhiveUnit} does not run, so this is left to the next steps.`)
  }
  return [{ title: "Copy the dense blocks in Prometheus' format, while Promhive still runs", run }]
}

/**
 * Exports Promhive's samples to Prometheus' directory. This has a process of its own, so that the old services also
 * start if it runs out of memory.
 */
function runExport(context: Context, plan: Plan, ...flags: string[]): ReturnType<Context['run']> {
  const directories = [promhiveDirectories(context, plan).samples, plan.prometheus.dataDirectory]
  return context.run([...program, 'tool', 'tsdb', 'export', ...flags, ...directories], { account: plan.account })
}

/** If the data cannot be handed over, the old services start anyway, and the phase stays `returning`. */
export function backSteps(context: Context, migration: Migration): Step[] {
  const { plan } = migration
  let isHandedOver = false
  return [
    {
      title: `Stop ${promhiveUnit}`,
      async run() {
        enterPhaseIfPossible(context, migration, 'returning')
        await stopPromhive(context)
      },
    },
    {
      title: `Add the samples${plan.alertmanager ? ' and silences' : ''} since the move to the old directories`,
      async run() {
        try {
          await handOver(context, plan)
          isHandedOver = true
        } catch (thrown) {
          context.print(`WARNING: ${messageOf(thrown)}`)
        }
      },
    },
    {
      title: `Start ${oldUnitsText(plan)}, and disable Promhive`,
      async run() {
        await startOldServices(context, plan)
        await checkAlerting(context, migration)
        if (isHandedOver) enterPhaseIfPossible(context, migration, 'returned')
      },
    },
  ]
}

/** Writes Promhive's samples and Alertmanager state into the directories of the old services. */
export async function handOver(context: Context, plan: Plan): Promise<void> {
  const { alertmanager, account } = plan
  if (!hasPromhiveRun(context, plan)) return context.print('Promhive has stored nothing.')
  const directories = promhiveDirectories(context, plan)

  // A reboot, a person or an interrupted command may have started the old services
  await stopOldServices(context, plan)

  if (alertmanager)
    transferAlertmanagerState(context, { account, dataDirectory: directories.alertmanager }, alertmanager)
  const { stdout, stderr } = await runExport(context, plan)
  context.print((stderr + stdout).trimEnd())
}

/**
 * Throws unless the restarted Prometheus discovers an Alertmanager. Promhive needs no `alerting` section, so somebody
 * may have removed it, and all pages would be lost. `before` is what Prometheus showed before the move.
 */
async function checkAlerting(context: Context, { plan, before }: Migration): Promise<void> {
  if (plan.alertmanager === undefined) return

  const deadlineMs = context.clock.monotonicMs() + discoveryMsMax
  while (context.clock.monotonicMs() < deadlineMs) {
    try {
      const urls = await readAlertmanagerUrls(context, plan.prometheus)
      if (urls.length > 0) return
    } catch (thrown) {
      return context.print(`WARNING: check yourself that Prometheus knows its Alertmanager: ${messageOf(thrown)}`)
    }
    await context.sleep(pollEveryMs)
  }

  const addresses = before.alertmanagerUrls.map((url) => new URL(url).host).join(', ')
  throw new PromhiveError(
    'UNAVAILABLE',
    `Prometheus knows no Alertmanager. Put ${addresses} back under \`alerting\` in its configuration.`,
  )
}

/**
 * Removes Promhive's service files and the record of the migration, so that another one can begin. With `keepsData`,
 * Promhive's data and settings move to a dated folder; otherwise they are deleted.
 */
export async function cleanUp(
  context: Context,
  plan: Plan,
  { keepsData }: Readonly<{ keepsData: boolean }>,
): Promise<void> {
  const { disk } = context
  const { account, files, dataDirectory } = plan
  // Delete the blocks that are hard links to Prometheus' own. They would keep the data on the disk after it has expired
  for (const ulid of blockNames(disk, dataDirectory))
    if (areHardLinks(`${dataDirectory}/${ulid}/index`, `${plan.prometheus.dataDirectory}/${ulid}/index`))
      context.asUser(account, () => deleteBlock(disk, dataDirectory, ulid))

  const entries = serverEntries(context, dataDirectory)
  if (keepsData && entries.length > 0) {
    const folder = setAside(context, plan, entries)
    for (const { path } of files.filter((file) => existsSync(file.path))) {
      const bytes = readFileSync(path)
      context.asUser(account, () => writeFileSync(`${folder}/${basename(path)}`, bytes, { mode: 0o600 }))
    }
    context.print(`Promhive's data and flags are in ${folder}. Remove it when you no longer need them.`)
  } else {
    context.asUser(account, () => entries.forEach((name) => disk.remove(`${dataDirectory}/${name}`)))
  }

  // The directory belongs to Prometheus' user. If a later service ran as `promhive`, systemd would change the owner of
  // all its contents, including blocks that are hard-linked with Prometheus'. Changing only the directory prevents
  // that. The command fails harmlessly if there is no such user, as after an installation from the tarball
  await context.run(['chown', 'promhive:', stateDirectory(context)]).catch(() => {})
  await restorePrivateFiles(context, plan)
  for (const { path } of files) disk.remove(path)
  await context.systemd.reloadUnits()
  forgetMigration(context)
}

function areHardLinks(firstPath: string, secondPath: string): boolean {
  const first = statSync(firstPath, { bigint: true, throwIfNoEntry: false })
  const second = statSync(secondPath, { bigint: true, throwIfNoEntry: false })
  if (first === undefined || second === undefined) return false
  return first.nlink > 1n && first.dev === second.dev && first.ino === second.ino
}
