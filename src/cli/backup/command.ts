// The command lines of `promhive backup` and `promhive restore`. Exit codes: 0 success, 1 failure.
import { Command } from 'commander'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { BackupFlags } from './back-up.ts'

export function backupCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  const command = new Command('promhive backup')
    .description(
      'Saves the configuration and all data of the server in this directory, or else of the service. ' +
        'The server may run or be stopped. On a node, it saves the data of the whole hive.',
    )
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .argument('<backup>', 'a new or empty directory')
    .option('--directory <directory>', 'where `promhive init` has written its files')
    .option('--storage.tsdb.path <path>', 'the data directory, if `promhive start` gets it on its command line')
    .action(async (destination: string, flags: BackupFlags) => {
      const { backUpInstallation } = await import('./back-up.ts')
      setExitCode(await backUpInstallation(destination, flags, io))
    })
  return onlyOnce(command)
}

export function restoreCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  return new Command('promhive restore')
    .description(
      'Sets up the configuration and all data from a backup, instead of `promhive init`. It overwrites no file.',
    )
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .argument('<backup>', 'the directory that `promhive backup` has written')
    .argument('[directory]', 'where to write the files, default the current directory')
    .option('--service', 'as root: write to /etc/promhive and /var/lib/promhive, and start a systemd service')
    .action(async (backup: string, directory: string | undefined, { service }: Readonly<{ service?: true }>) => {
      const { restoreInstallation } = await import('./restore.ts')
      setExitCode(await restoreInstallation(backup, { directory, isService: service === true }, io))
    })
}
