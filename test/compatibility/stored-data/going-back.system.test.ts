// The last release refuses a data directory that this version has opened, and changes none of its data.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { neededVersion } from '../../../src/storage/data-directory/newer-formats.ts'
import { variants } from '../../support/long-tests.ts'
import { natsMissing, startNats } from '../../support/nats/server.ts'
import { freePort, temporaryDirectory } from '../../support/processes.ts'
import { requiredLauncherOf } from '../../support/releases.ts'
import { program } from '../../support/server.ts'
import { alertmanagerFlags, archiveOf, homeOf } from './content.ts'

/** The last release before `neededVersion`. */
const refusing = 'c28dd5c1'
const { path, remove } = temporaryDirectory()
afterAll(remove)

/** 0.11 writes these before it reads the layout: its lock, its copy of the hive's table, and a log for the pages. */
const writtenEarly = new Set(['lock', 'table.json', 'decisions.json'])

function filesOf(directory) {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !writtenEarly.has(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
  return Object.fromEntries(paths.map((file) => [file, hash('sha256', readFileSync(file))]))
}

const shapes = [
  { name: 'a killed server', signal: 'SIGKILL', isInHive: false },
  { name: 'a stopped server', signal: 'SIGTERM', isInHive: false },
  { name: 'a node of a hive', signal: 'SIGTERM', isInHive: true },
]

it.for(variants(shapes))('the directory of $name', { timeout: 300_000 }, async ({ signal, isInHive }, { skip }) => {
  skip(isInHive && natsMissing !== '', natsMissing)
  const released = requiredLauncherOf(refusing, path)
  const nats = isInHive ? await startNats() : null
  const home = homeOf(released)
  onTestFinished(() => Promise.resolve(nats?.close()).then(() => home.remove()))
  const flags = alertmanagerFlags(home, `127.0.0.1:${await freePort()}`)
  if (nats !== null) flags.push(`--cluster.nats=${nats.url}`, '--cluster.name=a', '--cluster.shards=2')
  const run = async (launcher) => {
    home.launcher = launcher
    await (await home.start(...flags)).stop(signal, 60_000)
  }
  // A node joins its hive on an empty directory
  if (isInHive) await run(released)
  else execFileSync('tar', ['-xzf', archiveOf(refusing), '-C', home.path, 'data'])
  await run(program)
  const before = filesOf(home.dataDirectory)

  home.launcher = released
  const child = home.spawn(...flags)
  onTestFinished(() => child.signal('SIGKILL'))
  const refusal = `Start Promhive ${neededVersion} or newer; nothing was changed`
  expect([await child.exited, child.log]).toEqual([1, expect.stringContaining(refusal)])
  expect(filesOf(home.dataDirectory)).toEqual(before)
})
