// `npm run build`, which `npm ci` also runs: builds dist/ or the given directory. The built program starts in half the
// time.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { isTemporaryClone, providePackages, unlinkTemporaryClone } from './global-install.js'
import { nodeFor } from './own-node.js'

const root = fileURLToPath(new URL('../..', import.meta.url))
unlinkTemporaryClone(root)
// npm runs this file twice in its clone of a git address, and the second run need not build again
if (isTemporaryClone(root) && existsSync(`${root}dist/inputs.json`)) process.exit(0)
const node = providePackages(root) ? nodeFor(root) : null
if (node === process.execPath) await (await import('./bundle.ts')).build(process.argv[2])
else process.exitCode = node === null ? 1 : (spawnSync(node, process.argv.slice(1), { stdio: 'inherit' }).status ?? 1)
