// The command line of `promhive keep-availability`. Exit codes: 0 success, 1 failure.
import { Command } from 'commander'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { KeepFlags } from './keep-availability.ts'

export function keepAvailabilityCommand(io: ToolIo): Command {
  const command = new Command('promhive keep-availability')
    .description(
      'Makes a running server, or its whole hive, keep the few series that `promhive report` reads for 400 days. ' +
        'All others keep their retention.',
    )
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option('--off', 'give these series the usual retention again, which removes their older samples at once')
    .option('--yes', 'confirm --off')
    .option('--url <url>', 'the server; default: the one in this directory, or else the service')
    .option('--http.config.file <file>', 'file with the login', '')
    .action(async (flags: KeepFlags) => (await import('./keep-availability.ts')).keepAvailability(flags, io))
  return onlyOnce(command)
}
