// Reads configuration files and resolves globs on the disk, for src/config.
// A glob is tried in two dialects: that of Go's filepath.Glob and that of shells. The pattern's syntax decides which
// comes first, and the other is tried only if the first finds nothing.
import { globSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, normalize, resolve, sep } from 'node:path'
import type { ConfigSource } from '../../config/config-files.ts'
import { processEnvironment } from '../../config/node/environment.ts'
import { limits } from '../../core/base/limits.ts'
import { messageOf } from '../../core/base/errors.ts'
import { errnoOf, isAbsent, isDenied } from '../../core/base/file-errors.ts'
import { glob } from '../../ingest/discovery/glob.ts'
import { isForeignFile } from '../../core/ports/foreign-files.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'

type OnError = (path: string, thrown: unknown) => void

const specialCharacter = /[*?[\\{(]/
/** `**`, `[!a]`, `[[:alpha:]]`, braces or parentheses. */
const shellSyntax = /\*\*|\[!|\[\[:|[{(]/
/** Braces without nested alternatives. They may contain a range, such as `{1..3}`. */
const innerBraces = /\{(?:[^{}]|\{[^{},]*\})*\}/g

export const nodeConfigFiles: ConfigSource = {
  env: processEnvironment,
  readFile(path) {
    const size = statSync(path).size
    if (size > limits.configBytesMax) throw new Error(`${size} bytes, limit ${limits.configBytesMax}`)
    return readFileSync(path)
  },
  glob(pattern, warn) {
    const warnings = new Map<string, string>()
    const onError: OnError = (path, thrown) => {
      // A denied access or a loop of links is permanent, so the directory is skipped. Other errors may be
      // temporary, and must not make the directory look empty
      if (!isDenied(thrown) && errnoOf(thrown) !== 'ELOOP') throw thrown
      warnings.set(resolve(path), `files that match ${pattern} may be missing: ${messageOf(thrown)}`)
    }

    const [preferredGlob, fallbackGlob] = prefersShellDialect(pattern) ? [shellGlob, goGlob] : [goGlob, shellGlob]
    let found = preferredGlob(pattern, onError)
    if (found.length === 0) found = fallbackGlob(pattern, onError)
    for (const [path, warning] of warnings) warn?.(warning, path)

    // Foreign files are those that other programs leave in directories. They match only if the pattern names them
    const patternParts = pattern.split('/')
    const isWanted = (name: string): boolean => !isForeignFile(name) || patternParts.includes(name)
    return found.filter((path) => path.split('/').every(isWanted))
  },
}

function prefersShellDialect(pattern: string): boolean {
  const isWindows = sep !== '/'
  // The shell dialect also returns a plain name that is a broken link, so that reading it reports the problem
  const isPlainName = !specialCharacter.test(pattern)
  // Shell syntax stays supported for existing servers
  return isWindows || isPlainName || shellSyntax.test(pattern)
}

/** `globSync` treats every error as an absent file. So each directory on the way is read first, to report errors. */
function shellGlob(pattern: string, onError: OnError): string[] {
  // Whether `read` succeeds. Any failure other than a missing file is reported
  const tryReading = (path: string, read: () => unknown): boolean => {
    try {
      read()
      return true
    } catch (thrown) {
      if (!isAbsent(thrown)) onError(path, thrown)
      return false
    }
  }

  if (!specialCharacter.test(pattern)) return tryReading(pattern, () => lstatSync(pattern)) ? [normalize(pattern)] : []

  for (const alternative of expandBraces(pattern)) {
    const name = basename(alternative)
    for (const directory of shellGlob(dirname(alternative), onError)) {
      if (specialCharacter.test(name)) {
        // After `chmod -R 644`, a directory can be listed, but not entered
        const isListed = tryReading(directory, () => nodeDisk().list(directory))
        if (isListed) tryReading(directory, () => lstatSync(`${directory}/.`))
      } else {
        // A plain name can be found without the permission to list its directory
        tryReading(directory, () => lstatSync(`${directory}/${name}`))
      }
    }
  }
  return globSync(pattern).sort()
}

/**
 * Returns a pattern for each alternative in braces. A pattern must be expanded before it is split at slashes, because
 * braces can contain them, as in `{a/b,c}`.
 */
function expandBraces(pattern: string): string[] {
  const braces = pattern.matchAll(innerBraces).find(([text]) => text.includes(','))
  if (braces === undefined) return [pattern]

  const [bracesText] = braces
  const before = pattern.slice(0, braces.index)
  const after = pattern.slice(braces.index + bracesText.length)
  const alternatives = bracesText.slice(1, -1).split(',')
  return alternatives.flatMap((alternative) => expandBraces(before + alternative + after))
}

/**
 * Unlike in Go, wildcards skip hidden files, and an invalid pattern matches nothing:
 * existing servers rely on both, for example with retired rules in `.old.yml`.
 */
function goGlob(pattern: string, onError: OnError): string[] {
  const patternParts = normalize(pattern).split('/')
  // A hidden name matches only if the same part of the pattern begins with a dot too
  const isAllowed = (name: string, depth: number) => !name.startsWith('.') || patternParts[depth]?.startsWith('.')
  try {
    return glob(nodeDisk(), pattern, onError)
      .map(normalize)
      .filter((path) => path.split('/').every(isAllowed))
  } catch (thrown) {
    if (thrown instanceof SyntaxError) return []
    throw thrown
  }
}
