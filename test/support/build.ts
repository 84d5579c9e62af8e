// Brings dist/ up to date. Each tier runs this file first, because the tests start hundreds of servers, and a built
// server starts in a fraction of the time.
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { root } from './server.ts'

const changedMs = (path: string): number => statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
const below = (folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true }).map((name) => join(folder, name))

/** For tests in a browser. The build does not record the inputs of the web application, so times are compared. */
export async function buildUiIfStale(): Promise<void> {
  const inputs = [
    'package-lock.json',
    'README.md',
    ...['scripts/build', 'src/web/ui', 'protocols/http', 'docs'].flatMap(below),
  ]
  const builtMs = changedMs('dist/ui/index.html')
  if (inputs.every((path) => changedMs(path) < builtMs)) return
  const { buildUi } = await import('../../scripts/build/ui.ts')
  await buildUi(join(root, 'src'), join(root, 'dist/ui'))
}

/** The build does not record the inputs of the libraries either. */
export function areLibrariesBuilt(): boolean {
  const builtMs = changedMs('dist/lib/client.cjs')
  return ['package-lock.json', ...below('src'), ...below('protocols')].every((path) => changedMs(path) < builtMs)
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  if (isBuilt(root)) await buildUiIfStale()
  else await (await import('../../scripts/build/bundle.ts')).build()
}
