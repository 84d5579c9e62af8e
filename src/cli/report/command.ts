// The command line of `promhive report`.
import { Command, Option } from 'commander'
import { defaultUrl } from '../init/local-service.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { ReportFlags } from './report.ts'

const collect = (value: string, earlier: readonly string[] = []): string[] => [...earlier, value]

export function reportCommand(io: ToolIo): Command {
  const command = new Command('promhive report')
    .description('Says how available each target was. Without a period, it covers the last 30 days.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .argument('[target...]', 'names, addresses or machines; default: all targets')
    .option('--month <month>', 'the period, such as 2026-12')
    .option('--since <date>', 'its first day, such as 2026-12-24, or a time in RFC 3339')
    .option('--until <date>', 'its last day, or the time of its end; default: now')
    .option('--timezone <zone>', "whose days and months are meant, such as Europe/Berlin; default: this machine's")
    .option('--team <team>', 'only the targets of this team; may be repeated', collect)
    .option('--outages', 'list the outages of one target')
    .addOption(new Option('--output <format>', 'the format').choices(['table', 'csv', 'json']).default('table'))
    .option('--url <url>', 'the server', defaultUrl(io))
    .option('--http.config.file <file>', 'file with the login', '')
    .action(async (targets: string[], flags: ReportFlags) => {
      const { printReport } = await import('./report.ts')
      await printReport(targets, flags, io)
    })
  return onlyOnce(command, { repeatable: ['--team'] })
}
