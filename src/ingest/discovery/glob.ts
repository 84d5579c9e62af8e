// File patterns with the rules of Go's filepath.Glob: `*`, `?`, `[a-z]`, `[^a-z]` and `\`, in any segment of a path.
// Source: path/filepath.
import type { Disk } from '../../core/ports/disk.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'

/** An element of a segment's pattern: any run of characters, or one character of a set. */
type Token = 'run' | ((char: string) => boolean)

/**
 * The matching paths, sorted by segment. Throws a SyntaxError for an invalid pattern.
 * Unlike in Go, only an absent directory has no matches: for other errors, this throws.
 * @param onUnknown if given, gets such errors instead, with the path at and below which the matches are unknown.
 */
export function glob(disk: Disk, pattern: string, onUnknown?: (path: string, thrown: unknown) => void): string[] {
  /** Runs `find`, which reads `path`. Returns no matches if the path is absent or `onUnknown` has taken the error. */
  const attempt = (path: string, find: () => string[]): string[] => {
    try {
      return unlessAbsent(find) ?? []
    } catch (thrown) {
      if (onUnknown === undefined) throw thrown
      onUnknown(path, thrown)
      return []
    }
  }
  if (!/[*?[\\]/.test(pattern)) return attempt(pattern, () => (disk.exists(pattern) ? [pattern] : []))
  const slash = pattern.lastIndexOf('/')
  const tokens = parseSegment(pattern.slice(slash + 1))
  const directories = slash === -1 ? ['.'] : slash === 0 ? ['/'] : glob(disk, pattern.slice(0, slash), onUnknown)
  return directories.flatMap((directory) => {
    const prefix = slash === -1 ? '' : directory === '/' ? '/' : `${directory}/`
    return attempt(directory, () => (disk.stat(directory).isDirectory ? disk.list(directory) : []))
      .filter((name) => matches(tokens, Array.from(name)))
      .map((name) => prefix + name)
  })
}

function parseSegment(pattern: string): Token[] {
  const chars = Array.from(pattern)
  const tokens: Token[] = []
  let at = 0
  /** Consumes and returns the next character, skipping a backslash that escapes it. */
  const literal = (): string => {
    if (chars[at] === '\\') at++
    const char = chars[at++]
    if (char === undefined) throw new SyntaxError('syntax error in pattern')
    return char
  }
  while (at < chars.length) {
    const char = chars[at]!
    if (char === '*') {
      at++
      if (tokens.at(-1) !== 'run') tokens.push('run')
    } else if (char === '?') {
      at++
      tokens.push(() => true)
    } else if (char === '[') {
      at++
      const negated = chars[at] === '^'
      if (negated) at++
      const ranges: [string, string][] = []
      while (ranges.length === 0 || chars[at] !== ']') {
        if (chars[at] === ']' || chars[at] === '-') throw new SyntaxError('syntax error in pattern')
        const from = literal()
        let to = from
        if (chars[at] === '-') {
          at++
          if (chars[at] === ']') throw new SyntaxError('syntax error in pattern')
          to = literal()
        }
        ranges.push([from, to])
      }
      at++
      tokens.push((c) => ranges.some(([from, to]) => codeOf(from) <= codeOf(c) && codeOf(c) <= codeOf(to)) !== negated)
    } else {
      const wanted = literal()
      tokens.push((c) => c === wanted)
    }
  }
  return tokens
}

function codeOf(char: string): number {
  return char.codePointAt(0)!
}

/** Matches a name. Backtracks only to the last `*`, so it takes O(tokens × characters). */
function matches(tokens: readonly Token[], chars: readonly string[]): boolean {
  let token = 0
  let char = 0
  // The index of the last `*` (-1 if there was none), and the position in the name where its match ends so far.
  let runToken = -1
  let runChar = 0
  while (char < chars.length) {
    const now = tokens[token]
    if (now === 'run') {
      runToken = token++
      runChar = char
    } else if (now !== undefined && now(chars[char]!)) {
      token++
      char++
    } else if (runToken >= 0) {
      token = runToken + 1
      char = ++runChar
    } else return false
  }
  while (tokens[token] === 'run') token++
  return token === tokens.length
}
