// The files that a pattern in the configuration finds, beside promtool.
import { spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { nodeConfigFiles } from '../../src/server/prometheus/config-files.ts'
import { missingPrograms, temporaryDirectory } from '../support/processes.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)
const foreign = [
  '._a.yml',
  '.#a.yml',
  '.a.yml.swp',
  '.DS_Store',
  '.gitkeep',
  '..data/a.yml',
  'lost+found/1',
  '@eaDir/a.yml',
]
for (const file of [
  'r/a.yml',
  'r/b.yml',
  'f/.old.yml',
  'b/[a.yml',
  'r/C.YML',
  'r/[x].yml',
  'o (1)/{a,b}.yml',
  'f/a.yml',
  ...foreign.map((name) => `f/${name}`),
]) {
  mkdirSync(dirname(`${path}/${file}`), { recursive: true })
  writeFileSync(`${path}/${file}`, 'groups: []')
}
symlinkSync('r', `${path}/l`)
const inPath = (files: string[]) => files.map((file) => `${path}/${file}`)

const asInGo: [string, string[]][] = [
  ['r/*.yml', ['r/[x].yml', 'r/a.yml', 'r/b.yml']],
  ['r/../r//?.yml', ['r/a.yml', 'r/b.yml']],
  ['r/[^a].yml', ['r/b.yml']],
  ['r/\\[x\\]*', ['r/[x].yml']],
  ['?/b.yml', ['l/b.yml', 'r/b.yml']],
  ['o (1)/{a,b}.yml', ['o (1)/{a,b}.yml']],
  ['f/.o*', ['f/.old.yml']],
  ['missing/*.yml', []],
]

it.each<[string, string[]]>([
  ...asInGo,
  ['f/*', ['f/a.yml']],
  ['f/*.yml', ['f/a.yml']],
  ['f/*\\.yml', ['f/a.yml']],
  ['f/**/*.yml', ['f/a.yml']],
  ['f/@eaDir/*', ['f/@eaDir/a.yml']],
  ['r/[a*.yml', []],
  ['b/[a*.yml', ['b/[a.yml']],
  ['f/..data/*', ['f/..data/a.yml']],
  ['r/{a,b}.yml', ['r/a.yml', 'r/b.yml']],
  ['r/[!a].yml', ['r/b.yml']],
])('%s', (pattern, files) => {
  expect(nodeConfigFiles.glob(`${path}/${pattern}`)).toEqual(inPath(files))
})

it.skipIf(missingPrograms('promtool') !== '')('promtool finds the same files', () => {
  writeFileSync(`${path}/config.yml`, JSON.stringify({ rule_files: asInGo.map(([pattern]) => pattern) }))
  const { stdout, stderr } = spawnSync('promtool', ['check', 'config', `${path}/config.yml`], { encoding: 'utf8' })
  expect(stdout.match(/(?<=^Checking ).*/gm), stderr).toEqual(
    inPath(['config.yml', ...asInGo.flatMap(([, files]) => files)]),
  )
})
