// File patterns with the rules of Go's filepath.Glob: `*`, `?`, `[a-z]`, `[^a-z]` and `\`, in any segment of a path.
// Source: path/filepath.
import type { Disk } from '../../core/ports/disk.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'

/** An element of a segment's pattern: `*` for any run of characters, or a test of one character. */
type Token = 'star' | ((char: string) => boolean)

/**
 * The matching paths, sorted by segment. Throws a SyntaxError for an invalid pattern.
 * Unlike in Go, only an absent directory has no matches: for other errors, this throws.
 * @param onUnknown if given, gets such errors instead, with the path at and below which the matches are unknown.
 */
export function glob(disk: Disk, pattern: string, onUnknown?: (path: string, thrown: unknown) => void): string[] {
  /** Runs `find`, which reads `path`. Returns no matches if the path is absent or `onUnknown` has taken the error. */
  const tryFinding = (path: string, find: () => string[]): string[] => {
    try {
      return unlessAbsent(find) ?? []
    } catch (thrown) {
      if (onUnknown === undefined) throw thrown
      onUnknown(path, thrown)
      return []
    }
  }

  const hasSpecialCharacters = /[*?[\\]/.test(pattern)
  if (!hasSpecialCharacters) return tryFinding(pattern, () => (disk.exists(pattern) ? [pattern] : []))

  const lastSlash = pattern.lastIndexOf('/')
  const tokens = parseSegment(pattern.slice(lastSlash + 1))
  const matchingNames = (directory: string): string[] => {
    const names = tryFinding(directory, () => (disk.stat(directory).isDirectory ? disk.list(directory) : []))
    return names.filter((name) => matches(tokens, Array.from(name)))
  }
  if (lastSlash === -1) return matchingNames('.')

  const directories = lastSlash === 0 ? ['/'] : glob(disk, pattern.slice(0, lastSlash), onUnknown)
  return directories.flatMap((directory) => {
    const prefix = directory === '/' ? '/' : `${directory}/`
    return matchingNames(directory).map((name) => prefix + name)
  })
}

function parseSegment(pattern: string): Token[] {
  const chars = Array.from(pattern)
  let index = 0

  /** Consumes and returns the next character, skipping a backslash that escapes it. */
  const readLiteral = (): string => {
    if (chars[index] === '\\') index++
    const char = chars[index]
    if (char === undefined) throw new SyntaxError('syntax error in pattern')
    index++
    return char
  }

  /** Reads what follows a `[`, up to and including the `]`. */
  const readCharacterClass = (): Token => {
    const isNegated = chars[index] === '^'
    if (isNegated) index++

    const ranges: { first: number; last: number }[] = []
    while (ranges.length === 0 || chars[index] !== ']') {
      if (chars[index] === ']' || chars[index] === '-') throw new SyntaxError('syntax error in pattern')
      const first = codePoint(readLiteral())
      let last = first
      if (chars[index] === '-') {
        index++
        if (chars[index] === ']') throw new SyntaxError('syntax error in pattern')
        last = codePoint(readLiteral())
      }
      ranges.push({ first, last })
    }
    index++

    return (char) => {
      const isInRange = ranges.some(({ first, last }) => first <= codePoint(char) && codePoint(char) <= last)
      return isNegated ? !isInRange : isInRange
    }
  }

  const tokens: Token[] = []
  while (index < chars.length) {
    if (chars[index] === '*') {
      index++
      if (tokens.at(-1) !== 'star') tokens.push('star')
    } else if (chars[index] === '?') {
      index++
      tokens.push(() => true)
    } else if (chars[index] === '[') {
      index++
      tokens.push(readCharacterClass())
    } else {
      const literal = readLiteral()
      tokens.push((char) => char === literal)
    }
  }
  return tokens
}

function codePoint(char: string): number {
  return char.codePointAt(0)!
}

/** Matches a name. Backtracks only to the last `*`, so it takes O(tokens × characters). */
function matches(tokens: readonly Token[], chars: readonly string[]): boolean {
  let tokenIndex = 0
  let charIndex = 0
  let lastStarIndex: number | null = null
  /** The position in the name where the match of the last `*` ends so far. */
  let starMatchEnd = 0
  while (charIndex < chars.length) {
    const token = tokens[tokenIndex]
    if (token === 'star') {
      lastStarIndex = tokenIndex
      starMatchEnd = charIndex
      tokenIndex++
    } else if (token !== undefined && token(chars[charIndex]!)) {
      tokenIndex++
      charIndex++
    } else if (lastStarIndex !== null) {
      // Lets the last `*` take one more character, and tries the tokens after it again
      starMatchEnd++
      tokenIndex = lastStarIndex + 1
      charIndex = starMatchEnd
    } else return false
  }

  while (tokens[tokenIndex] === 'star') tokenIndex++
  return tokenIndex === tokens.length
}
