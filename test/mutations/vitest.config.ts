// The configuration with which processes.ts starts Vitest.
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer } from 'vitest/node'

const root = join(import.meta.dirname, '../..')
const files = process.env['MUTATION_TESTS'].split(' ')

class AsListed extends BaseSequencer {
  override async sort(found) {
    const rank = ({ moduleId }) => files.indexOf(moduleId.slice(root.length + 1))
    return found.toSorted((a, b) => rank(a) - rank(b))
  }
}

export default defineConfig({
  root,
  test: {
    include: files,
    runner: new URL('./runner.ts', import.meta.url).pathname,
    setupFiles: ['./test/support/setup.ts'],
    sequence: { sequencer: AsListed },
    testTimeout: 0,
    pool: 'forks',
    isolate: false,
    maxWorkers: 1,
    update: 'none',
    reporters: [{}],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    env: { NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/node-mutations') },
    execArgv: ['--min-semi-space-size=16', '--max-semi-space-size=64', '--max-old-space-size=1500'],
  },
})
