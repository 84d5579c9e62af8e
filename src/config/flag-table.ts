// Tables of flags by their names, such as `'web.timeout': goDuration('0s', 'Maximum time to answer a request.')`.
import type { FlagKind, FlagSpec } from './flag-parser.ts'

type Details = Omit<FlagSpec, 'name' | 'kind' | 'help'>
type Flag<K extends FlagKind> = Details & Readonly<{ kind: K; help: string }>
type Table = Readonly<Record<string, Flag<FlagKind>>>
/** The union of a table's flags, each with its key as `name`. */
type Named<T extends Table> = { [N in keyof T & string]: T[N] & Readonly<{ name: N }> }[keyof T & string]

/**
 * Returns the function that declares flags of a kind. That function takes the help text, optionally preceded by the
 * default (written as on the command line) or by an object with other details.
 */
const flagOf =
  <K extends FlagKind>(kind: K) =>
  (...args: readonly [help: string] | readonly [defaultOrDetails: string | Details, help: string]): Flag<K> => {
    if (args.length === 1) {
      const [help] = args
      return { kind, help }
    }

    const [defaultOrDetails, help] = args
    const details = typeof defaultOrDetails === 'string' ? { initial: defaultOrDetails } : defaultOrDetails
    return { kind, ...details, help }
  }

export const text = flagOf('text')
export const texts = flagOf('texts')
export const words = flagOf('words')
export const bool = flagOf('bool')
export const int = flagOf('int')
export const float = flagOf('float')
export const duration = flagOf('duration')
export const goDuration = flagOf('goDuration')
export const size = flagOf('size')
export const choice = flagOf('choice')

/** Converts a table to the list of flags that `parseFlags` takes, in the same order. */
export function flagTable<T extends Table>(table: T): readonly Named<T>[] {
  return Object.entries(table).map(([name, flag]) => ({ name, ...flag })) as unknown as readonly Named<T>[]
}

/** Flags that are only allowed in this mode: `agent` with --agent, and `server` without it. */
export function onlyIn<M extends 'server' | 'agent', T extends Table>(
  mode: M,
  table: T,
): readonly (Named<T> & Readonly<{ mode: M }>)[] {
  return flagTable(table).map((flag) => ({ ...flag, mode }))
}
