// `promhive try`: its steps, signals and exit codes (0 orderly end, 1 failure, 2 invalid configuration or flags).
// The command runs a trial: a temporary server beside a production Prometheus, which compares the two.
import { PromhiveError } from '../../core/base/errors.ts'
import { every, within } from '../../core/ports/clock.ts'
import { nameSourcesInStacks } from '../../core/ports/node/source-places.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { changeObstacles } from '../../analysis/trial/obstacles.ts'
import { ruleQueries } from '../../analysis/trial/query-rounds.ts'
import { withoutSecrets } from '../../analysis/trial/secrets.ts'
import { hasCode } from '../../analysis/trial/source/samples.ts'
import { readGroups } from '../../analysis/trial/source/status.ts'
import { onShutdownSignal } from '../shutdown-signals.ts'
import { toolPorts } from '../tool/tool-io.ts'
import { startTrial, type RunningTrial } from './assemble.ts'
import { helpText, readCommandLine, type CommandLine } from './command-line.ts'
import { makeTrialDirectory, whyFull } from './directory.ts'
import { trialSettings } from './settings.ts'
import { openSources, type Sources } from './sources.ts'
import { printNotice, Terminal } from './terminal.ts'

const checkEveryMs = 3_000
const stopMsMax = 5_000
/** `process.argv` begins with Node, the program and `try`. */
const commandWordCount = 3
const { clock } = toolPorts

export async function trial(argv: readonly string[]): Promise<number> {
  nameSourcesInStacks()
  // Drop the arguments after `try`, because /debug/pprof/cmdline would show the passwords in their URLs
  process.argv.length = commandWordCount

  try {
    if (argv.includes('--help') || argv.includes('-h')) console.log(helpText())
    else if (argv.includes('--version')) console.log(`promhive, version ${buildInfo.version} (node ${process.version})`)
    else await run(readCommandLine(argv))
    return 0
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError)) throw thrown
    for (const line of `promhive try: ${thrown.message}`.split('\n')) printNotice(withoutSecrets(line))
    return thrown.code === 'CONFIG_INVALID' ? 2 : 1
  }
}

/** Connects to Prometheus, starts the trial's server in a temporary directory, and compares the two until the end. */
async function run(commandLine: CommandLine): Promise<void> {
  const unknownFlags = commandLine.given.unknown.map(({ name }) => name)
  for (const name of unknownFlags) printNotice(`Promhive has no flag --${name}. The trial goes on without it.`)

  const sources = await openSources(commandLine, clock)

  // Handle signals before the temporary directory exists. An unhandled signal would leave it behind
  const ended = Promise.withResolvers<void>()
  let running: RunningTrial | null = null
  handleSignals({ end: () => ended.resolve(), reload: () => void running?.trial.reload() })

  const directory = makeTrialDirectory()
  const settings = await trialSettings(commandLine.given, sources.facts, directory)
  const skippedJobs = commandLine.flags['skip-job']
  try {
    running = await startTrial({
      ...sources,
      ...settings,
      directory,
      unknownFlags,
      skippedJobs,
      clock,
      onQuit: ended.resolve,
    })
  } catch (thrown) {
    if (hasCode(thrown, 'CONFIG_INVALID')) await printRemedies(sources)
    throw thrown
  }

  try {
    await compareUntil(ended, running, directory)
  } finally {
    running.trial.stop()
    // Nothing has to be saved, so a rule that waits for Prometheus need not finish
    await within(clock, stopMsMax, running.stop())
  }
}

function handleSignals({ end, reload }: Readonly<{ end: () => void; reload: () => void }>): void {
  onShutdownSignal(end)
  process.on('SIGQUIT', end)
  // On a terminal, SIGHUP means that the terminal was closed, so it ends the trial. Elsewhere it asks for a reload
  process.on('SIGHUP', process.stderr.isTTY ? end : reload)
}

/**
 * Prints the relevant changes since this version of Prometheus, with their remedies. One of them may be why Promhive
 * has refused the configuration, and a trial that does not start has no report to list them.
 */
async function printRemedies({ prometheus, facts }: Sources): Promise<void> {
  const groups = await readGroups(prometheus).catch(() => [])
  for (const { name, detail, remedy } of changeObstacles(facts, ruleQueries(groups)))
    printNotice(`${name}: ${detail} ${remedy}`)
}

/** Prints the reports and new findings until `ended` settles. Ends the trial with an error if its disk is too full. */
async function compareUntil(
  ended: PromiseWithResolvers<void>,
  running: RunningTrial,
  directory: string,
): Promise<void> {
  const terminal = new Terminal(running.url)
  terminal.introduce(running.trial.report(), directory)

  const stopChecks = every(clock, checkEveryMs, () => {
    terminal.announce(running.trial.report())
    const reason = whyFull(directory)
    if (reason !== null) ended.reject(new PromhiveError('STORAGE_FULL', `the trial has ended, because ${reason}`))
  })

  try {
    // `start` resolves after the first round of comparisons. The trial then goes on until it is ended
    const firstRound = running.trial.start().then(() => true)
    const interruption = ended.promise.then(() => false)
    const hasFinishedFirstRound = await Promise.race([firstRound, interruption])
    if (hasFinishedFirstRound) terminal.printFirstReport(running.trial.report())
    await ended.promise
  } finally {
    stopChecks()
    terminal.printLastReport(running.trial.report())
  }
}
