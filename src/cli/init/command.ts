// The command line of `promhive init`. Exit codes: 0 the files were written, 1 nothing was.
import { Command, InvalidArgumentError, Option } from 'commander'
import { parseDuration } from '../../model/duration.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { services } from './destinations.ts'
import { wellKnownPorts } from './exporters.ts'
import type { InitFlags } from './init.ts'

export function initCommand(io: ToolIo, ended: (code: number) => void): Command {
  const program = new Command('promhive init')
    .description(
      'Writes prometheus.yml, rules.yml and alertmanager.yml for this machine, and prints the command to start with. ' +
        'It looks for exporters on loopback, asks where notifications should go unless a flag says so, and sends a test notification. ' +
        'It never overwrites a file.',
    )
    .argument('[directory]', 'where to write the files', '.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option('--email <address>', 'send notifications by e-mail')
    .option('--smtp.server <host:port>', 'mail server, default localhost:25')
    .option('--smtp.user <name>', 'user of the mail server')
    .option('--smtp.password-file <file>', 'file with the password of that user')
    .option('--smtp.from <address>', 'sender, default the user or the recipient')
  for (const { flag, value, what } of services) program.option(`--${flag} <${value}>`, what)
  return program
    .addOption(new Option('--no-notifications', 'notify nobody, and do not ask').conflicts(['email', ...services.map(({ flag }) => flag)]))
    .option('--no-test', 'send no test notification')
    .addOption(
      new Option('--ports <numbers>', 'ports to look for exporters on, separated by commas')
        .argParser(readPorts)
        .default(wellKnownPorts, 'the well-known ones'),
    )
    .option('--disk-threshold <percent>', 'how full a disk may be without an alert', readPercent, 90)
    .addOption(
      new Option('--interval <duration>', 'how often to scrape and to evaluate rules').argParser(readInterval).default(15_000, '15s'),
    )
    .option('--web.listen-address <host:port>', 'address of the server, default 127.0.0.1:9090 or a free port', readAddress)
    .option(
      '--alertmanager.web.listen-address <host:port>',
      'address of its Alertmanager, default 127.0.0.1:9093 or a free port',
      readAddress,
    )
    .action(async (directory: string, flags: InitFlags) => ended(await (await import('./init.ts')).initialize(directory, flags, io)))
}

const isPort = (text: string): boolean => /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535
const portsMax = 100

function readPorts(text: string): number[] {
  const ports = text.split(/[\s,]+/).filter((port) => port !== '')
  if (!ports.every(isPort) || ports.length > portsMax)
    throw new InvalidArgumentError(`It must be up to ${portsMax} numbers from 1 to 65535.`)
  return ports.map(Number)
}

function readPercent(text: string): number {
  const percent = /^\d+(\.\d+)? ?%?$/.test(text) ? parseFloat(text) : NaN
  // 0.9 is far more likely to mean 90 % than what it says
  if (!(percent === 0 || (percent >= 1 && percent < 100))) throw new InvalidArgumentError('It must be a percentage such as 90.')
  return percent
}

function readInterval(text: string): number {
  const { ms, problem } = parseDuration(text)
  // The rules have windows of five minutes, which need several samples
  if (problem !== null || ms < 1_000 || ms > 120_000) throw new InvalidArgumentError('It must be a duration from 1s to 2m.')
  return ms
}

function readAddress(text: string): string {
  const port = /^(?:[\w.-]*|\[[\da-f:.]+\]):(\d+)$/i.exec(text)?.[1]
  if (port === undefined || !isPort(port)) throw new InvalidArgumentError('It must be an address such as 127.0.0.1:9090 or :9090.')
  return text
}
