// Two builds of one commit must have the same contents, and the oldest Node that we name must be tested.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { natsVersion } from '../../cluster/nats/managed/program.ts'
import { oldestNode } from '../../src/cli/node-version.js'
import { root } from './source.ts'

const read = (path) => readFileSync(join(root, path), 'utf8')

it('the lock file has the checksum of every package', () => {
  const { '': _project, ...packages } = JSON.parse(read('package-lock.json')).packages
  expect(Object.keys(packages).filter((path) => packages[path].integrity === undefined)).toEqual([])
})

// The query editor finds nodes by the numbers of its grammar, which differ between versions
it("the PromQL grammar has the version of CodeMirror's PromQL mode", () => {
  const paths = Object.keys(JSON.parse(read('package-lock.json')).packages)
  expect(paths.filter((path) => path.endsWith('/lezer-promql'))).toEqual(['node_modules/@prometheus-io/lezer-promql'])
})

it.each([
  'Dockerfile',
  'docker-compose.yml',
  'examples/kubernetes/hive-with-login.yaml',
  'test/support/containers/hive.ts',
])('%s takes the image of the tested NATS', (path) => {
  expect(read(path).match(/\bnats:\d[\w.-]*-alpine/g)).toEqual([`nats:${natsVersion}-alpine`])
})

it("GitHub's workflow runs the tests on the oldest Node", () => {
  expect(read('.github/workflows/ci.yml')).toContain(`version: ['${oldestNode}', latest]`)
})
