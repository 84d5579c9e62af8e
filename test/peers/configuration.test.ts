// Configurations that a real promtool takes or refuses, and what is said of them here.
// PROMTOOL names the program; it must be that of Prometheus 3.16 or later.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { loadConfig } from '../../src/config/prometheus-config.ts'
import { conformanceFolder } from '../support/conformance.ts'
import { missingPrograms } from '../support/processes.ts'

const promtool = process.env['PROMTOOL'] ?? 'promtool'
const folder = conformanceFolder('prometheus-config')

function whyNot() {
  const missing = missingPrograms(promtool)
  if (missing !== '') return missing
  if (!existsSync(folder)) return `skipped: no conformance data at ${folder}`
  const isNew = execFileSync(promtool, ['--help-long'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  }).includes('remote-write.path')
  return isNew ? '' : 'skipped: this promtool is too old'
}
const reason = whyNot()

it.skipIf(reason !== '')(
  `takes and refuses what promtool does${reason === '' ? '' : ` (${reason})`}`,
  () => {
    const said = (isTaken) => (isTaken ? 'taken' : 'refused')
    const files = {
      readFile: (path) => readFileSync(path),
      glob: (pattern) => globSync(pattern).sort(),
      env: () => undefined,
    }
    // a few of them, or all with BENCH=1: each starts the program
    const all = readdirSync(folder).filter((file) => /\.ya?ml$/.test(file))
    for (const name of all.filter((_, i) => process.env['BENCH'] === '1' || i % 25 === 0)) {
      const { status } = spawnSync(promtool, ['check', 'config', '--syntax-only', folder + name], { stdio: 'ignore' })
      const { config, problems } = loadConfig(folder + name, files)
      expect([name, said(config !== null), problems]).toEqual([name, said(status === 0), problems])
    }
  },
  300_000,
)
