// Blocks are destroyed only by `removeBlocks`, which requires evidence and logs it.
import { expect, it } from 'vitest'
import { sourceFiles } from './source.ts'

const source = sourceFiles().filter(({ path }) => !path.startsWith('test/'))
const filesWith = (pattern: RegExp, files = source): string[] =>
  files.filter(({ text }) => pattern.test(text)).map(({ path }) => path)
const blocks = (...names: string[]): string[] => names.map((name) => `src/storage/bucket/blocks/${name}.ts`)

it('no other code removes objects from a bucket', () => {
  // Whatever a bucket is called there, the only other thing with a `remove` in these files is the disk
  const users = source.filter(
    ({ path, text }) =>
      !path.startsWith('src/storage/bucket/clients/') &&
      (/^src\/(storage\/bucket|cli\/tool\/bucket)/.test(path) || /bucket\/clients\/\S+\.ts'/.test(text)),
  )
  expect(users.length).toBeGreaterThan(50)
  // marks.ts takes back marks, and patches.ts is an adapter
  // The status page removes only its own files, from a bucket that is not that of the samples
  const allowed = ['src/server/status-page/bucket.ts', ...blocks('marks', 'patches', 'remove')]
  expect(filesWith(/(?<!\bdisk|\bnotices\?)\.remove\b/, users)).toEqual(allowed)
  expect(filesWith(/[bB]ucket\.remove\b/).filter((path) => !path.startsWith('src/storage/bucket/clients/'))).toEqual(
    allowed,
  )
})

it('no other code marks blocks for deletion', () => {
  expect(filesWith(/\bmarkForDeletion\b/)).toEqual(blocks('marks', 'remove'))
})

it('only retention expires local blocks', () => {
  expect(filesWith(/operations\.dropBlocks/)).toEqual(['src/storage/retention/maintenance.ts'])
})
