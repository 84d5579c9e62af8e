// The commands and flags in the manual exist, and a flag that stands alone is one of the server that its page is about.
import type { Command } from 'commander'
import { expect, it } from 'vitest'
import { collectPages } from '../../scripts/build/manual/pages.ts'
import { trialFlagTable } from '../../src/analysis/trial/flags.ts'
import { saveFlag } from '../../src/cli/serve/start.ts'
import type { FlagSpec } from '../../src/config/flag-parser.ts'
import { toolEntries } from '../reference/command-pages.ts'
import { servers } from '../reference/flag-pages.ts'
import { root } from './source.ts'

const namesOf = (flags: readonly FlagSpec[]): string[] =>
  flags.flatMap(({ name, kind }) => (kind === 'bool' ? [`--${name}`, `--no-${name}`] : [`--${name}`]))
const optionsOf = (command: Command): string[] => command.options.map(({ long }) => long)
const withDescendants = (command: Command): Command[] => [command, ...command.commands.flatMap(withDescendants)]

const serverFlags = new Map(servers.map(({ name, flags }) => [name, namesOf(flags)]))
const serveFlags = serverFlags.get('serve')
const flagTables = new Map([
  ...serverFlags,
  ['start', [...serveFlags, saveFlag]],
  ['try', [...serveFlags, ...namesOf(trialFlagTable)]],
])
const { single, families } = toolEntries()
const tools = new Map([...single, ...families].map(({ path, command }) => [path, command]))
const commonFlags = ['--help', '--version']
const toolFlags = [...[...tools.values()].flatMap(withDescendants).flatMap(optionsOf), ...namesOf(trialFlagTable)]

/** Pages are about `promhive serve`, except for these. */
const serverOfPage = { 'docs/pushgateway.md': 'pushgateway' }

/** Flags that stand alone in a page, and belong to another program than its server. */
const otherFlags = {
  'docs/deleting.md': ['--user'],
  'docs/install.md': ['--nats-server'],
  'docs/kubernetes.md': ['--reset-then-reuse-values', '--reuse-values', '--atomic', '--rollback-on-failure'],
  'docs/migration.md': ['--storage.path'],
  'docs/reference/checks.md': ['--sysctl'],
  'docs/reference/client.md': ['--web.telemetry-path'],
  'docs/reference/command-line.md': ['--help-man'],
  'docs/reference/configuration.md': ['--max-semi-space-size'],
  'docs/reference/installation.md': [
    '--global',
    '--persistence.file',
    '--spider',
    '--post-data',
    '--no-check-certificate',
    '--tries',
  ],
  'docs/reference/kubernetes.md': ['--collector.systemd'],
  'docs/reference/migration.md': ['--network', '--storage.tsdb.allow-overlapping-blocks'],
  'docs/reference/services.md': [
    '--collector.systemd',
    '--collector.database_wraparound',
    '--store_container_labels',
    '--whitelisted_container_labels',
  ],
  'docs/reference/storage.md': ['--storage.tsdb.use-lockfile'],
}

/** The problems of what follows `promhive` in a command line. */
function problemsOfCommand([name, ...words]: readonly string[]): string[] {
  let command = tools.get(name)
  if (command === undefined && !flagTables.has(name)) return [`promhive ${name}`]

  const known = [...commonFlags, ...(flagTables.get(name) ?? optionsOf(command))]
  for (const word of words.filter((one) => /^[a-z][a-z-]*$/.test(one))) {
    if (command === undefined || command.commands.length === 0) break

    const child = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word))
    if (child === undefined) return [`promhive ${name} … ${word}`]
    command = child
    known.push(...optionsOf(child))
  }
  const flags = words.filter((word) => /^--\w/.test(word)).map((word) => word.split('=')[0])
  return flags.filter((flag) => !known.includes(flag)).map((flag) => `promhive ${name} … ${flag}`)
}

