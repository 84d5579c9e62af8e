// If the machine's Node is too old for Promhive, the build installs a newer one into node_modules of the checkout,
// which all its scripts then use as `node`.
// This file itself runs on old versions of Node.
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { hasNodePackage, isNewEnough, oldestNode } from '../../src/cli/node-version.js'
import { localEnvironment } from './global-install.js'

/** The version of Node that all tests use, and that packages include. */
const version = '24.21.0'

/**
 * The path of a Node that can build and run Promhive: this one, or another in node_modules.
 * Null if there is none; the reason has been printed.
 * @param {string} root of the checkout
 */
export function nodeFor(root) {
  if (isNewEnough(process.versions.node)) return process.execPath
  const problem = `Promhive needs Node ${oldestNode} or newer, and this is ${process.version}.`
  if (!hasNodePackage() || process.platform === 'win32') {
    console.error(
      `${problem} npm has none for this machine: install it from https://nodejs.org, and then run npm ci again.`,
    )
    return null
  }
  console.error(`${problem} It uses Node ${version} in node_modules/.node instead.`)
  const program = testedNode(root)
  if (program === null) {
    console.error(`Node ${version} cannot be installed: install it from https://nodejs.org, and then run npm ci again.`)
    return null
  }
  const link = join(root, 'node_modules/.bin/node')
  mkdirSync(dirname(link), { recursive: true })
  rmSync(link, { force: true })
  symlinkSync(relative(dirname(link), program), link)
  return program
}

/**
 * The path of the tested version of Node for Linux, which is installed into node_modules if it is not there. Null if
 * that fails.
 * @param {string} root of the checkout
 */
export function testedNode(root) {
  // npm removes packages that it did not install itself, unless their names begin with a dot
  const home = join(root, 'node_modules/.node')
  const name = `node-linux-${process.arch}`
  const program = join(home, 'node_modules', name, 'bin/node')
  const isInstalled = () => spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout?.trim() === `v${version}`
  if (isInstalled()) return program
  mkdirSync(home, { recursive: true })
  const flags = ['--no-save', '--no-package-lock', '--no-audit', '--no-fund', '--prefix', home]
  spawnSync('npm', ['install', ...flags, `${name}@${version}`], {
    cwd: home,
    env: localEnvironment(),
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  return isInstalled() ? program : null
}
