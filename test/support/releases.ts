// The programs of earlier releases, for tests of upgrades.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from './server.ts'

/** Commits of the releases, oldest first. */
export const releases = [
  'cd85ae3',
  '494b5ae',
  '80019cb',
  'ea783b1',
  '69c792d5',
  '397c80a7',
  '08f755e0',
  'd97f5c85',
  '6b3aa632',
  'b63434a0',
  '657faa08',
  'a0e1eb91',
  'c28dd5c1',
]

/**
 * Installs the libraries that the last release shipped, unless an earlier run has. Releases do not run on the
 * checkout's, which may be incompatible. Returns their `node_modules`.
 */
function releasedLibraries(): string {
  const commit = releases.at(-1)
  const home = join(root, 'node_modules/.cache', `libraries-${commit}`)
  if (!existsSync(home)) {
    const released = (file: string) =>
      execFileSync('git', ['show', `${commit}:${file}`], { cwd: root, encoding: 'utf8' })
    mkdirSync(dirname(home), { recursive: true })
    const draft = mkdtempSync(`${home}-`)
    const { inlinedDependencies } = JSON.parse(released('package.json'))
    writeFileSync(join(draft, 'package.json'), JSON.stringify({ dependencies: inlinedDependencies }))
    writeFileSync(join(draft, 'package-lock.json'), released('package-lock.json'))
    execFileSync('npm', [
      'install',
      '--prefix',
      draft,
      '--ignore-scripts',
      '--prefer-offline',
      '--no-audit',
      '--no-fund',
    ])
    // Another test may have installed them meanwhile
    if (existsSync(home)) rmSync(draft, { recursive: true })
    else renameSync(draft, home)
  }
  return join(home, 'node_modules')
}

/**
 * The launcher of a release: of a built checkout in $RELEASES/‹commit›, or else of its sources,
 * which are unpacked below `directory` and run as they are.
 * @returns '' if this checkout does not have the commit.
 */
export function launcherOf(commit: string, directory: string): string {
  const launcherIn = (parent: string): string => join(parent, commit, 'src/cli/promhive.js')
  const existing = [process.env['RELEASES'] ?? directory, directory].map(launcherIn).find((file) => existsSync(file))
  if (existing !== undefined) return existing

  const path = join(directory, commit)
  mkdirSync(path, { recursive: true })
  try {
    execFileSync('sh', ['-c', 'git archive "$0" | tar -x -C "$1"', commit, path], { cwd: root, stdio: 'ignore' })
  } catch {
    return ''
  }
  symlinkSync(releasedLibraries(), join(path, 'node_modules'))
  return launcherIn(directory)
}

/** For the tests of stored data, which must not be skipped. */
export function requiredLauncherOf(commit: string, directory: string): string {
  const launcher = launcherOf(commit, directory)
  if (launcher === '') throw new Error(`this checkout lacks the release ${commit}: run git fetch --unshallow`)
  return launcher
}
