// `test rules`: evaluates rules over the series in test files, and compares alerts and query results.
// Source: prometheus cmd/promtool/unittest.go.
import { printDuration as printGoDuration } from '../../alerting/template/time.ts'
import { GroupTest, type GroupTestOptions } from '../../analysis/rule-tests/group-test.ts'
import { parseRuleTestFile, type RuleTestFile } from '../../analysis/rule-tests/test-file.ts'
import { readText } from '../../config/config-files.ts'
import { parseRuleFile } from '../../config/rule-files.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { printDuration } from '../../core/model/duration.ts'
import { compileRegex } from '../../core/model/regex.ts'
import { printProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import { joinDirectory } from '../../core/schema/schema.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { ruleChecks } from '../../server/prometheus/rule-checks.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'
import { addJunitCase, junitSuite, printJunit, type JunitSuite } from './junit.ts'

export type TestRulesOptions = Readonly<{
  /** --run: patterns for the names of test groups; empty: all. */
  run: readonly string[]
  diff: boolean
  debug: boolean
  ignoreUnknownFields: boolean
  features: PromqlFeatures
  /** Called with the JUnit document if --junit is given. */
  junit: ((xml: string) => void) | null
  nowMs: () => number
  monotonicMs: () => number
}>

const defaultIntervalMs = 60_000

/** Runs test files one after the other. */
export async function testRules(files: readonly string[], options: TestRulesOptions, io: CheckIo): Promise<ExitCode> {
  const suites: JunitSuite[] = []
  let hasFailed = false
  for (const file of files) {
    const suite = junitSuite(file)
    suites.push(suite)
    io.print(`Processing test file: ${file}`)
    const errors = await testFile(file, suite, options, io)
    if (errors.length === 0) io.print('  SUCCESS')
    else {
      hasFailed = true
      io.printError('  FAILED:')
      for (const error of errors) {
        io.printError(error)
        io.print('')
      }
    }
    io.print('')
  }
  options.junit?.(printJunit(suites))
  return hasFailed ? exitCodes.failure : exitCodes.success
}

async function testFile(
  file: string,
  suite: JunitSuite,
  options: TestRulesOptions,
  io: CheckIo,
): Promise<readonly string[]> {
  // Records that the whole file could not be run
  const abort = (errors: string[]): string[] => {
    suite.errors++
    addJunitCase(suite, 'unknown').error = errors.join('\n')
    return errors
  }

  const readProblems: ConfigProblem[] = []
  const source = readText(file, io, readProblems)
  const parsed = source === null ? readProblems : parseRuleTestFile(source, file)
  if (isProblems(parsed)) return abort(parsed.map(printProblem))

  const positionByGroup = new Map<string, number>()
  for (const [i, name] of parsed.group_eval_order.entries()) {
    if (positionByGroup.has(name)) return abort([`group name repeated in evaluation order: ${name}`])
    positionByGroup.set(name, i)
  }

  // The interval is 0 if the file sets none
  const intervalMs = parsed.evaluation_interval === 0 ? defaultIntervalMs : parsed.evaluation_interval
  const lastSlash = file.lastIndexOf('/')
  // The directory of the test file. At least one character stays, so that `/a.yml` gives `/`
  const directory = lastSlash === -1 ? '' : file.slice(0, Math.max(1, lastSlash))
  const ruleFiles = parsed.rule_files.flatMap((pattern) => {
    const path = joinDirectory(directory, pattern)
    const matches = io.glob(path)
    if (matches.length === 0) io.printError(`  WARNING: no file match pattern ${path}`)
    return matches
  })

  suite.timestamp = new Date(options.nowMs()).toISOString().slice(0, 'yyyy-mm-ddThh:mm:ss'.length)
  const nameFilter = options.run.length === 0 ? null : compileRegex(options.run.join('|'))
  const groupOptions: GroupTestOptions = {
    ...options,
    intervalMs,
    order: positionByGroup,
    ruleFiles,
    fuzzy: parsed.fuzzy_compare,
    readRuleFile: (path) => readRuleFile(path, options, io),
    onDump: options.debug ? (dump, offsetMs) => printDump(dump, offsetMs, io) : null,
  }

  const errors: string[] = []
  for (const [i, test] of parsed.tests.entries()) {
    if (nameFilter !== null && !nameFilter.test(test.name)) continue
    const name = test.name === '' ? `unnamed#${i}` : test.name
    const testCase = addJunitCase(suite, name)
    suite.tests++
    const startMs = options.monotonicMs()
    if (options.debug) io.printError(`DEBUG: Starting test ${name}`)
    const failures = await new GroupTest(test, groupOptions).run()
    if (options.debug) {
      const elapsedNs = BigInt(Math.round((options.monotonicMs() - startMs) * 1e6))
      io.printError(`DEBUG: Test ${name} finished, took ${printGoDuration(elapsedNs)}`)
    }

    suite.failures += failures.length
    appendAll(testCase.failures, failures)
    appendAll(errors, failures)
  }
  return errors
}

function isProblems(parsed: RuleTestFile | readonly unknown[]): parsed is Extract<typeof parsed, readonly unknown[]> {
  return Array.isArray(parsed)
}

function readRuleFile(
  file: string,
  { features, ignoreUnknownFields }: TestRulesOptions,
  io: CheckIo,
): ReturnType<GroupTestOptions['readRuleFile']> {
  const readProblems: ConfigProblem[] = []
  const source = readText(file, io, readProblems)
  if (source === null) return { groups: [], problems: readProblems }
  return parseRuleFile(source, file, { ...ruleChecks(features), ignoreUnknownFields })
}

function printDump(dump: string, offsetMs: number, io: CheckIo): void {
  io.printError(`DEBUG: Dump of all data (input_series and rules) at ${printDuration(offsetMs)}:`)
  io.printError(dump)
}
