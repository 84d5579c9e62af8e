// `npm run build`, which `npm ci` also runs: builds dist/ or the given directory. The built program starts in half the
// time.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { exitIfNodeIsTooOld } from '../../src/cli/node-version.js'
import { isTemporaryClone, providePackages, unlinkTemporaryClone } from './global-install.js'

const root = fileURLToPath(new URL('../..', import.meta.url))
unlinkTemporaryClone(root)
exitIfNodeIsTooOld()
// npm runs this file twice in its clone of a git address, and the second run need not build again
if (isTemporaryClone(root) && existsSync(`${root}dist/inputs.json`)) process.exit(0)
if (!providePackages(root)) process.exit(1)

const { build } = await import('./bundle.ts')
await build(process.argv[2])
