// `promhive sim`: simulates whole hives in virtual time, from a seed or a script.
// It checks the hive's guarantees, which the output and the simulator's results call "promises". Exit codes: 0 if all
// were kept; 1 if one was broken, or if the command line is invalid.
import { readFileSync } from 'node:fs'
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander'
import { messageOf } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { smallest } from '../../core/base/extremes.ts'
import { liveHive, shrink, type HiveLife } from '../../simulation/hive-life.ts'
import { liveManagedHive } from '../../simulation/managed/managed-life.ts'
import { natsAwayPlan, planOf, sizesOf, type HivePlan } from '../../simulation/plan.ts'
import { parseScripts, printScript } from '../../simulation/script.ts'
import { onlyOnce } from '../tool/only-once.ts'

/** Events are shown from this long before a broken guarantee until this long after it. */
const shownSeconds = 15
const shownEventsMax = 60

const defaultSeed = 1
const defaultRuns = 1
const defaultHours = 0

type Options = Readonly<{
  seed: number
  runs: number
  hours: number
  natsAway: boolean
  sending: boolean
  large: boolean
  joined: boolean
  events: boolean
  shrink: boolean
  script?: Readonly<{ path: string; scripts: ReturnType<typeof parseScripts> }>
}>

function readWholeNumber(text: string): number {
  const number = Number(text)
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number)) throw new InvalidArgumentError('It must be a whole number.')
  return number
}

function readPositiveNumber(text: string): number {
  const number = readWholeNumber(text)
  if (number === 0) throw new InvalidArgumentError('It must be above 0.')
  return number
}

function readScriptFile(path: string): Options['script'] {
  try {
    return { path, scripts: parseScripts(decodeText(readFileSync(path))) }
  } catch (thrown) {
    throw new InvalidArgumentError(messageOf(thrown))
  }
}

export function commandLine(): Command {
  const command = new Command('promhive sim')
    .description(
      'Simulates hives of three nodes and two Alertmanagers in virtual time. They run the code of the server; the seed determines the faults. Nothing outside this process is affected.',
    )
    .option('--seed <number>', 'seed of the first run; the same seed gives the same run', readWholeNumber, defaultSeed)
    .option('--runs <number>', 'number of runs, each with the next seed', readPositiveNumber, defaultRuns)
    .option('--hours <number>', 'hours of virtual time with faults; 0: about a minute', readWholeNumber, defaultHours)
    .option('--nats-away', 'the only fault is that all NATS servers are unavailable for an hour')
    .option(
      '--sending',
      'nodes also send their samples by remote write to a receiver, which is unavailable for a while',
    )
    .option('--large', 'every run has thousands of series and native histograms, instead of one in twenty')
    .addOption(
      new Option('--script <file>', 'take the faults from the scripts in this file')
        .argParser(readScriptFile)
        .conflicts(['hours', 'natsAway', 'sending', 'large']),
    )
    .addOption(
      new Option('--joined', 'hives that run NATS themselves, whose nodes join, drain, die and are cloned').conflicts([
        'hours',
        'natsAway',
        'sending',
        'large',
        'script',
        'shrink',
      ]),
    )
    .option('--shrink', 'if a run fails, print a script with the faults that are necessary for this')
    .option('--events', 'print all events')
    .allowExcessArguments(false)
    .exitOverride()
    .showHelpAfterError('Try --help.')
  return onlyOnce(command)
}

function parse(argv: readonly string[]): Options {
  return {
    events: false,
    shrink: false,
    natsAway: false,
    sending: false,
    large: false,
    joined: false,
    ...commandLine().parse(argv, { from: 'user' }).opts<Partial<Options>>(),
  } as Options
}

export async function sim(argv: readonly string[]): Promise<number> {
  let options: Options
  try {
    options = parse(argv)
  } catch (thrown) {
    if (thrown instanceof CommanderError) return thrown.exitCode
    throw thrown
  }

  const startMs = performance.now()
  let runs = 0
  let failedRuns = 0
  let acknowledgedSamples = 0
  for (const { name, plan } of generatePlans(options)) {
    // Runs one simulation. `life` has its events, its `violations`, and the number of samples `written`
    const life = options.joined ? await liveManagedHive({ seed: plan.seed }) : await liveHive(plan)
    runs++
    acknowledgedSamples += life.written
    if (options.events) console.log(life.events.join('\n'))
    if (life.violations.length === 0) continue

    failedRuns++
    if (!options.events) console.log(relevantEvents(life).join('\n'))
    for (const { description } of life.violations) console.log(`${name}: ${description}`)
    if (options.shrink) {
      // Repeats the run with fewer faults, to find those that the failure needs
      const minimalPlan = await shrink(plan)
      const needed = minimalPlan.faults.length === 0 ? 'no fault' : 'these faults'
      console.log(`${name}: it takes ${needed}\n${printScript(minimalPlan)}`)
    }
    console.log(`again, with all that happened: promhive sim --seed ${plan.seed}${reproducingFlags(options)} --events`)
  }

  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  console.log(
    `${runs} runs, ${failedRuns} with a broken promise, ${acknowledgedSamples} samples acknowledged, ${seconds} s`,
  )
  return failedRuns > 0 ? 1 : 0
}

function* generatePlans({
  seed: firstSeed,
  runs,
  hours,
  natsAway,
  sending,
  large,
  script,
}: Options): Generator<{ name: string; plan: HivePlan }> {
  for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
    if (script !== undefined)
      yield* script.scripts.map(({ title, plan }) => ({ name: `${title}, seed ${seed}`, plan: { ...plan, seed } }))
    else {
      const plan = natsAway ? natsAwayPlan(seed) : planOf(seed, hours)
      yield { name: `seed ${seed}`, plan: { ...plan, isSending: sending, ...(large && { sizes: sizesOf(seed) }) } }
    }
  }
}

/** The command-line flags that reproduce a run. */
function reproducingFlags({ hours, natsAway, sending, large, joined, script }: Options): string {
  if (joined) return ' --joined'
  if (script !== undefined) return ` --script ${script.path}`
  return [
    hours > 0 ? ` --hours ${hours}` : '',
    natsAway ? ' --nats-away' : '',
    sending ? ' --sending' : '',
    large ? ' --large' : '',
  ].join('')
}

/** The planned faults, and the events around the first broken guarantee. If there are none, the last events. */
function relevantEvents({ violations, events }: HiveLife): string[] {
  const isPlannedFault = (line: string): boolean => line.includes(' planned: ')
  const plannedFaults = events.filter(isPlannedFault)
  const otherEvents = events.filter((line) => !isPlannedFault(line))

  // Not every broken guarantee has a time. Without any, no event is near
  const violationSeconds = violations.flatMap(({ atMs }) => (atMs === null ? [] : [atMs / 1000]))
  const firstBrokenSeconds = violationSeconds.length > 0 ? smallest(violationSeconds) : Infinity
  // Each event's line begins with its time in seconds
  const nearEvents = otherEvents.filter((line) => Math.abs(Number.parseFloat(line) - firstBrokenSeconds) < shownSeconds)

  const shownEvents = nearEvents.length > 0 ? nearEvents : otherEvents
  return [...plannedFaults, ...shownEvents.slice(-shownEventsMax)]
}
