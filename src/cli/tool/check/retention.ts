// `check retention`: validates a file for --storage.retention.file on its own. `check service` checks more, because it
// also knows the general retention and the rules that read the series.
import { readText } from '../../../config/config-files.ts'
import { parseRetentionRules } from '../../../config/retention/rules-file.ts'
import { printProblem, type ConfigProblem } from '../../../core/schema/problem.ts'
import { exitCodes, type CheckIo, type ExitCode } from './io.ts'

/** @param generalMs the general retention, which applies to series that match no rule; 0 if it is unknown. */
export function checkRetention(files: readonly string[], generalMs: number, io: CheckIo): ExitCode {
  let exitCode: ExitCode = exitCodes.success
  for (const path of files) {
    // If the file cannot be read, `readText` adds the problem to this list and returns null
    const readProblems: ConfigProblem[] = []
    const source = readText(path, io, readProblems)
    const parsed = source === null ? null : parseRetentionRules(source, { path, generalMs })

    for (const warning of parsed?.warnings ?? []) io.printError(`WARNING: ${warning}`)
    for (const problem of parsed?.problems ?? readProblems) io.printError(`${path} FAILED: ${printProblem(problem)}`)
    if (parsed?.rules) io.printError(`${path} SUCCESS`)
    else exitCode = exitCodes.failure
  }
  return exitCode
}
