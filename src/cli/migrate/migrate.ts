// `promhive migrate`: replaces the systemd services of Prometheus and Alertmanager (the old services) by Promhive, or
// goes back to them. Decides what remains to be done after an interruption, and which side runs after a failure.
//
// The progress is recorded as a phase (plan.ts). The move passes through `copying` and `checking` to `moved`. The way
// back is `returning` until the old services have Promhive's data, and `returned` until the cleanup has ended.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { manualLink } from '../../../protocols/http/manual.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { isRunning } from '../../core/ports/systemd.ts'
import { backSteps, checkWayBack, cleanUp, enterPhaseIfPossible, preparingSteps } from './back.ts'
import type { Context } from './context.ts'
import { hasPromhiveRun } from './directories.ts'
import { finish } from './finish.ts'
import { mergeStep, moveSteps } from './move.ts'
import { isCopyCurrent } from './old-data.ts'
import {
  backCommand,
  finishCommand,
  oldServices,
  oldUnitsText,
  promhiveUnit,
  readMigration,
  refusal,
  type MigrateFlags,
  type Migration,
  type OldService,
} from './plan.ts'
import { prepare } from './preparation.ts'
import { missingProtections } from './protections.ts'
import { confirm, runSteps } from './steps.ts'
import { startOldServices, startPromhive, stopOldServices, stopPromhive } from './switching.ts'

const unavailable = (message: string, cause: unknown): PromhiveError =>
  new PromhiveError('UNAVAILABLE', message, {}, cause)

export async function migrate(context: Context, options: MigrateFlags): Promise<void> {
  if (!context.systemd.isBooted())
    throw refusal('systemd is not running. For containers and other setups, see docs/migration.md')
  if (!context.isSuperuser) throw refusal('run this command with sudo')

  const lock = context.disk.lock(`${context.root}/run/promhive-migrate.lock`)
  try {
    // Rejects if another `promhive migrate` holds the lock
    await lock.settled
    // Null unless an earlier command has begun a migration
    const recorded = readMigration(context)
    updateHttpConfigFile(recorded?.plan.prometheus, options['http.config.file'])
    updateHttpConfigFile(recorded?.plan.alertmanager, options['alertmanager.http.config.file'])
    if (options.back) await goBack(context, recorded, options)
    else if (options.finish) await finish(context, recorded, options)
    else await move(context, recorded, options)
  } finally {
    lock.release()
  }
}

/** Updates the recorded file with HTTP client settings: the one that was given for the move may be gone by now. */
function updateHttpConfigFile(service: OldService | undefined, givenFile: string | undefined): void {
  if (service === undefined) return
  if (givenFile !== undefined) {
    service.httpConfigFile = resolve(givenFile)
    return
  }

  // Without TLS, the way back can do without the file, because its readiness check also accepts the status 401
  if (service.url.startsWith('http:') && !existsSync(service.httpConfigFile)) service.httpConfigFile = ''
}

/** Replaces the old services, or continues an interrupted attempt. If a step fails, the old services run again. */
async function move(context: Context, recorded: Migration | null, options: MigrateFlags): Promise<void> {
  const chosenDirectory = options['storage.tsdb.path']
  if (recorded !== null && chosenDirectory && resolve(chosenDirectory) !== recorded.plan.dataDirectory)
    throw refusal(`the data has gone to ${recorded.plan.dataDirectory}. To choose again, first run: ${backCommand}`)

  if (recorded?.phase === 'moved') return handleRepeatedMove(context, recorded, options)
  if (recorded?.phase === 'returning') throw refusal(`the way back is not complete. Run: ${backCommand}`)
  if (recorded?.phase === 'returned') {
    context.print('The way back to the old services was interrupted, and has to be completed first.')
    await goBack(context, recorded, options)
    if (options.dryRun) return
    throw refusal('the old services run again. Repeat the command for a new attempt')
  }

  // Only `copying` and `checking` remain. Once Promhive has run, it has data of its own, which a copy must not replace
  const hasNewData =
    recorded !== null && (hasPromhiveRun(context, recorded.plan) || (await isRunning(context.systemd, promhiveUnit)))
  const migration = hasNewData ? recorded : await planMigration(context, recorded, options)
  if (recorded !== null) context.print('Continuing the interrupted migration.')

  // If the old services may have stored data since the copy too, both sides are merged and then copied again
  const needsMerge = hasNewData && !(await isCopyCurrent(context, migration))
  if (needsMerge) {
    // Prometheus starts on the merged samples only if the move fails again
    await checkWayBack(context, migration.plan, { acceptsLosses: true })
    migration.phase = 'copying'
  }
  const steps = [...(needsMerge ? [mergeStep(context, migration)] : []), ...moveSteps(context, migration, options)]
  if (!(await confirm(context, steps, options))) return

  // From here on, a closed terminal must not leave the machine without monitoring
  context.outliveTerminal()
  try {
    await runSteps(context, steps)
  } catch (thrown) {
    context.print(`${messageOf(thrown)}\n\nGoing back.`)
    // If Promhive ran before this command, it may have days of samples and silences, which the old services must get
    await (hasNewData ? returnWithData(context, migration) : abandon(context, migration))
    throw unavailable(`The migration failed. Running again: ${oldUnitsText(migration.plan)}.`, thrown)
  }

  context.print(
    `\nPromhive runs at ${migration.plan.prometheus.url}. Reload it with: sudo systemctl reload promhive\nTo return: ${backCommand}`,
  )
  context.print(`To free the space of the old data: ${finishCommand}`)
  context.print(blindSpotNotice(migration.plan.prometheus.url))
}

