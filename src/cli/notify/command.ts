// The command line of `promhive notify`. The exit code is 1 if it refuses a change, or if a test or a reload fails.
import { Command, Option } from 'commander'
import { withDestinationFlags, withProxyFlags } from '../init/command.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { AddFlags } from './add.ts'
import type { ChannelFlags } from './notify.ts'

const examples = `Examples:
  promhive notify add --slack=URL
  promhive notify add --email=ann@example.org --for=db1.example.org
  promhive notify add --slack=URL --team=shop
  promhive notify add --heartbeat=URL
  promhive notify remove ann@example.org`

const channelName = 'its name in `promhive notify list`, or `heartbeat`'

export function notifyCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  const program = new Command('promhive notify')
    .description(
      `Changes where notifications go. It edits alertmanager.yml, and keeps your own changes.\n\n${examples}`,
    )
    .exitOverride()
    .showHelpAfterError('Try --help.')

  const verb = (name: string, description: string): Command =>
    program
      .command(name)
      .description(description)
      .option(
        '--directory <path>',
        'the one that `promhive init` wrote, default the current one if it is such, or else /etc/promhive',
      )
  const withReceiverFlags = (command: Command, help: Record<'team' | 'for' | 'receiver', string>): Command =>
    command
      .option('--team <name>', help.team)
      .addOption(new Option('--for <name>', help.for).conflicts('team'))
      .addOption(new Option('--receiver <name>', help.receiver).conflicts(['team', 'for']))
  const channelVerb = (name: string, description: string): Command =>
    withReceiverFlags(verb(name, description), {
      team: 'only among the channels of this team, or with `none`, among the default channels',
      for: 'only among the channels that were added for this machine or site',
      receiver: 'only among the channels of this receiver',
    })

  const add = withReceiverFlags(
    verb('add', 'Sends a test notification to a channel, and adds it. Without a flag for a channel, it asks.'),
    {
      team: 'only the alerts of this team, which the default channels then no longer get',
      for: 'only the alerts of this machine or site in `promhive list`; the other channels still get them',
      receiver: 'the receiver in alertmanager.yml to add it to, default that of the top route',
    },
  )
  withDestinationFlags(add)
  const channelFlags = add.options.map((option) => option.attributeName()).filter((name) => name !== 'directory')
  const heartbeatHelp =
    'add or replace the heartbeat: a request every minute to a service that notifies you when these stop'
  withProxyFlags(add, 'the heartbeat or the channel, except for mail')
    .addOption(new Option('--heartbeat <url>', heartbeatHelp).conflicts(channelFlags))
    .option('--no-test', 'send no test notification')
    .option('--force', 'accept a name for --for that is in no file of targets')
    .action(async ({ heartbeat, ...flags }: AddFlags & Readonly<{ heartbeat?: string }>) => {
      if (heartbeat === undefined) setExitCode(await (await import('./add.ts')).add(flags, io))
      else setExitCode(await (await import('./heartbeat.ts')).addHeartbeat(heartbeat, flags, io))
    })

  verb('list', 'Lists the channels, without their secrets. The server need not run.').action(
    async (flags: ChannelFlags) => (await import('./notify.ts')).list(flags, io),
  )

  channelVerb('test', 'Sends a test notification to one channel, or to all except the heartbeat.')
    .argument('[channel]', channelName)
    .action(async (name: string | undefined, flags: ChannelFlags) =>
      setExitCode(await (await import('./notify.ts')).test(name, flags, io)),
    )

  channelVerb('remove', 'Removes a channel.')
    .argument('<channel>', channelName)
    .option('--force', 'also if some alerts then reach nobody')
    .action(async (name: string, flags: ChannelFlags) =>
      setExitCode(await (await import('./notify.ts')).remove(name, flags, io)),
    )

  return onlyOnce(program, { advice: 'Repeat the command for other values.' })
}
