// The origin of a package, which its program reports as build information.
import { spawnSync } from 'node:child_process'

/**
 * The field `promhive` of a packed package.json. Outside of a repository, its values are empty.
 * @param {string} root of the checkout
 */
export function releaseInfo(root) {
  const git = (/** @type {string[]} */ ...args) =>
    spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout?.trim() ?? ''
  return { revision: git('rev-parse', '--verify', 'HEAD'), branch: git('branch', '--show-current') }
}
