// Checks the models in docs/internals/ exhaustively with Spin, and that they need each of their rules.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { missingPrograms, temporaryDirectory } from '../support/processes.ts'

const missing = missingPrograms('spin', 'gcc')
const variants = Object.entries({
  repair: ['ALL_RULES', 'WITHOUT_DELETIONS', 'WITHOUT_CATCHING_UP', 'WITHOUT_SCRUB', 'WITHOUT_MANIFEST'],
  ledger: [
    'ALL_RULES',
    'WITHOUT_ARRIVAL',
    'WITHOUT_CATCHING_UP',
    'WITHOUT_FILTER',
    'WITHOUT_REAPPLYING',
    'WITHOUT_ADOPTING',
    'WITHOUT_EXEMPTIONS',
  ],
}).flatMap(([name, all]) => all.map((variant) => [name, variant]))

it.skipIf(missing).each(variants)(`%s %s ${missing}`, { timeout: 300_000 }, (name, variant) => {
  const model = join(import.meta.dirname, `../../docs/internals/${name}.pml`)
  const { path: cwd, remove } = temporaryDirectory()
  onTestFinished(remove)
  execFileSync('spin', [`-D${variant}`, '-a', model], { cwd })
  execFileSync('gcc', ['-O1', '-w', '-DSAFETY', '-o', 'pan', 'pan.c'], { cwd })
  // A planner that waits for ever, because no replica is intact, is a valid end
  const output = execFileSync('./pan', ['-E'], { cwd, encoding: 'utf8' })
  expect(output).toContain(variant === 'ALL_RULES' ? 'errors: 0' : 'assertion violated')
  expect(output).not.toContain('max search depth too small')
})
