// The command line of `promhive migrate`. Exit codes: 0 success, 1 refused or failed; the message says which services
// run.
import { Command, Option } from 'commander'
import type { MigrateFlags } from './plan.ts'
import { onlyOnce } from '../tool/only-once.ts'

export function migrateCommand(): Command {
  // A flag that applies only to the move itself, and not to --back or --finish
  const forMove = (flags: string, help: string): Option => new Option(flags, help).conflicts(['back', 'finish'])
  const command = new Command('promhive migrate')
    .description(
      'Replaces the running systemd services of Prometheus and Alertmanager by Promhive, with their flags, samples and silences. ' +
        'Their data stays unchanged, and they run again if Promhive does not start or shows differences. ' +
        'After an interruption, the same command continues. Run it as root.',
    )
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option('--back', 'return to the old services, with the samples and silences since the move')
    .addOption(
      new Option(
        '--finish',
        "free disk space: remove Prometheus' old copy of the samples that Promhive has taken over",
      ).conflicts('back'),
    )
    .option('--accept-losses', 'with --back: let Prometheus delete the samples that exceed its retention')
    .option('--yes', 'do not ask for confirmation')
    .option('--dry-run', 'check and print the plan; change nothing')
    .addOption(forMove('--accept-differences', 'keep Promhive running even if the final comparison finds differences'))
    .addOption(
      forMove(
        '--config.file <file>',
        'a copy of prometheus.yml for Promhive, with settings that the old version refuses',
      ),
    )
    .addOption(
      forMove(
        '--storage.tsdb.path <directory>',
        "an empty directory for Promhive's data, by default on the file system of Prometheus' data",
      ),
    )
    .addOption(forMove('--keep-alertmanager', 'replace only Prometheus').conflicts('alertmanagerUnit'))
    .addOption(forMove('--prometheus-unit <name>', 'the Prometheus to replace, if several run'))
    .addOption(forMove('--alertmanager-unit <name>', 'the Alertmanager to replace, if several run'))
    .option('--http.config.file <file>', "HTTP client settings for Prometheus' API, if it needs a login or TLS")
    .option('--alertmanager.http.config.file <file>', "the same for the Alertmanager's API")
    .action(async (flags: MigrateFlags) => {
      const { processContext } = await import('./context.ts')
      const { migrate } = await import('./migrate.ts')
      await migrate(processContext(), flags)
    })
  return onlyOnce(command)
}
