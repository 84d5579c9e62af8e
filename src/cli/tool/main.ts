// The entry points of `promhive tool` and of the other commands that are built with it. Each runs a command line to its
// exit code.
import { type Command, CommanderError } from 'commander'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { exitCodes } from './check/io.ts'
import { toolIo, type ToolIo } from './tool-io.ts'

/** Runs a command line, which does not include `tool`. @returns the exit code. */
export async function tool(argv: readonly string[]): Promise<number> {
  return run((await import('./commands.ts')).toolCommands, argv)
}

/** Runs a command line of `promhive cluster`. */
export async function cluster(argv: readonly string[]): Promise<number> {
  return run((await import('./cluster.ts')).clusterCommands, argv)
}

/** Runs a command line of `promhive init`, or of a command for the server that it has set up. */
export async function setup(
  name: 'init' | 'add' | 'remove' | 'list' | 'rules' | 'notify' | 'status' | 'dismiss' | 'check',
  argv: readonly string[],
): Promise<number> {
  if (name === 'init') {
    const { initCommand } = await import('../init/command.ts')
    return run(initCommand, argv)
  }

  if (name === 'notify') return run((await import('../notify/command.ts')).notifyCommand, argv)

  // These modules export a function for each command, such as `statusCommand`
  if (name === 'status' || name === 'dismiss' || name === 'check') {
    const statusCommands = await import('../status/command.ts')
    return run(statusCommands[`${name}Command`], argv)
  }
  const targetCommands = await import('../add/command.ts')
  return run(targetCommands[`${name}Command`], argv)
}

/** Runs a command line of `promhive report`. */
export async function report(argv: readonly string[]): Promise<number> {
  return run((await import('../report/command.ts')).reportCommand, argv)
}

/** Runs a command line of `promhive status-page`. */
export async function statusPage(argv: readonly string[]): Promise<number> {
  return run((await import('../status-page/command.ts')).statusPageCommand, argv)
}

/** Runs a command line of `promhive user`. */
export async function user(argv: readonly string[]): Promise<number> {
  return run((await import('../user/command.ts')).userCommand, argv)
}

/** Runs a command line of `promhive export`. */
export async function exportSaved(argv: readonly string[]): Promise<number> {
  return run((await import('../export/command.ts')).exportCommand, argv)
}

/** Runs a command line of `promhive maintenance`. */
export async function maintenance(argv: readonly string[]): Promise<number> {
  return run((await import('../maintenance/command.ts')).maintenanceCommand, argv)
}

/** Runs a command line of `promhive keep-availability`. */
export async function keepAvailability(argv: readonly string[]): Promise<number> {
  return run((await import('../keep-availability/command.ts')).keepAvailabilityCommand, argv)
}

/** Runs a command line of `promhive backup` or `promhive restore`. */
export async function backup(name: 'backup' | 'restore', argv: readonly string[]): Promise<number> {
  return run((await import('../backup/command.ts'))[`${name}Command`], argv)
}

/** Runs a command line of `promhive join`. */
export async function join(argv: readonly string[]): Promise<number> {
  return run((await import('../join/commands.ts')).joinCommand, argv)
}

/** Runs a command line of `promhive migrate`. */
export async function migrate(argv: readonly string[]): Promise<number> {
  return run((await import('../migrate/command.ts')).migrateCommand, argv)
}

/** Runs a command line of `promhive completion`. @param load loads a program that is built separately. */
export async function completion(
  argv: readonly string[],
  load: (name: string) => Promise<{ commandLine: () => Command }>,
): Promise<number> {
  const [{ completionCommand }, { initCommand }] = await Promise.all([
    import('../completion/command.ts'),
    import('../init/command.ts'),
  ])
  const { addCommand, listCommand, removeCommand, rulesCommand } = await import('../add/command.ts')
  const { checkCommand, dismissCommand, statusCommand } = await import('../status/command.ts')
  const { backupCommand, restoreCommand } = await import('../backup/command.ts')
  const { exportCommand } = await import('../export/command.ts')
  const { reportCommand } = await import('../report/command.ts')
  const { maintenanceCommand } = await import('../maintenance/command.ts')
  const { keepAvailabilityCommand } = await import('../keep-availability/command.ts')
  const { notifyCommand } = await import('../notify/command.ts')
  const { migrateCommand } = await import('../migrate/command.ts')
  const { statusPageCommand } = await import('../status-page/command.ts')
  const { userCommand } = await import('../user/command.ts')
  const { joinCommand } = await import('../join/commands.ts')
  const { toolCommands } = await import('./commands.ts')
  const { clusterCommands } = await import('./cluster.ts')
  return run(
    (io, setExitCode) =>
      completionCommand(io, async () => ({
        init: initCommand(io, setExitCode),
        add: addCommand(io),
        remove: removeCommand(io),
        list: listCommand(io),
        rules: rulesCommand(io),
        notify: notifyCommand(io, setExitCode),
        status: statusCommand(io),
        report: reportCommand(io),
        dismiss: dismissCommand(io),
        'status-page': statusPageCommand(io, setExitCode),
        maintenance: maintenanceCommand(io),
        'keep-availability': keepAvailabilityCommand(io),
        check: checkCommand(io, setExitCode),
        export: exportCommand(io, setExitCode),
        backup: backupCommand(io, setExitCode),
        restore: restoreCommand(io, setExitCode),
        user: userCommand(io),
        join: joinCommand(io),
        migrate: migrateCommand(),
        tool: toolCommands(io, setExitCode),
        cluster: clusterCommands(io, setExitCode),
        amtool: (await load('amtool')).commandLine(),
        sim: (await load('sim')).commandLine(),
        chaos: (await load('chaos')).commandLine(),
      })),
    argv,
  )
}

/** The interval of a timer that should never fire. */
const neverMs = 2 ** 30

/** Builds a command and runs it. The exit code is 0, unless the command sets another one or fails. */
async function run(
  buildCommand: (io: ToolIo, setExitCode: (code: number) => void) => Command,
  argv: readonly string[],
): Promise<number> {
  const io = toolIo()
  let exitCode: number = exitCodes.success
  // Timers of the clock do not keep a process alive, and a command may wait for nothing else
  const keepAliveTimer = setInterval(() => {}, neverMs)
  try {
    const program = buildCommand(io, (code) => {
      exitCode = code
    })
    await program.parseAsync(argv, { from: 'user' })
    return exitCode
  } catch (thrown) {
    if (thrown instanceof CommanderError) return thrown.exitCode
    // A PromhiveError or a failed system call is reported by its message. Any other error is a bug, and keeps its stack
    const isSystemError = thrown instanceof Error && 'syscall' in thrown
    const isExpected = thrown instanceof PromhiveError || isSystemError
    if (!isExpected) throw thrown
    io.printError(messageOf(thrown))
    return exitCodes.failure
  } finally {
    clearInterval(keepAliveTimer)
    io.flush()
  }
}
