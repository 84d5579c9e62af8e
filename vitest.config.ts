import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { longTests } from './test/support/long-tests.ts'

// These tests leave nothing behind. One process runs many of their files, so it loads and optimizes the sources once.
// The soak test is excluded because it measures the memory of its process
const simulated = ['test/sim/!(soak).test.ts']
const unit = ['test/{unit,conformance,tidy}/**/*.test.ts']
const long = Object.keys(longTests)

const root = import.meta.dirname.replaceAll('\\', '/')
/** The program's sources, except for the web application, whose JSX Node cannot load. */
const sources = new RegExp(`${root.replace(/[^\w/]/g, '\\$&')}/(actors|cluster|protocols|src(?!/ui/))/`)

/** On a clean clone Vitest knows no durations, and would start these small files last. */
const longest = /\/(twin\/twin|sim\/(hive|promql-scripts|storage-crash))\.test\.ts$/

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => (longest.test(moduleId) ? 0 : 1)
    // Files of a project stay together, because a process is only reused for the next file of its project
    return (await super.sort(files)).sort((a, b) => a.project.name.localeCompare(b.project.name) || rank(a) - rank(b))
  }
}

export default defineConfig({
  test: {
    setupFiles: ['./test/support/seed.ts'],
    // FUZZ: seconds for which each test of test/fuzz draws inputs
    testTimeout: 60_000 + 3_000 * Number(process.env['FUZZ'] ?? 0),
    hookTimeout: 60_000,
    pool: 'forks',
    // Node loads the sources itself, as in production. Vite would turn each use of an import into the call of a getter
    server: { deps: { external: [sources] } },
    // Without the cache, each process and each storage thread would strip the types of hundreds of files again
    env: { NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/node') },
    // Simulations of crashes make much garbage: a tenth less CPU time
    execArgv: ['--min-semi-space-size=16', '--max-semi-space-size=64'],
    // Twice the cores of a small machine, because many tests wait for other programs
    maxWorkers: 4,
    sequence: { sequencer: LongestFirst },
    reporters: [process.env['CI'] ? 'default' : 'dot', './test/support/summary-reporter.ts'],
    // Projects start in the order of their names. The long files come first, and the short ones fill the gaps at the end
    projects: [
      { extends: true, test: { name: 'isolated', include: ['test/**/*.test.ts'], exclude: [...simulated, ...unit, ...long] } },
      { extends: true, test: { name: 'long', include: long } },
      { extends: true, test: { name: 'simulated', include: simulated, exclude: long, isolate: false } },
      { extends: true, test: { name: 'unit', include: unit, exclude: long, isolate: false } },
    ],
  },
})
