// The copy of Prometheus' blocks on a file system that cannot share files.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { expect, it, onTestFinished, vi } from 'vitest'
import { copyBlocks, completeCopy } from '../../../src/cli/migrate/samples.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { blockNames } from '../../../src/storage/tsdb/block/directory.ts'
import { temporaryDirectory } from '../../support/processes.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

function refuseSharing(): void {
  const refuse = (): never => {
    throw Object.assign(new Error('operation not supported'), { code: 'ENOTSUP' })
  }
  const { copyFileSync, constants } = fs
  const spies = [
    vi.spyOn(fs, 'linkSync').mockImplementation(refuse),
    vi
      .spyOn(fs, 'copyFileSync')
      .mockImplementation((from, to, mode = 0) =>
        mode & constants.COPYFILE_FICLONE_FORCE ? refuse() : copyFileSync(from, to, mode),
      ),
  ]
  syncBuiltinESMExports()
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
    syncBuiltinESMExports()
  })
}

it('uses the reserve only after Prometheus has stopped', () => {
  refuseSharing()
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const [from, to] = [`${path}/old`, `${path}/new`]
  for (const directory of [from, to]) fs.mkdirSync(directory)
  const disk = { ...nodeDisk(), space: () => ({ totalBytes: 10e6, freeBytes: 1.1e6 }) }
  const { ulid } = writeBlock(disk, from, [{ labels: { large: 'x'.repeat(200_000) }, samples: [[0, 1]] }])

  expect(() => copyBlocks(disk, from, to)).toThrow('more free space')
  expect(disk.list(to)).toEqual([])

  completeCopy(disk, from, to)
  expect(blockNames(disk, to)).toEqual([ulid])
})
