// `npm run build`, which `npm ci` also runs: builds dist/ or the given directory. The built program starts in half the time.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { providePackages, unlinkTemporaryClone } from './global-install.js'
import { nodeFor } from './own-node.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
unlinkTemporaryClone(root)
const node = providePackages(root) ? nodeFor(root) : null
if (node === process.execPath) await (await import('./bundle.ts')).build(process.argv[2])
else process.exitCode = node === null ? 1 : (spawnSync(node, process.argv.slice(1), { stdio: 'inherit' }).status ?? 1)
