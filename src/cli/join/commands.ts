// The command lines of `promhive join`, `promhive cluster invite` and `promhive cluster pull`. Exit codes: 0 success, 1
// failure.
import { Command, Option } from 'commander'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { InviteFlags } from './invite.ts'
import type { JoinFlags } from './join.ts'
import type { CommandDependencies } from './node-service.ts'
import type { PullFlags } from './pull.ts'

/** Adds the flags that describe this machine as a node. */
const withNodeChoices = (command: Command): Command =>
  command
    .option('--cluster.name <name>', 'name of this node, default the host name')
    .option('--cluster.zone <zone>', 'its rack or site. Replicas and NATS servers are placed in different zones')
    .option('--cluster.address <host[:port]>', 'where other nodes reach it, default the address that they see')
    .option('--cluster.listen-address <[host]:port>', 'the first of its three ports, default :7090')

const copyIntoOption = (): Option =>
  new Option(
    '--copy-into <directory>',
    'also copy the files that the configuration names in this directory, without asking; can be repeated',
  ).argParser((directory, earlier?: string[]) => [...(earlier ?? []), directory])

/** @param noAnswerMessage the error message if the input ends before a question is answered. */
async function runOnThisMachine(
  io: ToolIo,
  noAnswerMessage: string,
  command: (deps: CommandDependencies) => Promise<void>,
): Promise<void> {
  const { thisMachine } = await import('./this-machine.ts')
  const deps = thisMachine(io, noAnswerMessage)
  await command(deps).finally(() => deps.dialog.close())
}

export function joinCommand(io: ToolIo): Command {
  const command = withNodeChoices(new Command('promhive join'))
    .description(
      'As root: checks this machine, copies the configuration from a member of a hive, and starts a service that joins the hive. ' +
        'It asks for the secret that `promhive cluster invite` prints.',
    )
    .argument('<member>', 'HOST or HOST:PORT of any member')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option('--secret-file <file>', 'read the secret from this file')
    .option('--yes', 'give an installed blackbox exporter the settings of the hive without asking')
    .addOption(copyIntoOption())
    .option(
      '--force',
      'join even if this machine lacks files, cannot reach targets or receivers, or would lose old samples',
    )
    .option('--no-wait', 'do not wait until the copies are complete')
    .action(async (member: string, flags: JoinFlags) => {
      const { join } = await import('./join.ts')
      await runOnThisMachine(io, 'Nothing was written. In a script, give --secret-file and --yes.', (deps) =>
        join(member, flags, deps),
      )
    })
  return onlyOnce(command, { repeatable: ['--copy-into'] })
}

/** Adds `invite` and `pull` to `promhive cluster`. Both act on this machine's systemd service. */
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
    .option('--yes', 'end `promhive migrate --back` without confirmation')
    .option('--force', 'make a hive even if that drops samples which remote write has yet to send')
    .action(async (flags: InviteFlags) => {
      const { invite } = await import('./invite.ts')
      await runOnThisMachine(io, 'Nothing was changed.', (deps) => invite(flags, deps))
    })

  cluster
    .command('pull <node>')
    .hook('preAction', refuseUrl)
    .description(
      'As root: fetches the configuration of another node, shows the changes, checks them and reloads. The old files are kept.',
    )
    .option('--yes', 'apply the changes without confirmation')
    .addOption(copyIntoOption())
    .option('--dry-run', 'only show the changes')
    .action(async (node: string, flags: PullFlags) => {
      const { pull } = await import('./pull.ts')
      await runOnThisMachine(io, 'Nothing was changed. In a script, give --yes.', (deps) => pull(node, flags, deps))
    })
}
