// Finds the files that have changed since a commit.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The files of a checkout that have changed after the commit `since`, also without being committed. The commits in
 * .git-blame-ignore-revs do not count, because a new format changes nearly all files, and no behaviour.
 */
export function changedFiles(checkout: string, since: string): string[] {
  const git = (...args: string[]): string[] =>
    execFileSync('git', ['-c', 'core.quotePath=false', ...args], { cwd: checkout, encoding: 'utf8', stdio: 'pipe' })
      .split('\n')
      .filter((line) => line !== '')

  const ignored = ignoredCommits(checkout)
  const commits = git('rev-list', `${since}..HEAD`, '--').filter((commit) => !ignored.includes(commit))

  // Without commits, `git show` would show HEAD
  const committed = commits.length === 0 ? [] : git('show', '--name-only', '--format=', ...commits)
  const edited = git('diff', '--name-only', 'HEAD')
  const untracked = git('ls-files', '--others', '--exclude-standard')

  const paths = new Set([...committed, ...edited, ...untracked])
  return [...paths].filter((path) => existsSync(join(checkout, path))).sort()
}

function ignoredCommits(checkout: string): string[] {
  const path = join(checkout, '.git-blame-ignore-revs')
  if (!existsSync(path)) return []

  const lines = readFileSync(path, 'utf8').split('\n')
  return lines.map((line) => line.replace(/#.*/, '').trim())
}
