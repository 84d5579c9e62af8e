// File access for all parts of the configuration.
import { messageOf, PromhiveError } from '../core/base/errors.ts'
import { decodeText } from '../core/base/text-file.ts'
import type { ConfigProblem } from '../core/schema/problem.ts'
import type { Environment } from '../core/yaml/environment.ts'
import { rootPath } from './places.ts'

export type ConfigFiles = Readonly<{
  /** Throws if the file can't be read. */
  readFile: (path: string) => Uint8Array
  /**
   * The matching files, sorted. As in Prometheus, a directory that may not be read is skipped. `warn` then gets a
   * message, and the absolute path that was skipped, at and below which the matches are unknown.
   */
  glob: (pattern: string, warn?: (warning: string, path: string) => void) => readonly string[]
}>

/** Everything that a configuration is read from. */
export type ConfigSource = ConfigFiles & Readonly<{ env: Environment }>

/** Returns the text of a file, or null after reporting a problem. */
export function readText(
  path: string,
  { readFile }: Pick<ConfigFiles, 'readFile'>,
  problems: ConfigProblem[],
): string | null {
  try {
    return decodeText(readFile(path))
  } catch (thrown) {
    // Only an error about the encoding has a position. Line and column 0 mean that there is none
    const detail = thrown instanceof PromhiveError ? thrown.detail : {}
    const { line = 0, column = 0 } = detail as { line?: number; column?: number }
    problems.push({ file: path, line, column, path: rootPath, message: messageOf(thrown) })
    return null
  }
}

/**
 * The directory to which the paths in a file are relative. It is '' for a name without a directory, so that such paths
 * stay unchanged.
 */
export function baseDirectoryOf(path: string): string {
  const lastSlash = path.lastIndexOf('/')
  if (lastSlash < 0) return ''
  return lastSlash === 0 ? '/' : path.slice(0, lastSlash)
}
