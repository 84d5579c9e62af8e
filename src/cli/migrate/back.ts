// The steps of `promhive migrate --back`, from Promhive to the old services: the Prometheus and Alertmanager that it
// has replaced. The steps need only Promhive's files, so they also work if Promhive cannot start.
//
// The recorded phase (plan.ts) is `returning` until the old services run with Promhive's data, and then `returned`.
import { existsSync, readFileSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { serviceArguments } from '../init/local-service.ts'
import { program } from '../init/service.ts'
import { dataDirectory } from '../init/setup.ts'
import { serverOf } from '../tool/api-client.ts'
import { sleep, toolPorts } from '../tool/tool-io.ts'
import { refuseHive } from '../tool/tsdb/export.ts'
import { transferAlertmanagerState } from './alertmanager-state.ts'
import { readAlertmanagerUrls } from './observation.ts'
import {
  enterPhase,
  forgetMigration,
  oldServices,
  oldUnitsText,
  ownUnit,
  refusal,
  type Migration,
  type Plan,
} from './plan.ts'
import { checkSpace, formerPrefix, ownEntries } from './samples.ts'
import { startOld, stopOld, stopPromhive } from './switching.ts'
import { asUser, isRunning, run, systemctl, unitProperties } from './system.ts'
import { say, type Step } from './terminal.ts'

const { clock, disk } = toolPorts
const discoveryMsMax = 30_000

/**
 * Where Promhive has its data now. Its flags may have been edited since the move, and may be invalid, so they are
 * searched instead of parsed.
 */
function ownDirectories(): Readonly<{ samples: string; alertmanager: string }> {
  // Splits `--name=value`, so that a value is always the word after its flag
  const words = serviceArguments(nodeConfigFiles)?.flatMap((word) => word.split(/=(.*)/, 2)) ?? []
  const pathOf = (flag: string, otherwise: string): string => {
    const path = resolve(dataDirectory, words.find((_, i) => words[i - 1] === flag) || otherwise)
    return existsSync(path) ? path : otherwise
  }
  const samples = pathOf('--storage.tsdb.path', dataDirectory)
  return { samples, alertmanager: pathOf('--alertmanager.storage.path', `${samples}/alertmanager`) }
}

export const hasPromhiveRun = (): boolean => existsSync(`${ownDirectories().samples}/promhive`)

/** Only warns if the phase cannot be recorded: a full disk must not keep the old services down. */
export function enterPhaseIfPossible(migration: Migration, phase: Migration['phase']): void {
  try {
    enterPhase(migration, phase)
  } catch (thrown) {
    say(`WARNING: ${messageOf(thrown)}`)
  }
}

/** Throws if the old services could not take over. Changes nothing. */
export async function checkWayBack(plan: Plan): Promise<void> {
  for (const service of oldServices(plan)) {
    if (!existsSync(service.executable) || (await unitProperties(service.unit))['LoadState'] !== 'loaded')
      throw refusal(`${service.unit} is masked or no longer installed. Restore it first`)
    // Throws if the client settings are unusable
    serverOf(service, nodeConfigFiles)
  }

  const { samples } = ownDirectories()
  refuseHive(samples)
  if (disk.list(`${samples}/saved`).length > 0)
    say(
      `WARNING: the old services will not have the rules and routes that were saved in the browser or by the API (${samples}/saved).`,
    )
  try {
    say(await checkSpace(samples, plan.prometheus.dataDirectory))
  } catch (thrown) {
    // If nothing monitors, the old services are needed even without the newest samples
    if (await isRunning(ownUnit)) throw thrown
    say(`WARNING: ${messageOf(thrown)}`)
  }
}

/** If the data cannot be handed over, the old services start anyway, and the phase stays `returning`. */
export function backSteps(migration: Migration): Step[] {
  const { plan } = migration
  let isHandedOver = false
  return [
    {
      title: `Stop ${ownUnit}`,
      async run() {
        enterPhaseIfPossible(migration, 'returning')
        await stopPromhive()
      },
    },
    {
      title: `Add the samples${plan.alertmanager ? ' and silences' : ''} since the move to the old directories`,
      async run() {
        try {
          await handOver(plan)
          isHandedOver = true
        } catch (thrown) {
          say(`WARNING: ${messageOf(thrown)}`)
        }
      },
    },
    {
      title: `Start ${oldUnitsText(plan)}, and disable Promhive`,
      async run() {
        await startOld(plan)
        await checkAlerting(migration)
        if (isHandedOver) enterPhaseIfPossible(migration, 'returned')
      },
    },
  ]
}

/** Writes Promhive's samples and Alertmanager state into the directories of the old services. */
async function handOver(plan: Plan): Promise<void> {
  const { prometheus, alertmanager, account } = plan
  if (!hasPromhiveRun()) return say('Promhive has stored nothing.')
  const own = ownDirectories()

  // A reboot, a person or an interrupted command may have started the old services
  await stopOld(plan)

  if (alertmanager) transferAlertmanagerState({ account, dataDirectory: own.alertmanager }, alertmanager, say)
  // In a process of its own, so that the old services also start if it runs out of memory
  const { stdout, stderr } = await run([...program, 'tool', 'tsdb', 'export', own.samples, prometheus.dataDirectory], {
    account,
  })
  say((stderr + stdout).trimEnd())
}

/**
 * Throws unless the restarted Prometheus discovers an Alertmanager. Promhive needs no `alerting` section, so somebody
 * may have removed it, and all pages would be lost. `before` is what Prometheus showed before the move.
 */
async function checkAlerting({ plan, before }: Migration): Promise<void> {
  if (plan.alertmanager === undefined) return

  const deadlineMs = clock.monotonicMs() + discoveryMsMax
  while (clock.monotonicMs() < deadlineMs) {
    try {
      if ((await readAlertmanagerUrls(plan.prometheus)).length > 0) return
    } catch (thrown) {
      return say(`WARNING: check yourself that Prometheus knows its Alertmanager: ${messageOf(thrown)}`)
    }
    await sleep(500)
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
  { account, files }: Plan,
  { keepsData }: Readonly<{ keepsData: boolean }>,
): Promise<void> {
  const entries = ownEntries()
  if (keepsData && entries.length > 0) {
    const folder = `${dataDirectory}/${formerPrefix}${new Date().toISOString().replace(/:|\.\d+/g, '')}`
    const settings = files
      .filter(({ path }) => existsSync(path))
      .map(({ path }) => ({ name: basename(path), bytes: readFileSync(path) }))
    asUser(account, () => {
      disk.makeDirectory(folder)
      for (const { name, bytes } of settings) disk.write(`${folder}/${name}`, bytes)
      disk.makePrivate?.(folder)
      for (const name of entries) disk.rename(`${dataDirectory}/${name}`, `${folder}/${name}`)
    })
    say(`Promhive's data and flags are in ${folder}. Remove it when you no longer need them.`)
  } else {
    asUser(account, () => entries.forEach((name) => disk.remove(`${dataDirectory}/${name}`)))
  }

  // The directory belongs to Prometheus' user. If a later service ran as `promhive`, systemd would change the owner of
  // all its contents, including blocks that are hard-linked with Prometheus'. Changing only the directory prevents
  // that. The command fails harmlessly if there is no such user, as after an installation from the tarball
  await run(['chown', 'promhive:', dataDirectory]).catch(() => {})
  for (const { path } of files) disk.remove(path)
  await systemctl('daemon-reload')
  forgetMigration()
}