/** The only alert that the move adds. */
function blindSpotNotice(url: string): string {
  const guide = `${url.replace(/\/$/, '')}/${manualLink('blind-spots')}`
  return `Promhive sends the alert BlindSpot if it misses something, as after a dead agent or on a full disk: ${guide}`
}

/** Responds to a repeated command after a completed move. */
async function handleRepeatedMove(context: Context, migration: Migration, options: MigrateFlags): Promise<void> {
  if (!(await isRunning(context.systemd, promhiveUnit)))
    throw refusal(
      `the move is complete, but ${promhiveUnit} does not run. ` +
        `Stop ${oldUnitsText(migration.plan)} and start it, or run: ${backCommand}`,
    )
  context.print(`Promhive has already replaced ${oldUnitsText(migration.plan)}. To return: ${backCommand}`)

  // The blocking of the old units, or the reminder to run --finish, may still be missing
  const steps = missingProtections(context, migration)
  if (steps.length > 0 && (await confirm(context, steps, options))) await runSteps(context, steps)
}

/**
 * A migration in its first phase. The plan is made anew, because the flags of the old services may have changed since
 * an interruption. Planning needs these services to run, so if one of them is down, the recorded plan is used.
 */
async function planMigration(context: Context, recorded: Migration | null, options: MigrateFlags): Promise<Migration> {
  if (recorded !== null) {
    for (const { unit } of oldServices(recorded.plan))
      if (!(await isRunning(context.systemd, unit))) return { ...recorded, phase: 'copying' }
  }

  const { plan, before } = await prepare(context, options, recorded?.plan)
  return { version: 1, phase: 'copying', copied: [], plan, before }
}

/** Starts the old services after a failed move, without giving them any of Promhive's data. */
async function abandon(context: Context, migration: Migration): Promise<void> {
  await stopPromhive(context)

  // The data of the failed attempt is only set aside. The phase `returned` keeps a later --back from handing it to the
  // old services
  const keepsData = hasPromhiveRun(context, migration.plan)
  if (keepsData) enterPhaseIfPossible(context, migration, 'returned')
  try {
    await startOldServices(context, migration.plan)
  } catch (thrown) {
    throw unavailable(`${messageOf(thrown)}\nMONITORING IS DOWN. Correct this, and run: ${backCommand}`, thrown)
  }
  await cleanUp(context, migration.plan, { keepsData })
}

async function goBack(context: Context, migration: Migration | null, options: MigrateFlags): Promise<void> {
  if (migration === null)
    throw refusal('no migration is on record on this machine. docs/migration.md has the manual way back')
  const { plan } = migration

  if (migration.phase === 'returned') {
    // No data is left to hand over, but an earlier command has ended before the cleanup
    const steps = [
      {
        title: 'Make sure that the old services run',
        run: () => stopPromhive(context).then(() => startOldServices(context, plan)),
      },
    ]
    if (!(await confirm(context, steps, options))) return
    await runSteps(context, steps)
    await cleanUp(context, plan, { keepsData: true })
  } else {
    await checkWayBack(context, plan, { acceptsLosses: options.acceptLosses === true })
    const preparations = preparingSteps(context, plan)
    if (!(await confirm(context, [...preparations, ...backSteps(context, migration)], options))) return
    await runSteps(context, preparations)
    context.outliveTerminal()
    await returnWithData(context, migration)
  }
  context.print(`\nRunning again: ${oldUnitsText(plan)}.`)
}

/** Hands Promhive's data to the old services and starts them. If they do not work, starts Promhive again. */
async function returnWithData(context: Context, migration: Migration): Promise<void> {
  const { plan } = migration
  try {
    await runSteps(context, backSteps(context, migration))
  } catch (thrown) {
    context.print(messageOf(thrown))
    const hasRestarted = await restartPromhive(context, migration)
    const outcome = hasRestarted ? 'Promhive runs again' : 'Promhive does not start either: MONITORING IS DOWN'
    throw unavailable(`The old services do not work. ${outcome}. Correct this, and run: ${backCommand}`, thrown)
  }

  // The steps update `migration.phase`, and leave it at `returning` if they could not hand the data over
  if (migration.phase !== 'returned')
    throw new PromhiveError(
      'UNAVAILABLE',
      `The old services run, but lack data. Correct the problem above, and run: ${backCommand}`,
    )
  await cleanUp(context, plan, { keepsData: true })
}

/** Returns whether Promhive has started. If not, tries the old services once more: one of them is better than none. */
async function restartPromhive(context: Context, migration: Migration): Promise<boolean> {
  try {
    await stopOldServices(context, migration.plan)
    await startPromhive(context, migration.plan)
    enterPhaseIfPossible(context, migration, 'moved')
    return true
  } catch (thrown) {
    context.print(messageOf(thrown))
    await stopPromhive(context)
    await startOldServices(context, migration.plan).catch(() => {})
    return false
  }
}