/** @param code the line of a code block, or a code span. */
function commandsIn(code: string): string[][] {
  const withoutTexts = code.replace(/'[^']*'|"[^"]*"/g, '_').replace(/ #.*/, '')
  const start = /(?:^|[$;&|(] ?|sudo |npx |do |until |=\S+ |run (?:-s )?)promhive (?:-- )?([a-z][^;&|>)]*)/g
  const commands = Array.from(withoutTexts.matchAll(start), ([, command]) => command)

  // Prose often leaves out the name of the program
  if (/^(tool|amtool|cluster) [a-z]/.test(withoutTexts)) commands.push(withoutTexts)
  return commands.map((command) => command.trim().split(/\s+/))
}

/** A section may also name the flags of another server, if it names that server. */
function problemsOf(markdown: string, server: string, others: readonly string[] = []): string[] {
  const blockPattern = /^ *```(.*)\n([^]*?)^ *```/gm
  const lines = [...markdown.matchAll(blockPattern)].flatMap(([, language, block]) => {
    const all = block.replaceAll('\\\n', '').split('\n')
    if (language === 'console') return all.filter((line) => line.trim().startsWith('$ '))
    return ['', 'sh'].includes(language) ? all.map((line) => line.trim()) : []
  })
  const problems = lines.flatMap(commandsIn).flatMap(problemsOfCommand)

  for (const section of markdown.replace(blockPattern, '$1').split(/^#+ /m)) {
    const spans = Array.from(section.matchAll(/`([^`]+)`/g), ([, span]) => span)
    const named = [...serverFlags.keys()].filter((name) => section.includes(`\`promhive ${name}`))
    const known = [...[server, ...named].flatMap((name) => serverFlags.get(name)), ...toolFlags, ...commonFlags]
    // `--web.enable-*` and `--alertmanager.` stand for all flags that begin so
    const exists = (flag: string): boolean =>
      /[*.]$/.test(flag) ? known.some((name) => name.startsWith(flag.replace('*', ''))) : known.includes(flag)
    const flags = spans.filter((span) => /^--\w/.test(span)).flatMap((span) => span.match(/(?<!\S)--[\w.*-]+/g))

    problems.push(...spans.flatMap(commandsIn).flatMap(problemsOfCommand))
    problems.push(...flags.filter((flag) => !exists(flag) && !others.includes(flag)))
  }
  return problems
}

it('the README, the guides and the reference name only commands and flags that exist', () => {
  const written = [...collectPages(root).pages.values()].filter(
    ({ path, markdown }) =>
      /^(README|SECURITY|docs\/(reference\/)?[^/]+)\.md$/.test(path) && !markdown.includes('*This page is generated'),
  )
  const problems = written.flatMap(({ path, markdown }) =>
    problemsOf(markdown, serverOfPage[path] ?? 'serve', otherFlags[path]).map((problem) => `${path}: ${problem}`),
  )

  expect(written.length).toBeGreaterThan(50)
  expect(problems).toEqual([])
})

it.each([
  { name: "a separate Alertmanager's flag", text: 'Set `--data.retention=1d`.', problem: '--data.retention' },
  { name: 'a flag of another section', text: '`promhive pushgateway`\n## B\n`--push.*`', problem: '--push.*' },
  { name: 'an unknown command', text: 'Run `sudo promhive stats`.', problem: 'promhive stats' },
  { name: 'an unknown subcommand', text: '`tool check configs`', problem: 'promhive tool … configs' },
  { name: "another subcommand's flag", text: '`cluster status --dead`', problem: 'promhive cluster … --dead' },
  {
    name: 'a flag in a continued line',
    text: '```console\n$ promhive serve --agent \\\n  --storage.path=a\n```',
    problem: 'promhive serve … --storage.path',
  },
])('the check finds $name', ({ text, problem }) => {
  expect(problemsOf(text, 'serve')).toEqual([problem])
})
