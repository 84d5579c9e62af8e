// The command line of `promhive init`. Exit codes: 0 success, 1 nothing was written, or the service does not start.
import { Command, Option } from 'commander'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { defaultDiskPercent, defaultDownAfterMs } from '../../config/built-in-rules/rule.ts'
import { destinationKinds, notificationServices } from './destinations.ts'
import { wellKnownPorts } from '../../server/targets/exporters.ts'
import {
  readAddress,
  readDownAfter,
  readExternalUrl,
  readInterval,
  readPercent,
  readPorts,
  readRetention,
} from './flag-values.ts'
import type { InitFlags } from './init.ts'

/** Adds the flags that `DestinationFlags` describes. */
export function withDestinationFlags(command: Command): Command {
  command
    .option('--email <address>', 'send notifications by e-mail')
    .option('--smtp.server <host:port>', 'mail server, default the one that is set up, or else localhost:25')
    .option('--smtp.user <name>', 'user of the mail server')
    .option('--smtp.password-file <file>', 'file with the password of that user')
    .option('--smtp.from <address>', 'sender, default the user or the recipient')
    .option('--smtp.no-tls', 'send without encryption, to a relay in your network that needs no login')
    .option('--smtp.ca-file <file>', 'trust this certificate of the mail server, or this authority')
    .option('--smtp.tls-name <name>', "name in the mail server's certificate, default its host")
    .option('--smtp.insecure', 'accept any certificate of the mail server')
  for (const { flag, valueName, description } of notificationServices)
    command.option(`--${flag} <${valueName}>`, description)
  return command
    .option('--telegram <token>', 'token of a Telegram bot, from @BotFather')
    .option('--telegram.chat <id>', 'numeric id of the chat to which that bot writes')
    .option('--telegram.api-url <url>', "URL of your own Bot API server, default Telegram's")
    .option('--ntfy <url>', 'URL of a topic of ntfy, such as https://ntfy.sh/TOPIC')
    .option('--ntfy.token-file <file>', 'file with an access token for that topic')
}

/** Adds the flags that `ProxyFlags` describes. @param what is reached through the proxy. */
export const withProxyFlags = (command: Command, what: string): Command =>
  command
    .option('--proxy <url>', `proxy for ${what}, or \`env\` for the one that HTTPS_PROXY or HTTP_PROXY names now`)
    .option('--proxy.password-file <file>', "file with the password of the user in the proxy's URL, which is read once")

export function initCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  const program = new Command('promhive init')
    .description(
      'Writes the configuration and the first alerts for this machine, for `promhive start` or for a service. ' +
        'It looks for exporters on loopback, asks where notifications should go unless a flag says so, and sends a test notification. ' +
        'It never overwrites a file.\n\nExample:\n  sudo promhive init --service --email=ops@example.org',
    )
    .argument('[directory]', 'where to write the files, default the current directory, or /data/config in the image')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .optionsGroup('Usual flags:')
    .option('--service', 'as root: write to /etc/promhive, ask for a password, and start a systemd service')
    .option('--yes', 'for a service or container: accept the defaults, and write without confirmation')
    .option('--dry-run', 'print the files, except for those with secrets; write and send nothing')
    .option('--git', 'only prepare an existing setup for git: write .gitignore, and move the secrets out of its files')
    .option('--password-file <file>', 'file with the password for the user admin')
    .addOption(
      new Option(
        '--no-password',
        'admit everybody who can reach a service, a container or an Alertmanager beyond loopback',
      ).conflicts('passwordFile'),
    )
    .option(
      '--retention <duration>',
      'how long to keep samples, default 15d, or 90d for a service or container',
      readRetention,
    )
    .option(
      '--web.external-url <url>',
      'URL at which people open the server, for links in notifications',
      readExternalUrl,
    )
    .optionsGroup('Notifications:')

  withProxyFlags(withDestinationFlags(program), 'the heartbeat and all channels except mail')
    .addOption(new Option('--no-notifications', 'notify nobody, and do not ask').conflicts(destinationKinds))
    .option('--heartbeat <url>', 'send a request every minute to a service that notifies you when these stop')
    .option('--no-test', 'send no test notification')
    .optionsGroup('Targets and alerts:')
    .addOption(
      new Option('--ports <numbers>', 'ports to look for exporters on, separated by commas')
        .argParser(readPorts)
        .default(wellKnownPorts(), 'the well-known ones'),
    )
    .option('--disk-threshold <percent>', 'how full a disk may be without an alert', readPercent, defaultDiskPercent)
    .addOption(
      new Option('--interval <duration>', 'how often to scrape and to evaluate rules')
        .argParser(readInterval)
        .default(15_000, '15s'),
    )
    .addOption(
      new Option('--down-after <duration>', 'how long a target or check may be down without an alert')
        .argParser(readDownAfter)
        .default(defaultDownAfterMs, '5m'),
    )
    .optionsGroup('Addresses:')
    .option(
      '--blackbox <host:port>',
      'let the blackbox exporter at this address probe web sites, instead of the server itself',
      readAddress,
    )
    .option(
      '--web.listen-address <host:port>',
      'address of the server, default 127.0.0.1:9090 or a free port',
      readAddress,
    )
    .option(
      '--alertmanager.web.listen-address <host:port>',
      'address of its Alertmanager, default 127.0.0.1:9093 or a free port',
      readAddress,
    )
    .optionsGroup('Help:')
    .helpOption('-h, --help', 'show this help')
    .action(async (directory: string | undefined, flags: InitFlags & Readonly<{ git?: true }>) => {
      if (flags.git) return setExitCode(await (await import('../git/prepare.ts')).prepareForGit(directory, io))
      const { initialize } = await import('./init.ts')
      setExitCode(await initialize(directory, flags, io))
    })
  const gitOption = program.options.find(({ long }) => long === '--git')!
  gitOption.conflicts(program.options.filter((option) => option !== gitOption).map((option) => option.attributeName()))
  return onlyOnce(program, { advice: 'Afterwards, `promhive notify add` adds more channels of notifications.' })
}
