import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { filesByTier } from './test/support/runner/tiers.ts'

/** Files that take long, the longest first. A clean clone has no durations of an earlier run to go by. */
const longest = [
  'twin/reboots',
  'e2e/hive-paging',
  'twin/twin',
  'e2e/hive-split',
  'twin/notifications',
  'e2e/web-application',
  'sim/hive-scripts',
  'twin/pair',
  'sim/hive',
  'compatibility/interface',
]

/**
 * Files that mostly wait for other programs come before those that only compute, so that no core is idle at the end.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const at = longest.findIndex((name) => moduleId.endsWith(`/test/${name}.test.ts`))
      return at >= 0 ? at : longest.length + (/\/test\/(e2e|peers|bench)\//.test(moduleId) ? 0 : 1)
    }
    // Files of a project stay together, because a process is only reused for the next file of its project
    return (await super.sort(files)).sort((a, b) => a.project.name.localeCompare(b.project.name) || rank(a) - rank(b))
  }
}

const tierOptions = {
  // One process runs many files, so it loads and optimizes the sources once. A file must leave nothing behind
  quick: { isolate: false },
  system: { isolate: false },
  // One file at a time and after all others, so that no test disturbs a measurement
  resources: { maxWorkers: 1, sequence: { groupOrder: 1 } },
}

export default defineConfig({
  test: {
    setupFiles: ['./test/support/setup.ts'],
    // FUZZ: seconds for which each test of test/fuzz draws inputs
    testTimeout: 120_000 + 3_000 * Number(process.env['FUZZ'] ?? 0),
    hookTimeout: 60_000,
    // A poll returns as soon as it succeeds, so a long deadline costs nothing, and the default of a second fails on a
    // busy machine
    expect: { poll: { timeout: 30_000 } },
    // By default, the `$name` of a row is cut after 40 characters
    taskTitleValueFormatTruncate: 120,
    pool: 'forks',
    // Node loads all files itself, as in production, so tests cannot import JSX. Vite would make each use of an import
    // a call of a getter
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Without the cache, each process and each storage thread would strip the types of hundreds of files again
    env: { NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/node') },
    // Simulations of crashes make much garbage: a tenth less CPU time
    execArgv: ['--min-semi-space-size=16', '--max-semi-space-size=64'],
    // Twice the cores of a small machine, because many tests wait for other programs
    maxWorkers: 4,
    sequence: { sequencer: LongestFirst },
    reporters: [process.env['CI'] ? 'default' : 'dot', './test/support/runner/summary-reporter.ts'],
    projects: Array.from(filesByTier(), ([name, include]) => ({
      extends: true,
      test: { name, include, ...tierOptions[name] },
    })),
  },
})
