// Checks a flag from the values of kube-prometheus-stack, because a single unknown flag would keep the program from
// starting.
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
): Readonly<{ value: FlagValue } | { problem: string }> {
  // The operator passes an empty value as a flag without a value
  const value = given === '' ? true : given
  const problem = problemOf(
    program,
    typeof value === 'boolean' ? `--${value ? '' : 'no-'}${name}` : `--${name}=${value}`,
    actedOnFlags,
  )
  if (problem === null) return { value }
  // A boolean flag refuses `--name=true`, so such a text becomes a boolean. Only these flags have a `--no-` form.
  const isBoolean = (value === 'true' || value === 'false') && problemOf(program, `--no-${name}`, actedOnFlags) === null
  return isBoolean ? { value: value === 'true' } : { problem }
}

function problemOf(program: Program, argument: string, actedOnFlags: ActedOnFlags): string | null {
  if (program === 'alertmanager') {
    const parsed = parseAlertmanagerFlags([argument], { name: 'alertmanager', version: '' })
    return parsed.kind === 'problem' ? parsed.message : null
  }
  const parsed = parseFlags(serveFlagTable, [argument])
  if (parsed.kind !== 'flags') return parsed.kind === 'problem' ? parsed.message : `${argument} ends the program`
  return (
    unsupportedFlags({ flags: parsed.flags, given: parsed.given as ReadonlySet<ServeFlagName> }, actedOnFlags)[0] ??
    null
  )
}
