// The index of all commands, and the pages of those that have subcommands.
import { Help, type Command } from 'commander'
import { addCommand, listCommand, removeCommand, rulesCommand } from '../../src/cli/add/command.ts'
import { backupCommand, restoreCommand } from '../../src/cli/backup/command.ts'
import { statusPageCommand } from '../../src/cli/status-page/command.ts'
import { userCommand } from '../../src/cli/user/command.ts'
import { checkCommand, dismissCommand, statusCommand } from '../../src/cli/status/command.ts'
import { commandLine as amtoolCommands } from '../../src/cli/amtool/main.ts'
import { commandLine as chaosCommand } from '../../src/cli/chaos/main.ts'
import { completionCommand } from '../../src/cli/completion/command.ts'
import { exportCommand } from '../../src/cli/export/command.ts'
import { initCommand } from '../../src/cli/init/command.ts'
import { joinCommand } from '../../src/cli/join/commands.ts'
import { reportCommand } from '../../src/cli/report/command.ts'
import { keepAvailabilityCommand } from '../../src/cli/keep-availability/command.ts'
import { maintenanceCommand } from '../../src/cli/maintenance/command.ts'
import { migrateCommand } from '../../src/cli/migrate/command.ts'
import { startDescription } from '../../src/cli/serve/start.ts'
import { commandLine as simCommand } from '../../src/cli/sim/main.ts'
import { clusterCommands } from '../../src/cli/tool/cluster.ts'
import { notifyCommand } from '../../src/cli/notify/command.ts'
import { toolCommands } from '../../src/cli/tool/commands.ts'
import { readableDefaults } from '../../src/cli/tool/readable-defaults.ts'
import { toolIo } from '../../src/cli/tool/tool-io.ts'
import { trialHelp } from '../../src/cli/try/command-line.ts'
import { trialFlagTable } from '../../src/analysis/trial/flags.ts'
import { flagRow, serverPage, servers } from './flag-pages.ts'
import { anchorOf, code, codeBlock, fromPlainText, page, paragraph, read, table, type Files } from './markdown.ts'

/** `path` is what a user types after `promhive`. */
type Entry = Readonly<{ path: string; command: Command }>

const help = new Help()

/** The commands other than the servers, `start` and `try`. A family has subcommands. */
export function toolEntries(): Readonly<{ single: readonly Entry[]; families: readonly Entry[] }> {
  // Without files, so that a service on this machine does not change the default of --url
  const io = { ...toolIo(), readFile: () => new Uint8Array() }
  const ended = (): void => {}
  const single = entriesOf({
    migrate: migrateCommand(),
    init: initCommand(io, ended),
    add: addCommand(io),
    remove: removeCommand(io),
    list: listCommand(io),
    rules: rulesCommand(io),
    'status-page': statusPageCommand(io, ended),
    user: userCommand(io),
    maintenance: maintenanceCommand(io),
    status: statusCommand(io),
    report: reportCommand(io),
    dismiss: dismissCommand(io),
    'keep-availability': keepAvailabilityCommand(io),
    check: checkCommand(io, () => {}),
    export: exportCommand(io, ended),
    backup: backupCommand(io, ended),
    restore: restoreCommand(io, ended),
    join: joinCommand(io),
    sim: simCommand(),
    chaos: chaosCommand(),
    completion: completionCommand(io, async () => ({})),
  })
  const families = entriesOf({
    notify: notifyCommand(io, ended),
    cluster: clusterCommands(io, ended),
    tool: toolCommands(io, ended),
    amtool: amtoolCommands(),
  })
  return { single, families }
}

export function commandPages(): Files {
  const { single, families } = toolEntries()
  return Object.assign(indexPage(single, families), ...families.map(familyPage), ...servers.map(serverPage))
}

function entriesOf(commands: Readonly<Record<string, Command>>): Entry[] {
  return Object.entries(commands).map(([path, command]) => ({ path, command }))
}

function indexPage(single: readonly Entry[], families: readonly Entry[]): Files {
  // A command of `promhive --help` that is not described here gets a broken link, which test/tidy reports
  const usage = /const usage = `(.*?)\n`/s.exec(read('src/cli/program.js'))![1]!.replaceAll('\\`', '`')
  const withPage = [...servers.map(({ name }) => name), ...families.map(({ path }) => path)]
  const overview = Array.from(usage.matchAll(/^ {2}([\w-]+) +(.*)/gm), ([, name, purpose]) => ({
    command: `[${code(name!)}](${withPage.includes(name!) ? `${name}.md` : anchorOf(name!)})`,
    purpose: fromPlainText(purpose!),
  }))

  return page('commands', 'Commands', [
    '`promhive COMMAND --help` prints the same descriptions. Without a command, `promhive` runs `serve`.',
    table(overview),
    '[`completion`](#completion) is for shells, and [`sim`](#sim) and [`chaos`](#chaos) test hives.',
    ...families.flatMap((family) => [`## ${family.path}`, subcommandTable(family)]),
    '## start',
    codeBlock('sh', 'promhive start [options]'),
    paragraph(fromPlainText(startDescription)),
    '## try',
    codeBlock('sh', 'promhive try [options] <prometheus-url>'),
    paragraph(fromPlainText(trialHelp.about)),
    table(trialFlagTable.map((flag) => flagRow(flag))),
    ...single.flatMap((entry) => [`## ${entry.path}`, ...description(entry)]),
  ])
}

function subcommandTable(family: Entry): string {
  const runnable = descendantsOf(family).filter(({ command }) => command.commands.length === 0)
  return table(
    runnable.map(({ path, command }) => ({
      command: `[${code(path)}](${family.path}.md${anchorOf(path)})`,
      purpose: fromPlainText(command.summary() || command.description().split(/(?<=\.)\s+(?=[A-Z])/)[0]!),
    })),
  )
}

function familyPage(family: Entry): Files {
  return page(family.path, `promhive ${family.path}`, [
    ...description(family),
    `A subcommand also takes the flags of its parents. The [index](commands.md#${family.path}) lists all subcommands.`,
    ...descendantsOf(family).flatMap((entry) => {
      const level = entry.command.parent === family.command ? '##' : '###'
      return [`${level} ${entry.path}`, ...description(entry)]
    }),
  ])
}

function descendantsOf({ path, command }: Entry): Entry[] {
  return help
    .visibleCommands(command)
    .filter((child) => child.name() !== 'help')
    .map((child) => ({ path: `${path} ${child.name()}`, command: child }))
    .flatMap((child) => [child, ...descendantsOf(child)])
}

function description({ path, command }: Entry): string[] {
  const [about, example] = command.description().split('\n\nExample:\n')
  const argumentRows = help.visibleArguments(command).map((argument) => ({
    argument: code(argument.name()),
    meaning: fromPlainText(help.argumentDescription(argument)),
  }))
  const visibleOptions = command.options.filter(({ hidden }) => !hidden)
  const groups = Map.groupBy(visibleOptions, ({ helpGroupHeading }) => helpGroupHeading ?? '')

  return [
    codeBlock('sh', `promhive ${path} ${command.usage()}`),
    paragraph(fromPlainText(about!)),
    ...(example === undefined ? [] : ['Example:', codeBlock('sh', example)]),
    table(argumentRows),
    ...[...groups].flatMap(([heading, options]) => [
      heading,
      table(
        options.map((one) => ({
          flag: code(one.flags),
          meaning: fromPlainText(readableDefaults.optionDescription(one)),
        })),
      ),
    ]),
  ]
}
