// The command line of `promhive export`. Exit codes: 0 success, 1 failure.
import { Command } from 'commander'
import { exportDirectory } from '../../config/init-layout.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { ExportFlags } from './export.ts'

export function exportCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  const command = new Command('promhive export')
    .description(
      'Writes the dashboards and rules that were saved in the browser to files, which a server can load. ' +
        'The server may run or be stopped. No file that you have edited is overwritten.',
    )
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .argument('[destination]', `default ${exportDirectory}/ beside the server's other files`)
    .option('--directory <directory>', 'where `promhive init` has written its files')
    .option('--storage.tsdb.path <path>', 'the data directory, if `promhive start` gets it on its command line')
    .action(async (destination: string | undefined, flags: ExportFlags) => {
      const { exportSaved } = await import('./export.ts')
      setExitCode(exportSaved(destination, flags, io))
    })
  return onlyOnce(command)
}
