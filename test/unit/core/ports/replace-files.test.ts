import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { replaceFiles, type FileChange } from '../../../../src/core/ports/node/files/replace-files.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

let directory: ReturnType<typeof temporaryDirectory>
beforeEach(() => void (directory = temporaryDirectory()))
afterEach(() => directory.remove())

const pathOf = (name: string): string => join(directory.path, name)
const contents = (): Record<string, string> =>
  Object.fromEntries(fs.readdirSync(directory.path).map((name) => [name, fs.readFileSync(pathOf(name), 'utf8')]))

function existing(name: string, content: string | Buffer, text: string | null): FileChange {
  fs.writeFileSync(pathOf(name), content)
  return { path: pathOf(name), before: Buffer.from(content), text }
}

it('replaces, creates and removes files, and keeps permissions and links', () => {
  const changed = { ...existing('a', 'old', 'new'), path: pathOf('link') }
  fs.chmodSync(pathOf('a'), 0o640)
  fs.symlinkSync('a', pathOf('link'))
  replaceFiles([changed, { path: pathOf('b'), before: null, text: 'secret' }, existing('c', 'old', null)])

  expect(contents()).toEqual({ a: 'new', link: 'new', b: 'secret' })
  expect(['a', 'b'].map((name) => fs.statSync(pathOf(name)).mode & 0o777)).toEqual([0o640, 0o600])
})

it.each(['utf8', 'utf16le'] as const)('keeps the byte-order mark of %s', (encoding) => {
  replaceFiles([existing('a', Buffer.from('\ufeffold', encoding), 'né')])
  expect(fs.readFileSync(pathOf('a'))).toEqual(Buffer.from('\ufeffné', encoding))
})

it('restores all files if the check fails', () => {
  const changes = [existing('a', 'old', 'new'), { path: pathOf('b'), before: null, text: '' }, existing('c', 'c', null)]
  const check = (): never => {
    throw new Error('invalid')
  }
  expect(() => replaceFiles(changes, check)).toThrow('invalid')
  expect(contents()).toEqual({ a: 'old', c: 'c' })
})

it('changes nothing if one file cannot be written', () => {
  const changes = [existing('a', 'old', 'new'), { path: pathOf('missing/b'), before: null, text: '' }]
  expect(() => replaceFiles(changes)).toThrow(/cannot write .*missing\/b/)
  expect(contents()).toEqual({ a: 'old' })
})

it('does not overwrite a change that somebody else has made, or is making', () => {
  const change = existing('a', 'old', 'new')
  fs.writeFileSync(pathOf('a'), 'theirs')
  expect(() => replaceFiles([change])).toThrow('changed meanwhile')
  fs.writeFileSync(pathOf('.a.draft'), 'draft')
  expect(() => replaceFiles([change])).toThrow('another command')
  expect(contents()).toEqual({ a: 'theirs', '.a.draft': 'draft' })
})
