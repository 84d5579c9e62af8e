// If the program was started with an old Node, runs it on a newer one that npm has installed beside it, or says how to
// install one. This file runs on old versions, so it uses nothing newer than Node 18.
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { missingSettings } from './allocator.js'
import { hasNodePackage, oldestNode } from './node-version.js'

const root = fileURLToPath(new URL('../..', import.meta.url))
/** npm's package with the Node of this machine. Unlike the package `node`, it needs no install script. */
const nodePackage = `node-linux-${process.arch}`

/**
 * Quotes a path for a POSIX shell, unless it has only harmless characters.
 * @param {string} path
 */
function quoted(path) {
  if (/^[\w@%+=:,./-]+$/.test(path)) return path
  const escaped = path.replaceAll("'", "'\\''")
  return `'${escaped}'`
}

/**
 * The command that installs a Node where this program finds it, which depends on how Promhive was installed; null if
 * there is none.
 */
function installCommand() {
  if (!hasNodePackage()) return null
  const isLinux = process.platform === 'linux'
  const isClone = existsSync(join(root, 'package-lock.json'))
  if (isClone) return isLinux ? `cd ${quoted(root)} && npm ci` : null

  // The directory whose node_modules has this package: a project, or `lib` for a global installation
  const owner = join(root, '../..')
  if (existsSync(join(owner, 'package.json')))
    return `cd ${isLinux ? quoted(owner) : `"${owner}"`} && npm install node@24`

  // --no-bin-links leaves the machine's command `node` as it is
  const isGlobal = isLinux && basename(owner) === 'lib'
  return isGlobal ? `npm install --global --prefix ${quoted(dirname(owner))} --no-bin-links ${nodePackage}@24` : null
}

/**
 * @param {boolean} isLaunched Whether this process was itself started by this function,
 *   which means that the Node found was too old as well.
 */
export async function runOnNewerNode(isLaunched) {
  // In the packages of a clone, or next to this package
  const newerNode = ['node_modules/.bin/node', `../${nodePackage}/bin/node`, '../node/bin/node']
    .map((path) => join(root, path))
    .find((path) => existsSync(path))
  if (newerNode === undefined || isLaunched) {
    const command = installCommand()
    const alternative = command === null ? '' : `, or for Promhive alone with: ${command}`
    const problem = `promhive needs Node ${oldestNode} or newer, and this is ${process.version}`
    console.error(`${problem}. Install it from https://nodejs.org${alternative}`)
    process.exit(2)
  }

  const [, , promhiveCommand] = process.argv
  // The IPC channel closes when this process is killed. The child then ends itself too: see promhive.js
  const child = spawn(newerNode, process.argv.slice(1), {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, ...missingSettings(process.env, promhiveCommand), PROMHIVE_LAUNCHED: '1' },
  })
  // The caller knows only this process, so its signals are passed on
  for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP']))
    process.on(signal, () => child.kill(signal))

  /** @type {[code: number | null, signal: NodeJS.Signals | null]} */
  const [code, signal] = await new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('exit', (exitCode, exitSignal) => resolve([exitCode, exitSignal]))
  })
  // 137 is what shells report for a killed process
  process.exit(code ?? (signal === 'SIGKILL' ? 137 : 1))
}
