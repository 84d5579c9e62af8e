// `promhive migrate`: replaces the systemd services of Prometheus and Alertmanager (the old services) by Promhive, or
// goes back to them. Decides what remains to be done after an interruption, and which side runs after a failure.
//
// The progress is recorded as a phase (plan.ts). The move passes through `copying` and `checking` to `moved`. The way
// back is `returning` until the old services have Promhive's data, and `returned` until the cleanup has ended.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { toolPorts } from '../tool/tool-io.ts'
import { backSteps, checkWayBack, cleanUp, enterPhaseIfPossible, hasPromhiveRun } from './back.ts'
import { moveSteps } from './move.ts'
import {
  oldServices,
  oldUnitsText,
  ownUnit,
  readMigration,
  refusal,
  type MigrateFlags,
  type Migration,
  type OldService,
} from './plan.ts'
import { prepare, refuseExistingSetup } from './preparation.ts'
import { startOld, startPromhive, stopOld, stopPromhive } from './switching.ts'
import { isRunning } from './system.ts'
import { confirm, outliveTerminal, runSteps, say } from './terminal.ts'

const backCommand = 'sudo promhive migrate --back'

export async function migrate(options: MigrateFlags): Promise<void> {
  if (!existsSync('/run/systemd/system'))
    throw refusal('systemd is not running. For containers and other setups, see docs/migration.md')
  if (process.getuid!() !== 0) throw refusal('run this command with sudo')
  // The service must be able to read new files, whatever root's umask is
  process.umask(0o022)

  const lock = toolPorts.disk.lock('/run/promhive-migrate.lock')
  try {
    await lock.settled
    // Null unless an earlier command has begun a migration
    const recorded = readMigration()
    updateLogin(recorded?.plan.prometheus, options['http.config.file'])
    updateLogin(recorded?.plan.alertmanager, options['alertmanager.http.config.file'])
    await (options.back ? goBack(recorded, options) : move(recorded, options))
  } finally {
    lock.release()
  }
}

/** Updates the recorded file with HTTP client settings: the one that was given for the move may be gone by now. */
function updateLogin(service: OldService | undefined, given: string | undefined): void {
  if (service === undefined) return
  if (given !== undefined) service.httpConfigFile = resolve(given)
  // Without TLS, the way back can do without the file: its readiness check also accepts the status 401
  else if (service.url.startsWith('http:') && !existsSync(service.httpConfigFile)) service.httpConfigFile = ''
}

/** Replaces the old services, or continues an interrupted attempt. If a step fails, the old services run again. */
async function move(recorded: Migration | null, options: MigrateFlags): Promise<void> {
  if (recorded?.phase === 'moved') {
    if (!(await isRunning(ownUnit)))
      throw refusal(`the move is complete, but ${ownUnit} does not run. Start it, or run: ${backCommand}`)
    return say(`Promhive has already replaced ${oldUnitsText(recorded.plan)}. To return: ${backCommand}`)
  }
  if (recorded?.phase === 'returning') throw refusal(`the way back is not complete. Run: ${backCommand}`)
  if (recorded?.phase === 'returned') {
    say('The way back to the old services was interrupted, and has to be completed first.')
    await goBack(recorded, options)
    if (options.dryRun) return
    throw refusal('the old services run again. Repeat the command for a new attempt')
  }

  // Only `copying` and `checking` remain. Once Promhive has run, it has data of its own, so skip the copying
  const hasNewData = recorded !== null && (hasPromhiveRun() || (await isRunning(ownUnit)))
  const migration =
    recorded !== null && hasNewData
      ? { ...recorded, phase: 'checking' as const }
      : await fromTheStart(recorded, options)
  if (recorded !== null) say('Continuing the interrupted migration.')

  const steps = moveSteps(migration, options)
  if (!(await confirm(steps, options))) return

  // From here on, a closed terminal must not leave the machine without monitoring
  outliveTerminal()
  try {
    await runSteps(steps)
  } catch (thrown) {
    say(`${messageOf(thrown)}\n\nGoing back.`)
    // If Promhive ran before this command, it may have days of samples and silences, which the old services must get
    await (hasNewData ? returnWithData(migration) : abandon(migration))
    throw new PromhiveError(
      'UNAVAILABLE',
      `The migration failed. Running again: ${oldUnitsText(migration.plan)}.`,
      {},
      thrown,
    )
  }
  say(
    `\nPromhive runs at ${migration.plan.prometheus.url}. Reload it with: sudo systemctl reload promhive\nTo return: ${backCommand}`,
  )
}

