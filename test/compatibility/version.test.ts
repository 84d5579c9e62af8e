// Two programs that store data differently must not have the same version. released-formats.json has the formats of the
// last release; `npm run release:record` replaces it.
import { readFileSync, writeFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { expect, it } from 'vitest'
import { neededVersion } from '../../src/storage/data-directory/newer-formats.ts'
import { storedFormats } from '../support/storage/stored-formats.ts'

const file = new URL('released-formats.json', import.meta.url)
const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
const { version } = JSON.parse(read('package.json'))
const isNewer = (a, b) => a.localeCompare(b, 'en', { numeric: true }) > 0

it('a stored format changes only with the version', async () => {
  const { numbers, digests } = await storedFormats()
  if (process.env['RECORD'] === 'checkout')
    writeFileSync(file, JSON.stringify({ version, numbers, digests }, null, 2) + '\n')
  const released = JSON.parse(readFileSync(file, 'utf8'))
  // Between releases, the package still has the number of the last one, and only `neededVersion` names the next
  const isUnreleased = /^## Unreleased$/m.test(read('CHANGELOG.md'))
  const nextVersion = isUnreleased && isNewer(neededVersion, version) ? neededVersion : version
  if (!isNewer(nextVersion, released.version))
    expect({ version, numbers, digests }, 'a stored format has changed: raise layoutVersion').toEqual(released)
  // A new number means that the last release refuses the files, and it must be able to name the version that reads them
  if (!isDeepStrictEqual(numbers, released.numbers))
    expect(neededVersion, 'a format has a new number: set neededVersion').toBe(nextVersion)
  expect(isNewer(neededVersion, nextVersion)).toBe(false)
})

it('the lock file, the chart, the image, the changelog and the docs have the version of the package', () => {
  const lock = JSON.parse(read('package-lock.json'))
  expect([lock.version, lock.packages[''].version]).toEqual([version, version])
  expect(read('charts/promhive/Chart.yaml').match(/^(version|appVersion): .*/gm)).toEqual([
    `version: ${version}`,
    `appVersion: ${version}`,
  ])
  expect(/^ARG VERSION=(.*)/m.exec(read('Dockerfile'))[1]).toBe(version)
  expect(/^## (?!Unreleased$)(.*)/m.exec(read('CHANGELOG.md'))[1]).toBe(version)
  const pages = [
    'docs/reference/client.md',
    'docs/kubernetes.md',
    'docs/reference/kubernetes.md',
    'docs/reference/installation.md',
    'examples/kubernetes/promhive.yaml',
    'examples/kubernetes/hive-with-login.yaml',
  ]
  for (const page of pages)
    expect([page, ...new Set(read(page).match(/(?<=promhive[-:])\d+\.\d+\.\d+/g))]).toEqual([page, version])
})
