// The unit in which file systems count their space.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { measureSpace } from '../../../../src/core/ports/node/disk-space.ts'

const path = import.meta.dirname

describe.skipIf(process.platform !== 'linux')('a file system', () => {
  it('with large transfers has the size that df gives', () => {
    const kibibytes = Number(execFileSync('df', ['-Pk', path], { encoding: 'utf8' }).split('\n')[1]!.split(/\s+/)[1])
    const reported = Object.assign(fs.statfsSync(path), { bsize: 1 << 20 })
    const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue(reported)
    syncBuiltinESMExports()
    onTestFinished(() => (statfs.mockRestore(), syncBuiltinESMExports()))

    // The size of a ZFS dataset changes while others write
    expect(measureSpace(path)!.totalBytes / (kibibytes * 1024)).toBeCloseTo(1, 1)
  })

  it('without sizes is unknown, and not full', () => {
    expect(measureSpace('/proc')).toBeNull()
  })
})
