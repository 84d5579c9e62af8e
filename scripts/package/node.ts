// The Node that packages include. It comes from npm's packages of Node's own builds.
import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { localEnvironment } from '../build/global-install.js'

const version = '26.15.1'

/** Whether those builds run on this machine. They do not on Alpine, whose C library is not glibc. */
export function canRunPackagedNode(): boolean {
  if (process.platform !== 'linux' || (process.arch !== 'x64' && process.arch !== 'arm64')) return false
  const report = process.report.getReport() as { header: { glibcVersionRuntime?: string } }
  return report.header.glibcVersionRuntime !== undefined
}

/**
 * The path of the program, which is installed into node_modules if it is not there. Null if that fails.
 * @param root of the checkout
 */
export function packagedNode(root: string): string | null {
  // npm removes packages that it did not install itself, unless their names begin with a dot
  const home = join(root, 'node_modules/.node')
  const name = `node-linux-${process.arch}`
  const program = join(home, 'node_modules', name, 'bin/node')
  const isInstalled = (): boolean =>
    spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout?.trim() === `v${version}`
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
