import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import {
  currentPermissions,
  ownerOnly,
  writeAtomically,
} from '../../../../src/core/ports/node/files/write-atomically.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

let directory: ReturnType<typeof temporaryDirectory>
let umask: number
beforeEach(() => {
  directory = temporaryDirectory()
  umask = process.umask(0o027)
})
afterEach(() => {
  process.umask(umask)
  directory.remove()
})

const pathOf = (name: string): string => join(directory.path, name)
const modeOf = (path: string): number => fs.statSync(path).mode & 0o777
const contents = (): Record<string, string> =>
  Object.fromEntries(fs.readdirSync(directory.path).map((name) => [name, fs.readFileSync(pathOf(name), 'utf8')]))

it.each([
  [ownerOnly, 0o600],
  [{ mode: 0o644 }, 0o644],
  ['umask', 0o640],
] as const)('a draft is complete and has the permissions %j before it gets its name', (permissions, mode) => {
  fs.writeFileSync(pathOf('a'), 'old')
  fs.chmodSync(pathOf('a'), 0o666)
  const install = (draft: string, path: string): void => {
    expect([fs.readFileSync(draft, 'utf8'), modeOf(draft), fs.readFileSync(path, 'utf8')]).toEqual(['new', mode, 'old'])
    fs.renameSync(draft, path)
  }
  writeAtomically(pathOf('a'), 'new', { permissions, modifiedMs: 5000, install })
  expect([contents(), modeOf(pathOf('a')), fs.statSync(pathOf('a')).mtimeMs]).toEqual([{ a: 'new' }, mode, 5000])
})

it('leaves the file, and no draft, after a failure', () => {
  fs.writeFileSync(pathOf('a'), 'old')
  expect(() => writeAtomically(pathOf('a'), 'new', { permissions: ownerOnly, install: fs.linkSync })).toThrow('EEXIST')
  expect(() => writeAtomically(pathOf('a'), 'new', { permissions: { mode: 0o600, uid: -2 } })).toThrow('uid')
  expect(contents()).toEqual({ a: 'old' })
})

it('replaces a symbolic link, and takes no permissions from its target', () => {
  fs.writeFileSync(pathOf('a'), 'old')
  fs.symlinkSync('a', pathOf('link'))
  expect([currentPermissions(pathOf('link')), currentPermissions(pathOf('missing'))]).toEqual([null, null])
  writeAtomically(pathOf('link'), 'new', { permissions: ownerOnly })
  expect(contents()).toEqual({ a: 'old', link: 'new' })
})

it.runIf(process.getuid?.() === 0)('root can keep the owners of a file', () => {
  fs.writeFileSync(pathOf('a'), 'old')
  fs.chownSync(pathOf('a'), 1234, 5678)
  writeAtomically(pathOf('a'), 'new', { permissions: currentPermissions(pathOf('a'))! })
  expect(fs.statSync(pathOf('a'))).toMatchObject({ uid: 1234, gid: 5678, mode: fs.constants.S_IFREG | 0o640 })
})
