// The command lines of `promhive add`, `remove` and `list`. Exit codes: 0 success, 1 failure.
import { Command, InvalidArgumentError } from 'commander'
import { setShortRunFlags } from '../../core/ports/node/heap-flags.js'
import { readDuration, readPorts } from '../init/flag-values.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { AddFlags } from './add.ts'
import { isJobName, isName, jobRule, nameRule } from '../../server/targets/argument.ts'

const directoryCommand = (name: string): Command =>
  new Command(`promhive ${name}`)
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option(
      '--directory <path>',
      'the one that `promhive init` wrote, default the current one if it is such, or else /etc/promhive',
    )

const targetCommand = (name: string): Command =>
  directoryCommand(name).argument(
    '<target>',
    'HOST for all exporters of a machine; HOST:PORT or the URL of /metrics for one; the URL of a web site; ' +
      'or tcp://HOST:PORT, tls://HOST:PORT, ping://HOST or cron://NAME',
  )

export function addCommand(io: ToolIo): Command {
  const command = targetCommand('add')
    .description(
      'Tries the exporters of a machine, a web site, a port or a ping, and adds them or a cron job to the files that the server watches.' +
        "\n\nExamples:\n  promhive add web1.example.org\n  promhive add https://shop.example.org --keyword='Add to cart'\n  promhive add cron://backup --every=1d",
    )
    .option('--name <name>', 'name on pages and in notifications, instead of the host or URL', readName)
    .option('--job <name>', 'label `job` of one exporter or check, but not of a web site', readJob)
    .option('--machine <name>', 'machine that the target belongs to, or `none`, default the one with the same host')
    .option('--team <name>', 'team whose channels get its alerts, or `none`')
    .option('--behind <name>', 'machine or target without which this one cannot be reached')
    .option('--down-after <duration>', 'how long the target may fail before it pages, default as for all targets')
    .option('--interval <duration>', 'how often it is scraped or checked, default as its job')
    .option('--timeout <duration>', 'how long a scrape or a check may take, default as its job')
    .option('--severity <severity>', 'of the alert for its failure: critical, warning or info')
    .option('--slow-above <duration>', 'response time above which a check alerts, such as 500ms')
    .option('--objective <percent>', 'share of 30 days that a check must be up, such as 99.9')
    .option('--disk-percent <number>', "how full a machine's disks may be before it alerts")
    .option('--memory-percent <number>', "how full a machine's memory may be before it alerts")
    .option('--cpu-percent <number>', "how busy a machine's CPUs may be before it alerts")
    .option(
      '--ports <numbers>',
      'ports to look for exporters on, separated by commas, default the well-known ones',
      readPorts,
    )
    .option('--keyword <text>', 'text that the page of a web site must contain')
    .option(
      '--status <codes>',
      'HTTP statuses that a web site must respond with, such as 200,401 or 200-399, default any of 2xx',
    )
    .option('--insecure', 'accept any certificate of a web site or of tls://')
    .option('--no-insecure', 'with --replace: check the certificate again')
    .option('--user <name>', 'user for the basic authentication of a web site, whose password is asked for')
    .option('--password-file <path>', 'file with the password of --user, which is read once')
    .option(
      '--headers-file <path>',
      'file with a line `Name: value` for each header to send to a web site, which is read once',
    )
    .option('--proxy <url>', 'proxy for a web site, or `env` for the one that HTTPS_PROXY or HTTP_PROXY names now')
    .option('--proxy.password-file <path>', "file with the password of the user in the proxy's URL, which is read once")
    .option('--job-credentials', 'send the credentials and headers of the job in prometheus.yml to this host too')
    .option('--every <duration>', 'how often a cron job runs, such as 1d', readCronDuration)
    .option('--schedule <expression>', 'when a cron job runs, as in its crontab, such as "0 4 * * 1-5"')
    .option('--timezone <name>', "time zone of a cron job's machine, such as Europe/Berlin, default this machine's")
    .option(
      '--grace <duration>',
      'how late a cron job may be, from 1m to 2h by default, depending on how often it runs',
      readCronDuration,
    )
    .option('--replace', 'change the target with this name or address, or all exporters of a machine')
    .option('--force', 'add the target even if the check fails')
    .action(async (target: string, flags: AddFlags) => {
      const { add } = await import('./add.ts')
      setShortRunFlags()
      await add(target, flags, io)
    })
  return onlyOnce(command, {
    advice: 'For a second keyword, add a second check with a --name. Statuses and ports are separated by commas.',
  })
}

export function removeCommand(io: ToolIo): Command {
  const command = targetCommand('remove')
    .description(
      'Stops monitoring what `promhive add` has added. The target may also be given by its name. Stored samples are kept.',
    )
    .action(async (target: string, { directory }: AddFlags) => (await import('./add.ts')).remove(target, directory, io))
  return onlyOnce(command)
}

export function listCommand(io: ToolIo): Command {
  const command = directoryCommand('list')
    .description('Lists the targets in the files of the configuration. The server need not run.')
    .action(async ({ directory }: AddFlags) => (await import('./list.ts')).list(directory, io))
  return onlyOnce(command)
}

export function rulesCommand(io: ToolIo): Command {
  return directoryCommand('rules')
    .description('Prints the built-in alerting rules that are in use, as a rule file. The server need not run.')
    .argument('[name...]', 'print only these rules, even if they are replaced or turned off')
    .action(async (names: string[], { directory }: AddFlags) =>
      (await import('./rules.ts')).printRules(names, directory, io),
    )
}

const readCronDuration = (text: string): number =>
  readDuration(text, { minMs: 0, maxMs: Infinity, description: 'such as 30m or 1d' })

function readName(text: string): string {
  if (!isName(text)) throw new InvalidArgumentError(`It must be ${nameRule}`)
  return text
}

function readJob(text: string): string {
  if (!isJobName(text)) throw new InvalidArgumentError(`It must be ${jobRule}`)
  return text
}
