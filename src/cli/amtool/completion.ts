// Writes shell completions and a man page: `eval "$(promhive amtool --completion-script-bash)"` completes `amtool`,
// as an alias for `promhive amtool`.
import type { Command } from 'commander'

type Level = { path: string; words: string[] }

/** All commands, each with its subcommands and flags, including the flags of its parents. */
function levelsOf(command: Command, path = '', inherited: readonly string[] = []): Level[] {
  const flags = [...inherited, ...command.options.filter(({ hidden }) => !hidden).map(({ long }) => long!)]
  const levels = command.commands.flatMap((child) => levelsOf(child, `${path}/${child.name()}`, flags))
  return [{ path, words: [...command.commands.map((child) => child.name()), ...flags] }, ...levels]
}

const asked: Readonly<Record<string, (program: Command) => string>> = {
  '--completion-script-bash': bashScript,
  '--completion-script-zsh': (program) => `autoload -U +X bashcompinit && bashcompinit\n${bashScript(program)}`,
  '--help-man': manPage,
}

/** The requested text, or null if the command line does not request one. */
export function generated(program: Command, argv: readonly string[]): string | null {
  const wanted = argv.find((word) => Object.hasOwn(asked, word))
  return wanted === undefined ? null : asked[wanted]!(program)
}

function bashScript(program: Command): string {
  const levels = levelsOf(program)
  const paths = levels.slice(1).map(({ path }) => path).join('|') // prettier-ignore
  return `_promhive_amtool() {
  local path="" word words=""
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$path/$word" in
      ${paths}) path="$path/$word" ;;
    esac
  done
  case "$path" in
${levels.map(({ path, words }) => `    "${path}") words="${words.join(' ')}" ;;`).join('\n')}
  esac
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _promhive_amtool amtool
`
}

function manPage(program: Command): string {
  const pages = (command: Command): string[] => [command.helpInformation(), ...command.commands.flatMap(pages)]
  const text = pages(program).join('\n').replaceAll('\\', '\\e').replace(/^([.'])/gm, '\\&$1') // prettier-ignore
  return `.TH amtool 1\n.SH NAME\namtool \\- ${program.description().split('\n')[0]!}\n.SH USAGE\n.nf\n${text}.fi\n`
}
