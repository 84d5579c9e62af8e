// The command lines of `promhive user`. Exit codes: 0 success, 1 failure.
import { Argument, Command, Option } from 'commander'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { roleNames, type Role } from './roles.ts'
import type { UserFlags } from './user.ts'

const roleHelp =
  'a viewer reads everything; an operator also silences and acknowledges alerts, and edits dashboards; a sender only writes samples; a deployer only marks deployments on graphs; an admin may do everything'

export function userCommand(io: ToolIo): Command {
  const program = new Command('promhive user')
    .description('Manages who may log in to the server in this directory, or else to the service.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
  const verb = (usage: string, description: string): Command =>
    program
      .command(usage)
      .description(description)
      .option(
        '--directory <path>',
        'the one that `promhive init` wrote, default the current one if it is such, or else /etc/promhive',
      )
  const passwordOption = (): Option => new Option('--password-file <file>', 'file with the password, instead of asking')
  const load = () => import('./user.ts')

  verb('add <name>', 'Adds a user with a password or a token. For the first user, the server restarts once.')
    .addOption(new Option('--role <role>', roleHelp).choices(roleNames).makeOptionMandatory())
    .addOption(passwordOption())
    .addOption(
      new Option('--token', 'for a program: print a new token, instead of asking for a password').conflicts([
        'passwordFile',
        'anonymousAlerts',
      ]),
    )
    .option('--anonymous-alerts', 'for the first user: let programs without a login go on sending alerts')
    .option('--no-anonymous-alerts', 'refuse their alerts, although the server has received some')
    .action(async (name: string, flags: UserFlags & { role: Role }) => (await load()).addUser(name, flags, io))
  verb('list', 'Lists the users and their roles. The server need not run.').action(async (flags: UserFlags) =>
    (await load()).listUsers(flags, io),
  )
  verb('password <name>', 'Changes the password of a user, or prints a new token. The old one stops working at once.')
    .addOption(passwordOption())
    .action(async (name: string, flags: UserFlags) => (await load()).changePassword(name, flags, io))
  verb('role <name>', 'Replaces the rights of a user by those of a role.')
    .addArgument(new Argument('<role>', roleHelp).choices(roleNames))
    .action(async (name: string, role: Role, flags: UserFlags) => (await load()).changeRole(name, role, flags, io))
  verb('remove <name>', 'Removes the password or token and the rights of a user, at once.').action(
    async (name: string, flags: UserFlags) => (await load()).removeUser(name, flags, io),
  )
  return onlyOnce(program)
}
