// The environment variables of this machine's service: those of its next start, and those of its running process.
// They differ after an edit, because systemd reads the variables only when it starts a process.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { processEnvironment } from '../../config/node/environment.ts'
import type { Environment } from '../../core/yaml/environment.ts'
import type { EnvironmentFile } from './environment-file.ts'
import { readEnvironmentFile } from './service-arguments.ts'
import { splitAssignment, splitWords } from './systemd-words.ts'
import { flagsFile, variablesFile } from './setup.ts'

type Variables = ReadonlyMap<string, string>

export type ServiceEnvironment = Readonly<{
  /** The unit's environment files, by path. */
  files: ReadonlyMap<string, EnvironmentFile>
  /** What the unit and these files set. */
  variables: Variables
  /** The variables that the service gets at its next start. The caller's own variables are not among them. */
  next: Environment
  /** The variables of the running process; null if the service does not run. */
  running: Variables | null
}>

/**
 * The variables that systemd gives a service by itself. Their values are taken from the service's running process, or
 * else from the process of this command.
 */
const setBySystemd =
  /^(HOME|INVOCATION_ID|LANG|LOGNAME|PATH|SHELL|USER|(CACHE|CONFIGURATION|CREDENTIALS|LOGS|RUNTIME|STATE)_DIRECTORY)$/

/** A property of the service's unit, including its drop-ins; '' without systemd. */
export function unitProperty(name: string): string {
  const { stdout } = spawnSync('systemctl', ['show', '--value', `--property=${name}`, 'promhive'], { encoding: 'utf8' })
  return stdout?.trim() ?? ''
}

const ignoreWarning = (): void => {}

/** Complete only for root, because others cannot read the private files. */
export function serviceEnvironment(disk: ConfigFiles): ServiceEnvironment {
  // systemd prints a line such as `PATH (ignore_errors=no)` for each file. Without any, the files of `init` are used
  const patterns = unitProperty('EnvironmentFiles').match(/^.+(?= \(ignore_errors=)/gm)
  const paths = patterns?.flatMap((pattern) => disk.glob(pattern, ignoreWarning)) ?? [flagsFile, variablesFile]
  const files = new Map(paths.map((path) => [path, readEnvironmentFile(path, disk)]))

  // Files override Environment=, and later files override earlier ones
  const variables = parseAssignments(splitWords(unitProperty('Environment')))
  // systemd takes no variables from a file with an assignment that is not valid UTF-8
  const acceptedFiles = [...files.values()].filter(({ undecodableLine }) => undecodableLine === undefined)
  for (const file of acceptedFiles) for (const [name, value] of file.variables) variables.set(name, value)

  const running = runningVariables(unitProperty('MainPID'))
  const implicitVariables: Environment = (name) =>
    setBySystemd.test(name) ? (running?.get(name) ?? processEnvironment(name)) : undefined
  return { files, variables, running, next: (name) => variables.get(name) ?? implicitVariables(name) }
}

/** The variables with which the service's process was started; null if they cannot be read. */
export function runningVariables(pid: string): Variables | null {
  const text = unlessUnusable(() => readFileSync(`/proc/${pid}/environ`, 'utf8')) ?? ''
  const variables = parseAssignments(text.split('\0').filter(Boolean))
  // A process without ARGS is not the service, or has yet to execute its program
  return variables.has('ARGS') ? variables : null
}

const parseAssignments = (assignments: readonly string[]): Map<string, string> =>
  new Map(assignments.map((assignment) => splitAssignment(assignment)))