/**
 * A migration in its first phase. The plan is made anew, because the flags of the old services may have changed since
 * an interruption. Planning needs these services to run, so if one of them is down, the recorded plan is used.
 */
async function fromTheStart(recorded: Migration | null, options: MigrateFlags): Promise<Migration> {
  if (recorded === null) {
    refuseExistingSetup()
  } else {
    for (const { unit } of oldServices(recorded.plan))
      if (!(await isRunning(unit))) return { ...recorded, phase: 'copying' }
  }

  return { version: 1, phase: 'copying', ...(await prepare(options)) }
}

/** Starts the old services after a failed move, without giving them any of Promhive's data. */
async function abandon(migration: Migration): Promise<void> {
  await stopPromhive()

  // The data of the failed attempt is only set aside. The phase `returned` keeps a later --back from handing it to the
  // old services
  const keepsData = hasPromhiveRun()
  if (keepsData) enterPhaseIfPossible(migration, 'returned')
  try {
    await startOld(migration.plan)
  } catch (thrown) {
    throw new PromhiveError(
      'UNAVAILABLE',
      `${messageOf(thrown)}\nMONITORING IS DOWN. Correct this, and run: ${backCommand}`,
      {},
      thrown,
    )
  }
  await cleanUp(migration.plan, { keepsData })
}

async function goBack(migration: Migration | null, options: MigrateFlags): Promise<void> {
  if (migration === null)
    throw refusal('no migration is on record on this machine. docs/migration.md has the manual way back')
  const { plan } = migration

  if (migration.phase === 'returned') {
    // No data is left to hand over, but an earlier command has ended before the cleanup
    const steps = [
      { title: 'Make sure that the old services run', run: () => stopPromhive().then(() => startOld(plan)) },
    ]
    if (!(await confirm(steps, options))) return
    await runSteps(steps)
    await cleanUp(plan, { keepsData: true })
  } else {
    await checkWayBack(plan)
    if (!(await confirm(backSteps(migration), options))) return
    outliveTerminal()
    await returnWithData(migration)
  }
  say(`\nRunning again: ${oldUnitsText(plan)}.`)
}

/** Hands Promhive's data to the old services and starts them. If they do not work, starts Promhive again. */
async function returnWithData(migration: Migration): Promise<void> {
  const { plan } = migration
  try {
    await runSteps(backSteps(migration))
  } catch (thrown) {
    say(messageOf(thrown))
    const outcome = (await restartPromhive(migration))
      ? 'Promhive runs again'
      : 'Promhive does not start either: MONITORING IS DOWN'
    throw new PromhiveError(
      'UNAVAILABLE',
      `The old services do not work. ${outcome}. Correct this, and run: ${backCommand}`,
      {},
      thrown,
    )
  }

  // The steps update `migration.phase`, and leave it at `returning` if they could not hand the data over
  if (migration.phase !== 'returned')
    throw new PromhiveError(
      'UNAVAILABLE',
      `The old services run, but lack data. Correct the problem above, and run: ${backCommand}`,
    )
  await cleanUp(plan, { keepsData: true })
}

/** Returns whether Promhive has started. If not, tries the old services once more: one of them is better than none. */
async function restartPromhive(migration: Migration): Promise<boolean> {
  try {
    await stopOld(migration.plan)
    await startPromhive(migration.plan)
    enterPhaseIfPossible(migration, 'moved')
    return true
  } catch (thrown) {
    say(messageOf(thrown))
    await stopPromhive()
    await startOld(migration.plan).catch(() => {})
    return false
  }
}
