// The promqltest scripts: our own, and upstream's where they are present.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { upstreamOptions } from '../../../src/promql/promqltest/runner.ts'
import { conformanceFolder } from '../conformance.ts'

const scriptsIn = (folder: string) =>
  (existsSync(folder) ? readdirSync(folder) : [])
    .filter((name) => name.endsWith('.test'))
    .map((name) => ({ name, path: join(folder, name) }))

export const upstreamFolder = conformanceFolder('promql')
export const upstreamScripts = scriptsIn(upstreamFolder).map((script) => ({ ...script, options: upstreamOptions }))
/** Names are removed at once unless a script is about delaying it. */
export const ownScripts = scriptsIn(join(import.meta.dirname, '../../promql')).map((script) => ({
  ...script,
  options: { ...upstreamOptions, delayedNameRemoval: script.name.startsWith('delayed-') },
}))
