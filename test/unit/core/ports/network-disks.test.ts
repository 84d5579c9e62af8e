// Locks and links as the file systems of a NAS have them.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { nodeDisk } from '../../../../src/core/ports/node/disk.ts'

function folderIn(parent = tmpdir()): string {
  const path = mkdtempSync(join(parent, 'promhive-nas-'))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return path
}

/** Replaces the program `flock` by a script, in which `path` is the file to lock. Exit code 1 means a conflict. */
function replaceFlock(script: string): void {
  const bin = folderIn()
  const head = `#!${process.execPath}\nconst path = process.getBuiltinModule('fs').readlinkSync('/proc/self/fd/3')\n`
  writeFileSync(join(bin, 'flock'), head + script, { mode: 0o755 })
  vi.stubEnv('PATH', bin)
  onTestFinished(() => void vi.unstubAllEnvs())
}

describe.runIf(process.platform === 'linux')('a network disk', () => {
  it('can be locked although a BSD lock is a POSIX lock there', async () => {
    replaceFlock(`new (process.getBuiltinModule('node:sqlite').DatabaseSync)(path).exec('BEGIN EXCLUSIVE')`)
    const data = folderIn()
    const lock = nodeDisk().lock(`${data}/lock`)
    await lock.settled
    expect(readdirSync(data)).toEqual(['lock'])
    lock.release()
    expect(readdirSync(data)).toEqual([])
  })

  it('is not mistaken for one whose lock has a holder that is not listed', async () => {
    replaceFlock(`process.exit(path.endsWith('/lock') ? 1 : 0)`)
    const lock = nodeDisk().lock(`${folderIn()}/lock`)
    await expect(lock.settled).rejects.toThrow('held by another process')
    lock.release()
  })

  it('gets a copy where a hard link fails, as it does between file systems', () => {
    const from = `${folderIn('/dev/shm')}/index`
    const to = folderIn()
    writeFileSync(from, 'first')
    nodeDisk().link(from, `${to}/index`)

    rmSync(from)
    writeFileSync(from, 'second')
    expect(() => nodeDisk().link(from, `${to}/index`)).toThrow('cannot link')
    expect([readdirSync(to), readFileSync(`${to}/index`, 'utf8')]).toEqual([['index'], 'first'])
  })
})
