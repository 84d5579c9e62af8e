// Reads from the old Prometheus' unit which retention its next start will have. Before the move, flags are read from
// the process instead (running-services.ts), but now none runs, and the operator may have edited the unit.
import { basename } from 'node:path'
import { findFlagValue } from '../../config/flag-parser.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { parseEnvironmentFile } from '../init/environment-file.ts'
import { readEnvironmentFile } from '../init/service-arguments.ts'
import { flagsFile } from '../init/setup.ts'
import { splitAssignment, splitWords } from '../init/systemd-words.ts'
import type { Context } from './context.ts'
import { flagValue, readFlags, translatePrometheus } from './flags.ts'
import type { Plan } from './plan.ts'
import { parseUnitFile, type Directives } from './unit-file.ts'

/**
 * The arguments of `promhive serve` that give the same retention. If the unit starts a script, or cannot be understood,
 * they are those of the move.
 */
export async function nextRetentionArguments(context: Context, plan: Plan): Promise<string[]> {
  const { unit, executable, dataDirectory } = plan.prometheus
  const atMove = argumentsAtMove(plan)
  const directives = parseUnitFile(await context.systemd.unitText(unit))
  const [program = '', ...argv] = commandOf(context, directives)
  if (basename(program) !== basename(executable)) return atMove

  try {
    const workingDirectory = context.root + (directives.get('WorkingDirectory')?.at(-1) ?? '/')
    const flags = readFlags({ argv, help: '', workingDirectory })
    const configFile = flagValue(flags, 'config.file') || (findFlagValue(atMove, 'config.file') ?? '')
    const retentionFlags = flags.filter(({ name }) => name.startsWith('storage.tsdb.retention'))
    return translatePrometheus(retentionFlags, configFile, dataDirectory).args
  } catch {
    return atMove
  }
}

/** Promhive's first flags, which were translated from those of the old services. */
function argumentsAtMove({ files }: Plan): string[] {
  const text = files.find(({ path }) => path.endsWith(flagsFile))?.text ?? ''
  return splitWords(parseEnvironmentFile(text).variables.get('ARGS') ?? '')
}

/** The words of ExecStart=. systemd splits the value of `$NAME` into words, but not that of `${NAME}`. */
function commandOf({ root }: Context, directives: Directives): string[] {
  const assignments = (directives.get('Environment') ?? []).flatMap(splitWords).map(splitAssignment)
  // The prefix `-` makes a file optional
  const paths = (directives.get('EnvironmentFile') ?? []).map((path) => root + path.replace(/^-/, ''))
  const fromFiles = paths.flatMap((path) => [...readEnvironmentFile(path, nodeConfigFiles).variables])
  const variables = new Map([...assignments, ...fromFiles])
  const valueOf = (name: string): string => variables.get(name) ?? ''

  return splitWords(directives.get('ExecStart')?.at(-1) ?? '').flatMap((word) =>
    /^\$\w+$/.test(word)
      ? splitWords(valueOf(word.slice(1)))
      : [word.replace(/\$\{(\w+)\}/g, (_, name: string) => valueOf(name))],
  )
}
