// The errors are injected, because root may list every directory.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { afterAll, afterEach, expect, it, vi } from 'vitest'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'

const root = fs.mkdtempSync(`${tmpdir()}/unlistable-`)
for (const name of ['restricted', 'team']) fs.mkdirSync(`${root}/${name}`)
fs.writeFileSync(`${root}/team/a.yml`, '')

afterAll(() => fs.rmSync(root, { recursive: true }))
afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

function check(pattern, code) {
  const { readdirSync } = fs
  vi.spyOn(fs, 'readdirSync').mockImplementation((path, options) => {
    if (path.includes('restricted')) throw Object.assign(new Error(code), { code })
    return readdirSync(path, options)
  })
  syncBuiltinESMExports()
  const warnings = []
  return { found: nodeConfigFiles.glob(`${root}/${pattern}`, (warning) => warnings.push(warning)), warnings }
}

const patterns = [
  ['*/*.yml', [`${root}/team/a.yml`]],
  ['*/*.{yml,yaml}', [`${root}/team/a.yml`]],
  ['restricted/*.yml', []],
  ['restricted/*.{yml,yaml}', []],
]

it.each(patterns)('%s skips a directory without permission, and warns once', (pattern, found) => {
  expect(check(pattern, 'EACCES')).toEqual({ found, warnings: [expect.stringMatching(/may be missing: .*restricted/)] })
})

it.each(patterns)('%s does not take a shortage for an empty directory', (pattern) => {
  expect(() => check(pattern, 'EMFILE')).toThrow('EMFILE')
})
