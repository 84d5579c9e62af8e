// The command line of `promhive try`.
import { PromhiveError } from '../../core/base/errors.ts'
import { parseFlags, type FlagValues } from '../../config/flag-parser.ts'
import { printFlagHelp, type CommandHelp } from '../../config/help/flag-help.ts'
import { divideArguments, trialFlagTable, type TrialArguments } from '../../analysis/trial/flags.ts'

const about = `Shows Promhive on the data of a running Prometheus, and compares the two. It
notifies nobody, and writes only to a temporary directory.

It also takes the flags of \`promhive serve\`. With --config.file, it scrapes and
evaluates rules. With --alertmanager.config.file, it shows who would have been
notified. Without --web.listen-address, it listens on a free port of loopback.`

export const trialHelp: CommandHelp = { about, example: 'promhive try http://localhost:9090' }

export const helpText = (): string => printFlagHelp('promhive try <prometheus-url>', trialHelp, trialFlagTable)

export type CommandLine = Readonly<{
  url: string
  /** All arguments, divided into URLs, the trial's own flags, and the flags of `promhive serve`. */
  given: TrialArguments
  /** The values of the trial's own flags. */
  flags: FlagValues<typeof trialFlagTable>
  /** The most samples to read from Prometheus; Infinity without --max-samples. */
  samplesMax: number
}>

/** @throws PromhiveError CONFIG_INVALID */
export function readCommandLine(argv: readonly string[]): CommandLine {
  const given = divideArguments(argv)
  const trialArguments = given.own.map(({ word }) => word)
  const parsed = parseFlags(trialFlagTable, trialArguments)
  if (parsed.kind === 'problem') throw new PromhiveError('CONFIG_INVALID', parsed.message)
  if (parsed.kind !== 'flags' || given.urls.length !== 1)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'expected one URL, as in `promhive try http://localhost:9090`. Try --help.',
    )

  const samplesMax = parsed.given.has('max-samples') ? parsed.flags['max-samples'] : Infinity
  if (samplesMax < 1) throw new PromhiveError('CONFIG_INVALID', '--max-samples must be greater than 0')

  return { url: given.urls[0]!, given, flags: parsed.flags, samplesMax }
}
