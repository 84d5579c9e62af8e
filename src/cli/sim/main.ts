// `promhive sim`: simulates whole hives in virtual time, from a seed or a script.
// It checks the hive's guarantees, which are called promises here. Exit codes: 0 if all were kept; 1 if one was broken,
// or if the command line is invalid.
import { readFileSync } from 'node:fs'
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander'
import { messageOf } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import { liveHive, shrink, type HiveLife } from '../../simulation/hive-life.ts'
import { liveManagedHive } from '../../simulation/managed/managed-life.ts'
import { natsAwayPlan, planOf, sizesOf, type HivePlan } from '../../simulation/plan.ts'
import { parseScripts, printScript } from '../../simulation/script.ts'

/** Events are shown from this long before a broken promise until this long after it. */
const shownSeconds = 15
const linesMax = 60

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

function wholeNumber(text: string): number {
  const number = Number(text)
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number)) throw new InvalidArgumentError('It must be a whole number.')
  return number
}

function aboveZero(text: string): number {
  const number = wholeNumber(text)
  if (number === 0) throw new InvalidArgumentError('It must be above 0.')
  return number
}

function scriptFile(path: string): Options['script'] {
  try {
    return { path, scripts: parseScripts(readFileSync(path, 'utf8').replace(/^\uFEFF/, '')) }
  } catch (thrown) {
    throw new InvalidArgumentError(messageOf(thrown))
  }
}

export function commandLine(): Command {
  return new Command('promhive sim')
    .description(
      'Simulates hives of three nodes and two Alertmanagers in virtual time. They run the code of the server; the seed determines the faults. Nothing outside this process is affected.',
    )
    .option('--seed <number>', 'seed of the first run; the same seed gives the same run', wholeNumber, 1)
    .option('--runs <number>', 'number of runs, each with the next seed', aboveZero, 1)
    .option('--hours <number>', 'hours of virtual time with faults; 0: about a minute', wholeNumber, 0)
    .option('--nats-away', 'the only fault is that all NATS servers are unavailable for an hour')
    .option(
      '--sending',
      'nodes also send their samples by remote write to a receiver, which is unavailable for a while',
    )
    .option('--large', 'every run has thousands of series and native histograms, instead of one in twenty')
    .addOption(
      new Option('--script <file>', 'take the faults from the scripts in this file')
        .argParser(scriptFile)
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
  let failed = 0
  let written = 0
  for (const { name, plan } of plansOf(options)) {
    // Runs one simulation. `life` has its events, the broken promises, and the number of acknowledged samples
    const life = options.joined ? await liveManagedHive({ seed: plan.seed }) : await liveHive(plan)
    runs++
    written += life.written
    if (options.events) console.log(life.events.join('\n'))
    if (life.broken.length === 0) continue
    failed++
    if (!options.events) console.log(around(life).join('\n'))
    for (const { promise } of life.broken) console.log(`${name}: ${promise}`)
    if (options.shrink) {
      // Repeats the run with fewer faults, to find those that the failure needs
      const small = await shrink(plan)
      console.log(`${name}: it takes ${small.faults.length === 0 ? 'no fault' : 'these faults'}\n${printScript(small)}`)
    }
    console.log(`again, with all that happened: promhive sim --seed ${plan.seed}${flagsOf(options)} --events`)
  }
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  console.log(`${runs} runs, ${failed} with a broken promise, ${written} samples acknowledged, ${seconds} s`)
  return failed > 0 ? 1 : 0
}

function* plansOf({
  seed: first,
  runs,
  hours,
  natsAway,
  sending,
  large,
  script,
}: Options): Generator<{ name: string; plan: HivePlan }> {
  for (let seed = first; seed < first + runs; seed++) {
    if (script !== undefined)
      yield* script.scripts.map(({ title, plan }) => ({ name: `${title}, seed ${seed}`, plan: { ...plan, seed } }))
    else {
      const plan = natsAway ? natsAwayPlan(seed) : planOf(seed, hours)
      yield { name: `seed ${seed}`, plan: { ...plan, isSending: sending, ...(large && { sizes: sizesOf(seed) }) } }
    }
  }
}

/** The command-line flags that reproduce a run. */
function flagsOf({ hours, natsAway, sending, large, joined, script }: Options): string {
  if (joined) return ' --joined'
  if (script !== undefined) return ` --script ${script.path}`
  return `${hours > 0 ? ` --hours ${hours}` : ''}${natsAway ? ' --nats-away' : ''}${sending ? ' --sending' : ''}${large ? ' --large' : ''}`
}

/** The planned faults, and the events around the first broken promise. */
function around({ broken, events }: HiveLife): string[] {
  const times = broken.flatMap(({ atMs }) => (atMs === null ? [] : [atMs / 1000]))
  const at = times.length > 0 ? smallest(times) : Infinity
  // Each event's line begins with its time in seconds. If no broken promise has a time, the last events are shown
  const near = events.filter(
    (line) => Math.abs(Number.parseFloat(line) - at) < shownSeconds && !line.includes(' planned: '),
  )
  const planned = events.filter((line) => line.includes(' planned: '))
  return [
    ...planned,
    ...(near.length > 0 ? near : events.filter((line) => !line.includes(' planned: '))).slice(-linesMax),
  ]
}
