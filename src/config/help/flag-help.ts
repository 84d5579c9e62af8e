// The text of --help for commands whose flags are in a table. docs/reference/ is generated from the same descriptions.
import { quote } from '../../core/model/labels.ts'
import type { FlagKind, FlagSpec } from '../flag-parser.ts'

export type FlagTopic = Readonly<{
  title: string
  /** Names of flags, or their beginnings. A flag belongs to the topic with the longest match. */
  prefixes: readonly string[]
  /** The page below docs/ that explains the topic. */
  guide?: string
}>

export type CommandHelp = Readonly<{
  about: string
  example?: string
  /** The names of the flags that most users need. They are listed first. */
  usual?: readonly string[]
  topics?: readonly FlagTopic[]
}>

export type FlagSection = Omit<FlagTopic, 'prefixes'> & Readonly<{ flags: readonly FlagSpec[] }>

const lineWidth = 80
const helpIndent = ' '.repeat(6)

const builtInFlags = ['  -h, --help', `${helpIndent}Show this help.`, '  --version', `${helpIndent}Show the version.`]

export function printFlagHelp(program: string, help: CommandHelp, table: readonly FlagSpec[]): string {
  const { about, example, usual = [], topics = [] } = help
  const remaining = table.filter(({ name, hidden }) => hidden !== true && !usual.includes(name))
  const sections = [usualFlags(help, table), ...flagsByTopic(topics, remaining)].filter(({ flags }) => flags.length > 0)

  const paragraphs = [
    [`usage: ${program} [<flags>]`],
    ...about.split('\n\n').map((paragraph) => wrapWords(paragraph, lineWidth)),
    ...(example === undefined ? [] : [['Example:', example.replace(/^/gm, '  ')]]),
    ...sections.map(({ title, flags }) => [`${title}:`, ...flags.flatMap(flagLines)]),
    ['Help:', ...builtInFlags],
  ]
  return `${paragraphs.map((lines) => lines.join('\n')).join('\n\n')}\n`
}

export function usualFlags({ usual = [] }: CommandHelp, table: readonly FlagSpec[]): FlagSection {
  return { title: 'Usual flags', flags: usual.flatMap((name) => table.filter((flag) => flag.name === name)) }
}

/** One section for each topic, and a last one if some flags have no topic. */
export function flagsByTopic(topics: readonly FlagTopic[], table: readonly FlagSpec[]): FlagSection[] {
  const longestFirst = topics
    .flatMap((topic) => topic.prefixes.map((prefix) => ({ topic, prefix })))
    .sort((a, b) => b.prefix.length - a.prefix.length)
  const topicOf = ({ name }: FlagSpec): FlagTopic | undefined =>
    longestFirst.find(({ prefix }) => name.startsWith(prefix))?.topic
  const groups = Map.groupBy(table, topicOf)

  const sections = topics.map((topic) => ({ ...topic, flags: groups.get(topic) ?? [] }))
  const withoutTopic = groups.get(undefined)
  return withoutTopic === undefined ? sections : [...sections, { title: 'Flags', flags: withoutTopic }]
}

function flagLines(flag: FlagSpec): string[] {
  const isOnByDefault = flag.kind === 'bool' && flag.initial === 'true'
  const help = isOnByDefault ? `${flag.help} On by default.` : flag.help
  const helpLines = wrapWords(help, lineWidth - helpIndent.length).map((line) => helpIndent + line)
  return [`  ${synopsis(flag)}`, ...helpLines]
}

const placeholders: Partial<Record<FlagKind, string>> = {
  int: '<number>',
  float: '<number>',
  duration: '<duration>',
  goDuration: '<duration>',
  size: '<bytes>',
}

export function placeholderOf({ name, placeholder, kind }: FlagSpec): string {
  // The end of a name often says what the flag takes, as in --config.file
  const noun = /\b(file|path|address|url)$/.exec(name)?.[0] ?? 'text'
  return placeholder ?? placeholders[kind] ?? `<${noun}>`
}

/** The default as on the command line; '' if there is none. */
export const defaultOf = ({ initial = '' }: FlagSpec): string => [initial].flat().join(',')

/** The flag with its default, or else with a placeholder. */
function synopsis(flag: FlagSpec): string {
  if (flag.kind === 'bool') return `--[no-]${flag.name}`

  const initial = defaultOf(flag)
  const written = flag.kind === 'text' ? quote(initial) : initial
  const repetition = flag.kind === 'texts' || flag.kind === 'words' ? ' ...' : ''
  return `--${flag.name}=${initial === '' ? placeholderOf(flag) : written}${repetition}`
}

export function wrapWords(text: string, width: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(/\s+/)) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line)
      line = word
    } else {
      line = line === '' ? word : `${line} ${word}`
    }
  }
  return [...lines, line]
}
