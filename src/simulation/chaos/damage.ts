// Damages files: flips one bit in the middle of each, like a bad disk.
import { closeSync, fstatSync, openSync, readdirSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'

const flippedBitMask = 0b100

/** Damages the selected files under a directory. @returns the damaged files, as paths relative to the directory. */
export function flipBits(directory: string, shouldDamage: (path: string) => boolean): string[] {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(directory.length + 1))

  const damaged: string[] = []
  for (const path of files) {
    if (!shouldDamage(path)) continue
    const wasFlipped = flipBit(join(directory, path))
    if (wasFlipped) damaged.push(path)
  }
  return damaged
}

/** Returns false if the file is empty. */
function flipBit(path: string): boolean {
  const file = openSync(path, 'r+')
  try {
    const middleOffset = Math.floor(fstatSync(file).size / 2)
    const byte = new Uint8Array(1)
    const bytesRead = readSync(file, byte, 0, byte.length, middleOffset)
    if (bytesRead === 0) return false
    byte[0]! ^= flippedBitMask
    writeSync(file, byte, 0, byte.length, middleOffset)
    return true
  } finally {
    closeSync(file)
  }
}
