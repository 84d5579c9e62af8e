// Reads configuration files and resolves globs on the disk, for src/config.
import { globSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { normalize, sep } from 'node:path'
import type { ConfigFiles } from '../../config/config-files.ts'
import { limits } from '../../base/limits.ts'
import { unlessAbsent } from '../../base/file-errors.ts'
import { glob } from '../../discovery/glob.ts'
import { isForeignFile } from '../../ports/foreign-files.ts'
import { nodeDisk } from '../../ports/node/disk.ts'

export const nodeConfigFiles: ConfigFiles = {
  readFile(path) {
    const size = statSync(path).size
    if (size > limits.configBytesMax) throw new Error(`${size} bytes, limit ${limits.configBytesMax}`)
    return readFileSync(path)
  },
  glob(pattern) {
    // Patterns that only shells know, such as `{a,b}`, have always worked here. A plain name also finds a broken link, to report it
    const [first, second] = sep !== '/' || /\*\*|\[!|\[\[:|[{(]|^[^*?[\\]*$/.test(pattern) ? [asInShells, asInGo] : [asInGo, asInShells]
    const found = first(pattern)
    const named = pattern.split('/')
    const isWanted = (name: string): boolean => !isForeignFile(name) || named.includes(name)
    return (found.length > 0 ? found : second(pattern)).filter((path) => path.split('/').every(isWanted))
  },
}

/** Node's own function takes every error for an absent file. So the place at which it begins is examined first. */
function asInShells(pattern: string): string[] {
  const special = pattern.search(/[*?[\\{(]/)
  if (special < 0) return unlessAbsent(() => lstatSync(pattern)) === null ? [] : [normalize(pattern)]
  unlessAbsent(() => nodeDisk().list(pattern.slice(0, pattern.lastIndexOf('/', special) + 1) || '.'))
  return globSync(pattern).sort()
}

/**
 * Unlike in Go, wildcards skip hidden files, and an invalid pattern matches nothing:
 * existing servers rely on both, for example with retired rules in `.old.yml`.
 */
function asInGo(pattern: string): string[] {
  const named = normalize(pattern).split('/')
  try {
    return glob(nodeDisk(), pattern)
      .map(normalize)
      .filter((path) => path.split('/').every((name, i) => !name.startsWith('.') || named[i]?.startsWith('.')))
  } catch (thrown) {
    if (thrown instanceof SyntaxError) return []
    throw thrown
  }
}
