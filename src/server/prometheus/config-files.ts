// Reads configuration files and resolves globs on the disk, for src/config.
import { globSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, normalize, resolve, sep } from 'node:path'
import type { ConfigFiles } from '../../config/config-files.ts'
import { limits } from '../../base/limits.ts'
import { messageOf } from '../../base/errors.ts'
import { errnoOf, isAbsent, isDenied } from '../../base/file-errors.ts'
import { glob } from '../../discovery/glob.ts'
import { isForeignFile } from '../../ports/foreign-files.ts'
import { nodeDisk } from '../../ports/node/disk.ts'

type OnError = (path: string, thrown: unknown) => void

const specialCharacter = /[*?[\\{(]/

export const nodeConfigFiles: ConfigFiles = {
  readFile(path) {
    const size = statSync(path).size
    if (size > limits.configBytesMax) throw new Error(`${size} bytes, limit ${limits.configBytesMax}`)
    return readFileSync(path)
  },
  glob(pattern, warn) {
    const warnings = new Map<string, string>()
    const onError: OnError = (path, thrown) => {
      // These errors last until somebody acts. After any other, the directory must not be taken for empty
      if (!isDenied(thrown) && errnoOf(thrown) !== 'ELOOP') throw thrown
      warnings.set(resolve(path), `files that match ${pattern} may be missing: ${messageOf(thrown)}`)
    }
    // Patterns that only shells know, such as `{a,b}`, have always worked here. A plain name also finds a broken link,
    // to report it
    const [first, second] =
      sep !== '/' || /\*\*|\[!|\[\[:|[{(]|^[^*?[\\]*$/.test(pattern) ? [asInShells, asInGo] : [asInGo, asInShells]
    let found = first(pattern, onError)
    if (found.length === 0) found = second(pattern, onError)
    for (const [path, warning] of warnings) warn?.(warning, path)
    const named = pattern.split('/')
    const isWanted = (name: string): boolean => !isForeignFile(name) || named.includes(name)
    return found.filter((path) => path.split('/').every(isWanted))
  },
}

/** Node's own function takes every error for an absent file. So each directory on its way is examined first. */
function asInShells(pattern: string, onError: OnError): string[] {
  const examine = (path: string, read: () => unknown): boolean => {
    try {
      read()
      return true
    } catch (thrown) {
      if (!isAbsent(thrown)) onError(path, thrown)
      return false
    }
  }

  if (!specialCharacter.test(pattern)) return examine(pattern, () => lstatSync(pattern)) ? [normalize(pattern)] : []

  const name = basename(pattern)
  for (const directory of asInShells(dirname(pattern), onError)) {
    // A plain name can be found without the permission to list its directory
    if (specialCharacter.test(name)) examine(directory, () => nodeDisk().list(directory))
    else examine(directory, () => lstatSync(`${directory}/${name}`))
  }
  return globSync(pattern).sort()
}

/**
 * Unlike in Go, wildcards skip hidden files, and an invalid pattern matches nothing:
 * existing servers rely on both, for example with retired rules in `.old.yml`.
 */
function asInGo(pattern: string, onError: OnError): string[] {
  const named = normalize(pattern).split('/')
  try {
    return glob(nodeDisk(), pattern, onError)
      .map(normalize)
      .filter((path) => path.split('/').every((name, i) => !name.startsWith('.') || named[i]?.startsWith('.')))
  } catch (thrown) {
    if (thrown instanceof SyntaxError) return []
    throw thrown
  }
}
