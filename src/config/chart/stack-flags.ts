// Checks a flag from the values of kube-prometheus-stack, because a single unknown flag would keep the program from
// starting.
import { failure, success, type Result } from '../../core/base/result.ts'
import { parseAlertmanagerFlags } from '../alertmanager/alertmanager-flags.ts'
import { parseFlags } from '../flag-parser.ts'
import { serveFlagTable, unsupportedFlags, type ServeFlagName } from '../serve-flags.ts'

export type Program = 'server' | 'alertmanager'
export type FlagValue = string | number | boolean
/** The flags of `serve` that have an effect. */
export type ActedOnFlags = ReadonlySet<ServeFlagName>

/** The value for `extraArgs`, or why the program refuses the flag. */
export function checkFlag(
  program: Program,
  name: string,
  given: FlagValue,
  actedOnFlags: ActedOnFlags,
): Result<FlagValue> {
  // The operator passes an empty value as a flag without a value
  const value = given === '' ? true : given
  const problem = argumentProblem(program, toArgument(name, value), actedOnFlags)
  if (problem === null) return success(value)

  // A boolean flag refuses `--name=true`, so such a text becomes a boolean. Only these flags have a `--no-` form.
  const isBooleanText = value === 'true' || value === 'false'
  if (isBooleanText && argumentProblem(program, `--no-${name}`, actedOnFlags) === null) return success(value === 'true')
  return failure(problem)
}

function toArgument(name: string, value: FlagValue): string {
  if (typeof value !== 'boolean') return `--${name}=${value}`
  return value ? `--${name}` : `--no-${name}`
}

function argumentProblem(program: Program, argument: string, actedOnFlags: ActedOnFlags): string | null {
  if (program === 'alertmanager') {
    const parsed = parseAlertmanagerFlags([argument], { name: 'alertmanager', version: '' })
    return parsed.kind === 'problem' ? parsed.message : null
  }

  const parsed = parseFlags(serveFlagTable, [argument])
  if (parsed.kind === 'problem') return parsed.message
  // --help or --version
  if (parsed.kind !== 'flags') return `${argument} ends the program`

  const given = parsed.given as ReadonlySet<ServeFlagName>
  const [problem = null] = unsupportedFlags({ flags: parsed.flags, given }, actedOnFlags)
  return problem
}
