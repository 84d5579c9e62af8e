// Nothing that the user docs of the last release show may disappear. released-interface.txt lists it.
// `npm run release:record` replaces that list with the one of this checkout, and RECORD=‹commit› with that of a commit.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { compareText } from '../../src/core/model/labels.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { documented, publicInterface } from '../support/public-interface.ts'
import { launcherOf } from '../support/releases.ts'
import { root } from '../support/server.ts'

const file = new URL('released-interface.txt', import.meta.url)
const released = () => readFileSync(file, 'utf8').split('\n').slice(0, -1)
const { path, remove } = temporaryDirectory()
afterAll(remove)

it('every documented command, flag, route, metric and export still exists', { timeout: 300_000 }, async () => {
  const commit = process.env['RECORD']
  if (commit !== undefined) {
    const recorded = commit === 'checkout' ? root : join(launcherOf(commit, path), '../../..')
    writeFileSync(
      file,
      documented(await publicInterface(recorded), recorded)
        .sort(compareText)
        .join('\n') + '\n',
    )
  }
  const kinds = new Set(released().map((line) => line.split(' ')[0]))
  expect([...kinds]).toEqual(['bin', 'command', 'export', 'flag', 'metric', 'route', 'script'])
  const present = await publicInterface(root)
  expect(released().filter((item) => !present.has(item))).toEqual([])
})
