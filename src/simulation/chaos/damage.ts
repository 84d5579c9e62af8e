// Damages files: flips one bit in the middle of each, like a bad disk.
import { closeSync, fstatSync, openSync, readdirSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'

/** @returns the damaged files, as paths from the directory. */
export function flipBits(directory: string, isMeant: (path: string) => boolean): string[] {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(directory.length + 1))
  return files.filter((path) => isMeant(path) && flipBit(join(directory, path)))
}

function flipBit(path: string): boolean {
  const file = openSync(path, 'r+')
  try {
    const at = Math.floor(fstatSync(file).size / 2)
    const byte = new Uint8Array(1)
    if (readSync(file, byte, 0, 1, at) === 0) return false
    byte[0]! ^= 4
    writeSync(file, byte, 0, 1, at)
    return true
  } finally {
    closeSync(file)
  }
}
