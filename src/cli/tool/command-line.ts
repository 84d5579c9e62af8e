// Helpers for declaring the commands of `promhive tool`: shared flags, and parsers of their values.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { readGoDuration } from '../../core/model/go-duration.ts'
import { parseDuration } from '../../core/model/duration.ts'

type Run = (...args: never[]) => Promise<number> | number
/** Adds a command whose action returns the exit code. */
export type Verb = (parent: Command, usage: string, about: string, run: Run) => Command
/** Adds a command that only has subcommands. */
export type Group = (parent: Command, name: string, about: string) => Command

export const httpConfigHelp = 'file with HTTP client settings (basic_auth, authorization, oauth2, tls_config, …)'

export function matchOption(): Option {
  return new Option('--match <selector>', 'selector of the series; may be repeated').argParser(gather)
}

export function headerOption(): Option {
  return new Option('--header <key=value>', 'additional header of the request; may be repeated')
    .argParser(gatherPairs)
    .default({}, 'none')
}

/** Collects the values of a repeated flag. */
export function gather(text: string, earlier: readonly string[] | undefined): string[] {
  return [...(earlier ?? []), text]
}

/** Like `gather`, for `key=value`. A later value replaces an earlier one. */
export function gatherPairs(text: string, earlier: Readonly<Record<string, string>>): Record<string, string> {
  const equalsIndex = text.indexOf('=')
  if (equalsIndex <= 0) throw new InvalidArgumentError(`expected KEY=VALUE got '${text}'`)
  return { ...earlier, [text.slice(0, equalsIndex)]: text.slice(equalsIndex + 1) }
}

/** Reads a duration of Go, or of Prometheus for days and longer units, as milliseconds. */
export function readDuration(text: string): number {
  // The result is either the milliseconds, or an object with the problem
  const goDuration = readGoDuration(text)
  if (typeof goDuration === 'number') return goDuration
  const { ms, problem } = parseDuration(text)
  if (problem !== null) throw new InvalidArgumentError(goDuration.problem)
  return ms
}

export function readInteger(text: string): number {
  if (!/^[-+]?\d+$/.test(text)) throw new InvalidArgumentError(`expected a whole number, got '${text}'`)
  return Number(text)
}
