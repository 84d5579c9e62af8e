import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { temporaryDirectory } from '../../support/processes.ts'
import { node, root } from '../../support/server.ts'

it('npm run hive -- --help prints its usage, and starts nothing', () => {
  const { path: cwd, remove } = temporaryDirectory()
  onTestFinished(remove)
  const script = join(root, 'src/cli/hive/main.ts')
  const { status, stdout } = spawnSync(node, [script, '--help'], { cwd, encoding: 'utf8', timeout: 20_000 })
  expect([status, stdout, readdirSync(cwd)]).toEqual([0, expect.stringContaining('Usage: npm run hive'), []])
}, 30_000)
