// Makes `npm install --global` work from a git address or a fresh checkout. This file runs on old versions of Node.
//
// For a git address, npm clones the repository and runs `npm install` in the clone, but passes --global on to it.
// So the packages that the build needs are not installed, and the global folder of Promhive becomes a link to the
// clone. npm then runs the build a second time, unpacks the result through that link, and deletes the clone.
//
// The folder is replaced before any script runs, while the outer npm unpacks the `dependencies` into it, which then
// fails at random. So package.json must have none: what the build bundles is in `devDependencies`, and is listed again
// as `inlinedDependencies`.
import { spawnSync } from 'node:child_process'
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs'
import { basename, join } from 'node:path'

const { env } = process
const isGlobal = env['npm_config_global'] === 'true' || env['npm_config_location'] === 'global'

/** @param {string} root of the checkout */
export const isTemporaryClone = (root) => basename(root).startsWith('git-clone')

/**
 * The environment for an npm that installs in a folder. The npm that runs the build passes its settings as variables,
 * among them --global.
 */
export function localEnvironment() {
  return Object.fromEntries(
    Object.entries(env).filter(([key]) => !/^npm_config_(global$|prefix|location|omit|include)/i.test(key)),
  )
}

/**
 * Returns whether the packages that the build needs are installed. A global install first tries to install them. If
 * they are missing, prints how to get them.
 * @param {string} root the directory of the checkout
 */
export function providePackages(root) {
  const hasPackages = () => existsSync(join(root, 'node_modules/rolldown'))
  if (!hasPackages() && isGlobal) {
    const command = 'npm ci --include=dev --include=optional --ignore-scripts --no-audit --no-fund --loglevel=error'
    // Runs in a shell, because npm is a batch file on Windows
    spawnSync(command, { cwd: root, env: localEnvironment(), shell: true, stdio: ['ignore', 'inherit', 'inherit'] })
  }
  if (hasPackages()) return true
  console.error('Promhive cannot be built without its development packages: run `npm ci --include=dev` in a checkout.')
  return false
}

/**
 * In npm's second run of the build, replaces the link to its temporary clone by an empty folder, into which npm then
 * unpacks the package.
 * @param {string} root of the checkout
 */
export function unlinkTemporaryClone(root) {
  const prefix = env['npm_config_global_prefix']
  const isFirstRun = env['_PACOTE_NO_PREPARE_'] !== undefined
  if (!isGlobal || isFirstRun || prefix === undefined || !isTemporaryClone(root)) return
  const folder = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules/promhive')
  if (!existsSync(folder) || !lstatSync(folder).isSymbolicLink() || realpathSync(folder) !== realpathSync(root)) return
  unlinkSync(folder)
  mkdirSync(folder)
}
