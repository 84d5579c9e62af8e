// The command lines of `promhive maintenance`. Exit codes: 0 success, 1 failure.
import { Command, Option } from 'commander'
import { defaultUrl } from '../init/local-service.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { ListFlags, MarkFlags, UnmarkFlags } from './maintenance.ts'

const timeHelp = "such as '2026-12-24 02:00', RFC 3339, or a whole day"

export function maintenanceCommand(io: ToolIo): Command {
  const program = new Command('promhive maintenance')
    .description('Lists, marks and unmarks the times in which downtime counts as maintenance.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
  const verb = (usage: string, description: string): Command =>
    program
      .command(usage)
      .description(description)
      .option('--timezone <name>', "of the given and the printed times; default: this machine's")
      .option('--url <url>', 'the server', defaultUrl(io))
      .option('--http.config.file <file>', 'file with the login', '')
  const change = (usage: string, description: string): Command =>
    verb(usage, description)
      .requiredOption('--reason <text>', 'why; it is recorded')
      .option('--author <name>', 'who; default: your user name. A login replaces it')
  const load = () => import('./maintenance.ts')

  verb('list', 'Lists past and planned windows, also those of silences.')
    .option('--since <time>', `${timeHelp}; default: 30 days ago`)
    .option('--until <time>', 'likewise')
    .addOption(new Option('--output <format>', 'the format').choices(['table', 'json']).default('table'))
    .action(async (flags: ListFlags) => (await load()).listWindows(flags, io))
  change('mark <target...>', 'Marks a time as maintenance, such as a past outage. It mutes no alerts.')
    .addHelpText('after', '\nA target is named as for `promhive report`, or by labels, such as team=shop.')
    .requiredOption('--since <time>', timeHelp)
    .requiredOption('--until <time>', 'likewise')
    .option('--public <text>', 'show it on the status page, with this text')
    .action(async (targets: string[], flags: MarkFlags) => (await load()).markWindows(targets, flags, io))
  change('unmark <id...>', 'Makes the downtime in these windows count again. A silence goes on muting.').action(
    async (ids: string[], flags: UnmarkFlags) => (await load()).unmarkWindows(ids, flags, io),
  )
  return onlyOnce(program)
}
