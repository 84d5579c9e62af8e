import type { Reporter, TestModule } from 'vitest/node'
import { faultTests, longTests } from './long-tests.ts'

/** Closes a run with what was skipped and why it was (the test's own words), and one plain line: `N passed, N failed, N skipped`. */
export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly unknown[]): void {
    let passed = 0
    let failed = unhandled.length
    const skipped: string[] = []
    for (const module of modules) {
      for (const test of module.children.allTests()) {
        const { state } = test.result()
        if (state === 'passed') passed++
        else if (state === 'failed') failed++
        else {
          const result = test.result()
          const note = 'note' in result && typeof result.note === 'string' ? `: ${result.note}` : ''
          skipped.push(`skipped  ${module.relativeModuleId} > ${test.fullName}${note}`)
        }
      }
      // A failed `beforeAll` or `afterAll` is an error of its file or suite, whose tests count as skipped or passed
      for (const suite of [module, ...module.children.allSuites()]) if (suite.errors().length > 0) failed++
    }
    for (const line of skipped) console.log(line)
    if (process.argv.includes('--project=quick')) {
      for (const files of faultTests) console.log(`not run  ${files} (npm run test:faults)`)
      for (const [files, reason] of Object.entries(longTests)) console.log(`not run  ${files} (npm run test:long): ${reason}`)
      console.log('not run  further seeds and variants of slow tests (npm run test:long)')
    }
    console.log(`${passed} passed, ${failed} failed, ${skipped.length} skipped`)
  }
}
