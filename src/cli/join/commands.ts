// The command lines of `promhive join`, `promhive cluster invite` and `promhive cluster pull`. Exit codes: 0 success, 1
// failure.
import { Command } from 'commander'
import type { ToolIo } from '../tool/tool-io.ts'
import type { JoinFlags } from './join.ts'
import type { PullFlags } from './pull.ts'
import type { NodeChoices } from './service-flags.ts'

const withNodeChoices = (command: Command): Command =>
  command
    .option('--cluster.name <name>', 'name of this node, default the host name')
    .option('--cluster.zone <zone>', 'its rack or site. Replicas and NATS servers are placed in different zones')
    .option('--cluster.address <host[:port]>', 'where other nodes reach it, default the address that they see')
    .option('--cluster.listen-address <[host]:port>', 'the first of its three ports, default :7090')

export function joinCommand(io: ToolIo): Command {
  return withNodeChoices(new Command('promhive join'))
    .description(
      'As root: checks this machine, copies the configuration from a member of a hive, and starts a service that joins the hive. ' +
        'It asks for the secret that `promhive cluster invite` prints.',
    )
    .argument('<member>', 'HOST or HOST:PORT of any member')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option('--secret-file <file>', 'read the secret from this file')
    .option('--yes', 'give an installed blackbox exporter the settings of the hive without asking')
    .option('--force', 'join even if this machine lacks files, or cannot reach targets')
    .option('--no-wait', 'do not wait until the copies are complete')
    .action(async (member: string, flags: JoinFlags) => (await import('./join.ts')).join(member, flags, io))
}

export function addServiceVerbs(cluster: Command, io: ToolIo): void {
  const refuseUrl = (command: Command): void => {
    if (cluster.getOptionValueSource('url') === 'cli')
      command.error('cannot use --url: this command changes the service on this machine')
  }

  withNodeChoices(cluster.command('invite'))
    .hook('preAction', refuseUrl)
    .description(
      'As root: makes the service on this machine a hive, unless it is in one, and prints what another machine needs to join.',
    )
    .action(async (choices: NodeChoices) => (await import('./invite.ts')).invite(choices, io))

  cluster
    .command('pull <node>')
    .hook('preAction', refuseUrl)
    .description(
      'As root: fetches the configuration of another node, shows the changes, checks them and reloads. The old files are kept.',
    )
    .option('--yes', 'apply the changes without confirmation')
    .option('--dry-run', 'only show the changes')
    .action(async (node: string, flags: PullFlags) => (await import('./pull.ts')).pull(node, flags, io))
}
