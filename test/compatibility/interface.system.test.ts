// Nothing that a release has offered may disappear. released-interface.txt lists it, for all releases together.
// `npm run release:record` adds what this checkout offers; RECORD=‹commit›,… adds what those commits offered.
// Lines are only ever removed by hand.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { compareText } from '../../src/core/model/labels.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { publicInterface } from '../support/public-interface.ts'
import { launcherOf } from '../support/releases.ts'
import { root } from '../support/server.ts'

const file = new URL('released-interface.txt', import.meta.url)
const released = () => readFileSync(file, 'utf8').split('\n').slice(0, -1)
const { path, remove } = temporaryDirectory()
afterAll(remove)

it('every command, flag, route, metric and export of earlier releases still exists', { timeout: 300_000 }, async () => {
  for (const commit of process.env['RECORD']?.split(',') ?? []) {
    const items = await publicInterface(commit === 'checkout' ? root : join(launcherOf(commit, path), '../../..'))
    writeFileSync(file, [...new Set([...released(), ...items])].sort(compareText).join('\n') + '\n')
  }
  const kinds = new Set(released().map((line) => line.split(' ')[0]))
  expect([...kinds]).toEqual(['bin', 'command', 'export', 'flag', 'metric', 'route', 'script'])
  const present = await publicInterface(root)
  expect(released().filter((item) => !present.has(item))).toEqual([])
})
