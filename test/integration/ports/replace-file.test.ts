import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { replaceFile } from '../../../src/core/ports/disk.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'

it('replaces a file whose path has no directory', () => {
  const before = process.cwd()
  const directory = mkdtempSync(join(tmpdir(), 'promhive-replace-'))
  process.chdir(directory)
  onTestFinished(() => (process.chdir(before), rmSync(directory, { recursive: true })))
  replaceFile(nodeDisk(), 'state', Buffer.from('new'))
  expect(readFileSync('state', 'utf8')).toBe('new')
})
