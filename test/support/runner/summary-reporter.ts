import type { Reporter, TestCase, TestModule } from 'vitest/node'
import { filesByTier } from './tiers.ts'

const noteOf = (test: TestCase): string => test.result().note ?? ''

/** Tests give the reason for a skip in their name or in a note. */
function reasonOf(test: TestCase): string {
  const text = `${test.fullName} ${noteOf(test)}`
  if (/not installed/.test(text)) return 'need a program that is not installed'
  if (/CONFORMANCE|conformance/.test(`${text} ${test.module.relativeModuleId}`))
    return "need upstream's data or a service"
  return 'are long variants, or need another setting'
}

function printSkipped(skipped: readonly TestCase[]): void {
  if (process.env['SKIPPED'] === '1')
    for (const test of skipped)
      console.log(`skipped  ${test.module.relativeModuleId} > ${test.fullName} ${noteOf(test)}`)
  for (const [reason, tests] of Map.groupBy(skipped, reasonOf)) {
    const programs = new Set(
      tests.flatMap(
        (test) => /skipped: ([^:()]+) not installed/.exec(test.fullName + noteOf(test))?.[1].split(', ') ?? [],
      ),
    )
    console.log(
      `skipped  ${tests.length} that ${reason}${programs.size > 0 ? `: ${[...programs].join(', ')}` : ''} (SKIPPED=1 lists them)`,
    )
  }
}

/** Closes a run with a few lines on what did not run, and one plain line: `N passed, N failed, N skipped`. */
export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly unknown[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()])
    const {
      passed = [],
      failed = [],
      skipped = [],
      pending = [],
    } = Object.groupBy(tests, (test) => test.result().state)
    // A failed `beforeAll` or `afterAll` is an error of its file or suite, whose tests count as skipped or passed
    const broken = modules
      .flatMap((module) => [module, ...module.children.allSuites()])
      .filter((suite) => suite.errors().length > 0)
    printSkipped(skipped)
    if (process.argv.includes('--project=quick')) {
      const others = [...filesByTier()]
        .filter(([tier]) => tier !== 'quick')
        .map(([tier, files]) => `test:${tier} (${files.length})`)
      console.log(`not run  the files of ${others.join(', ')}`)
    }
    console.log(
      `${passed.length} passed, ${failed.length + broken.length + unhandled.length} failed, ${skipped.length + pending.length} skipped`,
    )
  }
}
