// `promhive tool test promql FILE…`: runs scripts in the promqltest language.
import { readFileSync } from 'node:fs'
import { messageOf } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { runScript, type ScriptOutcome } from '../../promql/promqltest/runner.ts'

export type FileReport = {
  file: string
  passed: number
  total: number
  /** `expr` is '' if no expression has failed, but the script itself. `line` is 0 if it could not be run at all. */
  failures: { line: number; expr: string; message: string }[]
}

/**
 * Runs all files. Prints `passed/total` for each file, the first difference of each failure with its line,
 * and finally `N passed, M failed`.
 * With `json`, prints one object instead.
 * @returns the exit code: 1 if a test failed or a file could not be read.
 */
export function testPromql(
  files: readonly string[],
  options: Readonly<{ json: boolean }>,
  print: (line: string) => void,
): number {
  const reports = files.map(runFile)
  const failed = reports.reduce((sum, report) => sum + report.failures.length, 0)
  const passed = reports.reduce((sum, report) => sum + report.passed, 0)
  if (options.json) print(JSON.stringify({ passed, failed, files: reports }))
  else {
    for (const report of reports) {
      print(`${report.file}: ${report.passed}/${report.total}`)
      for (const { line, expr, message } of report.failures) print(`  line ${line}: ${expr}\n    ${message}`)
    }
    print(`${passed} passed, ${failed} failed`)
  }
  return failed === 0 ? 0 : 1
}

function runFile(file: string): FileReport {
  let outcome: ScriptOutcome
  try {
    outcome = runScript(decodeText(readFileSync(file)))
  } catch (thrown) {
    return { file, passed: 0, total: 1, failures: [{ line: 0, expr: '', message: `cannot run: ${messageOf(thrown)}` }] }
  }

  const failures = outcome.evals.flatMap(({ line, expr, problem }) =>
    problem === null ? [] : [{ line, expr, message: problem }],
  )

  // This is a problem of the script itself, and not of one evaluation. It counts as one more failed test
  if (outcome.problem !== null)
    failures.push({ line: outcome.problem.line, expr: '', message: outcome.problem.message })
  const total = outcome.evals.length + (outcome.problem === null ? 0 : 1)
  return { file, passed: total - failures.length, total, failures }
}

// This file can also be run directly
if (import.meta.main) {
  const args = process.argv.slice(2)
  process.exitCode = testPromql(
    args.filter((arg) => arg !== '--json'),
    { json: args.includes('--json') },
    (line) => process.stdout.write(`${line}\n`),
  )
}
