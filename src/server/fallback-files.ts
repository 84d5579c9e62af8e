// Implements --config.fallback-path: a start with invalid files uses a copy of the configuration that was last applied.
// Otherwise a mistake would do no harm until the next reboot, and then stop the only program that could report it.
//
// The copy is one JSON file. It records the result of each file read and glob under its original path, and the
// environment variables that were read. It contains secrets, so only its owner may read it.
// Files that control access are never read from the copy, because a removed user must not return.
import { readFileSync } from 'node:fs'
import { messageOf } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'
import type { ConfigSource } from '../config/config-files.ts'
import { makeDirectory } from '../core/ports/node/make-directory.ts'
import { ownerOnly, writeAtomically } from '../core/ports/node/files/write-atomically.ts'
import { nodeConfigFiles } from './prometheus/config-files.ts'

export type FallbackFiles = ConfigSource &
  Readonly<{
    /**
     * Runs `load`, which reads these files. If it throws, runs it again on the copy. If that fails too, throws the
     * first error.
     */
    loadFirst<T>(load: () => T): T
    /** True from a `loadFirst` that needed the copy, until `applied`. */
    usesCopy(): boolean
    /**
     * To be called when a configuration has been applied. Saves what was read for it as the new copy. Later reads go to
     * the real files and variables.
     */
    applied(): void
  }>

type Copy = Readonly<{
  /** By path: the file's content in base64. */
  contents: Record<string, string>
  /** By pattern: the matching paths. */
  globs: Record<string, readonly string[]>
  /** Missing in the copies of release 0.7 and earlier. */
  variables?: Record<string, string>
}>

/** What is read from the copy. */
type Replayed = 'nothing' | 'files' | 'files and variables'

export const withoutFallback: FallbackFiles = {
  ...nodeConfigFiles,
  loadFirst: (load) => load(),
  usesCopy: () => false,
  applied() {},
}

/** `directory` is '' for no fallback. `name` is that of the program, and names the copy's file. */
export function fallbackFiles(directory: string, name: string, logger: Logger): FallbackFiles {
  if (directory === '') return withoutFallback

  const copyPath = `${directory}/${name}.json`
  // Normally this collects the results of the real reads. After a failed load, it is the stored copy, which reads use
  let copy: Copy = { contents: {}, globs: {} }
  let replayed: Replayed = 'nothing'
  const variablesRead = new Map<string, string | undefined>()
  const usesCopy = (): boolean => replayed !== 'nothing'

  /**
   * Runs `load` on the copy. Tries the current variables first, because a mistake in a file must not bring back a
   * token that has been replaced.
   */
  function loadCopy<T>(load: () => T): T {
    try {
      replayed = 'files'
      return load()
    } catch (thrown) {
      if (copy.variables === undefined) throw thrown
      replayed = 'files and variables'
      return load()
    }
  }

  return {
    readFile(path) {
      if (!usesCopy()) copy.contents[path] = Buffer.from(nodeConfigFiles.readFile(path)).toString('base64')
      if (copy.contents[path] === undefined) throw new Error(`it is not in ${copyPath}`)
      return Buffer.from(copy.contents[path], 'base64')
    },
    glob(pattern, warn) {
      if (usesCopy()) return copy.globs[pattern] ?? []

      const paths = nodeConfigFiles.glob(pattern, warn)
      copy.globs[pattern] = paths
      return paths
    },
    env(name) {
      const value = replayed === 'files and variables' ? copy.variables?.[name] : nodeConfigFiles.env(name)
      variablesRead.set(name, value)
      return value
    },
    loadFirst(load) {
      try {
        return load()
      } catch (thrown) {
        try {
          copy = JSON.parse(readFileSync(copyPath, 'utf8')) as Copy
          const loaded = loadCopy(load)
          logger.error(
            { copy: copyPath, using: replayed, err: messageOf(thrown) },
            'The configuration is invalid. Starting with the last valid one',
          )
          return loaded
        } catch {
          throw thrown
        }
      }
    },
    usesCopy,
    applied() {
      try {
        const text = JSON.stringify({ ...copy, variables: Object.fromEntries(variablesRead) })
        makeDirectory(directory)
        writeAtomically(copyPath, text, { permissions: ownerOnly })
      } catch (thrown) {
        logger.warn({ err: messageOf(thrown) }, 'Cannot save the configuration in --config.fallback-path')
      }
      copy = { contents: {}, globs: {} }
      replayed = 'nothing'
      variablesRead.clear()
    },
  }
}
