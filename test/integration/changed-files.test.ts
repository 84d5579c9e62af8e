// The files that `npm run test:mutations -- --changed` takes, in a real repository.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { changedFiles } from '../mutations/changes.ts'

function releasedRepository() {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-changes-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))

  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgSign=false']
  const git = (...args) => execFileSync('git', [...settings, ...args], { cwd: directory, stdio: 'pipe' })
  const write = (files) => {
    for (const [path, text] of Object.entries(files)) writeFileSync(join(directory, path), text)
  }
  const commit = (files) => {
    write(files)
    git('add', '.')
    git('commit', '-m', 'Change files')
    return String(git('rev-parse', 'HEAD')).trim()
  }

  git('init')
  const release = commit({ 'a.ts': 'a', 'b.ts': 'b', 'c.ts': 'c' })
  return { git, write, commit, changed: (since = release) => changedFiles(directory, since) }
}

it('leaves out a file that only an ignored commit has changed', () => {
  const { write, commit, changed } = releasedRepository()
  const fix = commit({ 'a.ts': 'fixed' })
  const format = commit({ 'a.ts': 'fixed;', 'b.ts': 'b;' })
  expect(changed()).toEqual(['a.ts', 'b.ts'])

  write({ '.git-blame-ignore-revs': `# Unlike ${fix}\r\n${format} # A new format\r\n` })
  expect(changed()).toEqual(['.git-blame-ignore-revs', 'a.ts'])
  expect(changed(fix)).toEqual(['.git-blame-ignore-revs'])
})

it('takes moved and uncommitted files, and no removed ones', () => {
  const { git, write, commit, changed } = releasedRepository()
  expect(changed()).toEqual([])

  git('mv', 'a.ts', 'moved.ts')
  git('rm', 'b.ts')
  commit({})
  write({ 'c.ts': 'edited', 'new.ts': 'new' })
  expect(changed()).toEqual(['c.ts', 'moved.ts', 'new.ts'])
})

it('names a commit that does not exist', () => {
  expect(() => releasedRepository().changed('v9')).toThrow('v9..HEAD')
})
