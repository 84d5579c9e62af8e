// Scripts that complete commands, flags and their values in Bash and Zsh. Everything else is completed as a file name.
import type { Command } from 'commander'
import type { FlagSpec } from '../../config/flag-parser.ts'

/** `name` includes the dashes. `values` is set if the flag accepts only a fixed list of values. */
export type Flag = Readonly<{ name: string; values?: readonly string[] | undefined }>
export type CommandTree = Readonly<{ flags: readonly Flag[]; commands: Readonly<Record<string, CommandTree>> }>

/** Subcommands also accept the flags of their parents. */
export function treeOfCommand(command: Command, inherited: readonly Flag[] = []): CommandTree {
  const commandFlags = command.options
    .filter(({ hidden }) => !hidden)
    .map(({ long, argChoices }) => ({ name: long!, values: argChoices }))
  const flags = [...inherited, ...commandFlags]
  return {
    flags,
    commands: Object.fromEntries(command.commands.map((child) => [child.name(), treeOfCommand(child, flags)])),
  }
}

export function treeOfTable(table: readonly FlagSpec[]): CommandTree {
  return {
    flags: table.filter(({ hidden }) => hidden !== true).map(({ name, values }) => ({ name: `--${name}`, values })),
    commands: {},
  }
}

export const shells = ['bash', 'zsh'] as const

/** All commands of the tree, each with a path such as `/silence/add`. The root comes first, and has the path ''. */
function levelsOf(tree: CommandTree, path = ''): (readonly [path: string, tree: CommandTree])[] {
  return [[path, tree], ...Object.entries(tree.commands).flatMap(([name, child]) => levelsOf(child, `${path}/${name}`))]
}

/** @param name the command to complete, and the name of the shell function that does so. */
export function completionScript(
  shell: (typeof shells)[number],
  name: Readonly<Record<'command' | 'function', string>>,
  tree: CommandTree,
): string {
  const levels = levelsOf(tree)
  const [, ...subcommandPaths] = levels.map(([path]) => path)
  // The branches of two `case` statements: the words that may follow each command, and the values of each flag
  const wordCases = levels.map(([path, { commands, flags }]) => {
    const verbs = Object.keys(commands).join(' ')
    const flagNames = flags.map((flag) => flag.name).join(' ')
    return `    "${path}") verbs="${verbs}" flags="${flagNames}" ;;`
  })
  const valueCases = levels.flatMap(([path, { flags }]) =>
    flags.flatMap((flag) =>
      flag.values === undefined ? [] : [`    "${path} ${flag.name}") choices="${flag.values.join(' ')}" ;;`],
    ),
  )

  // The function follows the typed words to a command's path (`level`). It then offers the values of the preceding
  // flag, or else the command's flags or subcommands
  const script = `${name.function}() {
  local level="" word verbs="" flags="" choices="" prefix=""
  local current="\${COMP_WORDS[COMP_CWORD]}" flag="\${COMP_WORDS[COMP_CWORD-1]}"
  for word in "\${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}"; do
    case "$level/$word" in
      ${subcommandPaths.join('|')}) level="$level/$word" ;;
    esac
  done
  # Bash splits --flag=value into three words, and Zsh does not
  case "$current" in
    "=") current="" ;;
    --*=*) flag="\${current%%=*}" prefix="\${current%%=*}=" current="\${current#*=}" ;;
    *) [ "$flag" = "=" ] && flag="\${COMP_WORDS[COMP_CWORD-2]}" ;;
  esac
  case "$level" in
${wordCases.join('\n')}
  esac
  case "$level $flag" in
${valueCases.join('\n')}
  esac
  if [ -z "$choices" ] && [ -z "$prefix" ] && [ "\${COMP_WORDS[COMP_CWORD]}" != "=" ] && [ "\${COMP_WORDS[COMP_CWORD-1]}" != "=" ]; then
    case "$current" in
      -*) choices="$flags" ;;
      *) choices="$verbs" ;;
    esac
  fi
  COMPREPLY=($(compgen -P "$prefix" -W "$choices" -- "$current"))
  # Zsh would look for files whose names begin with the flag
  if [ -z "$choices" ] && [ -n "$prefix" ]; then
    for word in "$current"*; do [ -e "$word" ] && COMPREPLY+=("$prefix$word"); done
  fi
}
complete -o default -F ${name.function} ${name.command}
`
  return shell === 'bash' ? script : `autoload -U +X bashcompinit && bashcompinit\n${script}`
}
