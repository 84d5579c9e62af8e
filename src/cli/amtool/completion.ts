// Writes shell completions and a man page: `eval "$(promhive amtool --completion-script-bash)"` completes `amtool`,
// as an alias for `promhive amtool`.
import type { Command } from 'commander'
import { completionScript, treeOfCommand } from '../completion/script.ts'

const names = { command: 'amtool', function: '_promhive_amtool' }

/** For each flag that only prints a text, the function that makes this text. */
const generatorsByFlag: Readonly<Record<string, (program: Command) => string>> = {
  '--completion-script-bash': (program) => completionScript('bash', names, treeOfCommand(program)),
  '--completion-script-zsh': (program) => completionScript('zsh', names, treeOfCommand(program)),
  '--help-man': manPage,
}

/** The completion script or man page that the command line asks for; null if it asks for neither. */
export function generatedText(program: Command, argv: readonly string[]): string | null {
  const flag = argv.find((word) => Object.hasOwn(generatorsByFlag, word))
  return flag === undefined ? null : generatorsByFlag[flag]!(program)
}

function manPage(program: Command): string {
  const pages = (command: Command): string[] => [command.helpInformation(), ...command.commands.flatMap(pages)]
  // Escaped for roff, in which a backslash, and a dot or quote at the start of a line, begin commands
  const text = pages(program)
    .join('\n')
    .replaceAll('\\', '\\e')
    .replace(/^([.'])/gm, '\\&$1')
  const [summary] = program.description().split('\n')
  return `.TH amtool 1\n.SH NAME\namtool \\- ${summary!}\n.SH USAGE\n.nf\n${text}.fi\n`
}
