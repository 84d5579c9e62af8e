// `promhive chaos`: runs real nodes, nats-servers and Alertmanagers, and causes faults.
// With --node and --pid, it tests an installation that the user names instead.
// Exit codes: 0 all guarantees held, 1 a guarantee was violated, or the command line is invalid.
import { writeFileSync } from 'node:fs'
import { Command, CommanderError, InvalidArgumentError } from 'commander'
import { messageOf } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { refusal, runNamed } from '../../simulation/chaos/named.ts'
import { printPage } from './page.ts'
import { printReport } from './report.ts'
import { runScenario, type Result, type Scenario } from '../../simulation/chaos/scenario.ts'
import { scenarios } from '../../simulation/chaos/scenarios.ts'
import { readableDefaults } from '../tool/readable-defaults.ts'
import { onlyOnce } from '../tool/only-once.ts'

type Options = Readonly<{
  list?: true
  seconds?: number
  series?: number
  html?: string
  keep?: true
  node: readonly string[]
  pid: readonly number[]
  kill?: true
}>
/** The default of --seconds for an installation that the user names with --node. */
const ownInstallationSeconds = 15

function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,6}$/.test(text)) throw new InvalidArgumentError('It must be a whole number from 1 to 9999999.')
  return Number(text)
}

function nodeUrl(text: string): string {
  if (!URL.canParse(text) || !/^https?:$/.test(new URL(text).protocol))
    throw new InvalidArgumentError('It must be an HTTP URL.')
  return text
}

/** Returns a parser for a repeated flag, which appends each value to the earlier ones. */
const collect =
  <T>(read: (text: string) => T) =>
  (text: string, earlier: readonly T[]): T[] => [...earlier, read(text)]

export function commandLine(): Command {
  const command = new Command('promhive chaos')
    .description(
      'Starts test hives on this machine, injects faults, and reports the results. All files are in a temporary directory, and all programs listen on loopback; other programs are not affected.',
    )
    .argument('[scenario...]', 'scenarios to run; default: all')
    .option('--list', 'list the scenarios')
    .option('--seconds <number>', 'duration of the faults, for scenarios without a duration of their own', wholeNumber)
    .option('--series <number>', 'number of series in the scenario reshard; default: 400000', wholeNumber)
    .option('--html <file>', 'also write the report as a page with a timeline')
    .option(
      '--node <URL>',
      'a node of your own test installation, to which samples and queries are sent; may be repeated',
      collect(nodeUrl),
      [],
    )
    .option(
      '--pid <number>',
      'a process of this installation, which is suspended for a while; may be repeated',
      collect(wholeNumber),
      [],
    )
    .option('--kill', 'kill these processes instead of suspending them; a supervisor must restart them')
    .option('--keep', 'keep logs and data of failed scenarios')
    .exitOverride()
    .configureHelp(readableDefaults)
    .showHelpAfterError('Try --help.')
  return onlyOnce(command, { repeatable: ['--node', '--pid'] })
}

function parse(argv: readonly string[]): { names: readonly string[]; options: Options } {
  const program = commandLine().parse(argv, { from: 'user' })
  for (const name of program.args)
    if (!scenarios.some((scenario) => scenario.name === name))
      program.error(`error: there is no scenario ${JSON.stringify(name)}: see --list`)

  const options = program.opts<Options>()
  const hasNodes = options.node.length > 0
  const hasPids = options.pid.length > 0
  if (hasNodes !== hasPids) program.error('error: testing your own installation requires both --node and --pid')
  if (options.kill === true && !hasPids) program.error('error: --kill requires --pid')
  if (hasNodes && program.args.length > 0) program.error('error: scenarios cannot be combined with --node')
  if (hasNodes && options.series !== undefined) program.error('error: --series cannot be combined with --node')
  // `refusal` says why a process must not be suspended or killed, or gives null
  for (const reason of options.pid.map(refusal)) if (reason !== null) program.error(`error: ${reason}`)

  try {
    // Finds out now whether the report can be written, and not after an hour of scenarios
    if (options.html !== undefined && options.list !== true) writeFileSync(options.html, '')
  } catch (thrown) {
    program.error(`error: cannot write the report: ${messageOf(thrown)}`)
  }
  return { names: program.args, options }
}

export async function chaos(argv: readonly string[]): Promise<number> {
  let parsed: ReturnType<typeof parse>
  try {
    parsed = parse(argv)
  } catch (thrown) {
    if (thrown instanceof CommanderError) return thrown.exitCode
    throw thrown
  }
  const { names, options } = parsed

  if (options.list === true) {
    const width = largest(scenarios.map(({ name }) => name.length))
    for (const { name, about, missing } of scenarios)
      console.log(`${name.padEnd(width)}  ${about}${withReason(missing?.() ?? null)}`)
    return 0
  }

  // On a signal, `process.exit` runs the test installation's exit handler, which ends all programs that it has started.
  // The listeners stay, so that a second signal, as npm and shells send after the terminal's, cannot interrupt it
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1))

  if (options.node.length > 0) {
    const { node: nodes, pid: pids, kill: isKilled = false, seconds = ownInstallationSeconds } = options
    const result = await runNamed({ nodes, pids, isKilled, seconds, onLine: (line) => console.log(line) })
    return report([result], options)
  }

  const results: Result[] = []
  for (const scenario of scenarios) {
    if (names.length > 0 && !names.includes(scenario.name)) continue
    const missing = scenario.missing?.() ?? null
    if (missing !== null) console.log(`${scenario.name}${withReason(missing)}\n`)
    else results.push(await run(scenario, options))
  }
  return report(results, options)
}

/** Prints the results, and returns the exit code. A result's `broken` lists the violated guarantees. */
function report(results: readonly Result[], options: Options): number {
  console.log(printReport(results))
  if (options.html !== undefined) writeFileSync(options.html, printPage(results))
  return results.some(({ broken }) => broken.length > 0) ? 1 : 0
}

async function run(scenario: Scenario, options: Options): Promise<Result> {
  console.log(`${scenario.name}: ${scenario.about}`)
  const result = await runScenario(scenario, {
    seconds: options.seconds ?? null,
    series: options.series ?? null,
    keep: options.keep === true,
    onLine: (line) => console.log(line),
  })
  console.log('')
  return result
}

/** `missing` says what this machine lacks to run a scenario; null if it lacks nothing. */
const withReason = (missing: string | null): string => (missing === null ? '' : ` (cannot run here: ${missing})`)
