// `promhive completion`: prints a script that completes all commands of promhive.
import { Argument, Command } from 'commander'
import { alertmanagerFlagTable } from '../../config/alertmanager/alertmanager-flags.ts'
import { pushgatewayFlagTable } from '../../config/pushgateway-flags.ts'
import { serveFlagTable } from '../../config/serve-flags.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { completionScript, shells, treeOfCommand, treeOfTable } from './script.ts'
import { trialFlagTable } from '../../analysis/trial/flags.ts'

/** @param others returns the command lines of all commands that are not servers, by name. */
export function completionCommand(io: ToolIo, others: () => Promise<Readonly<Record<string, Command>>>): Command {
  return new Command('promhive completion')
    .description('Prints a script that completes commands and flags. Save it to a file that your shell loads.')
    .addArgument(new Argument('<shell>').choices(shells))
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .action(async (shell: (typeof shells)[number]) => {
      const serve = treeOfTable(serveFlagTable)
      const otherTrees = Object.entries(await others()).map(
        ([name, command]) => [name, treeOfCommand(command)] as const,
      )
      const commands = {
        serve,
        start: serve,
        try: treeOfTable([...trialFlagTable, ...serveFlagTable]),
        alertmanager: treeOfTable(alertmanagerFlagTable),
        pushgateway: treeOfTable(pushgatewayFlagTable),
        ...Object.fromEntries(otherTrees),
        completion: {
          flags: [],
          commands: Object.fromEntries(shells.map((name) => [name, { flags: [], commands: {} }])),
        },
      }
      // Without a command, `promhive` runs `serve`, so the top level has its flags
      io.write(
        completionScript(shell, { command: 'promhive', function: '_promhive' }, { flags: serve.flags, commands }),
      )
    })
}
