// Implements --config.fallback-path: a start with invalid files uses a copy of the configuration that was last applied.
// Otherwise a mistake would do no harm until the next reboot, and then stop the only program that could report it.
//
// The copy is JSON with the result of each read and glob, so that all paths stay the same. Files that control access
// are never read from the copy, because a removed user must not return.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import type { ConfigFiles } from '../config/config-files.ts'
import { nodeConfigFiles } from './prometheus/config-files.ts'

export type FallbackFiles = ConfigFiles &
  Readonly<{
    /**
     * Runs `load`, which reads these files. If it throws, runs it again on the copy. If that fails too, throws the
     * first error.
     */
    loadFirst<T>(load: () => T): T
    /** True from a `loadFirst` that needed the copy, until `applied`. */
    usesCopy(): boolean
    /** Makes what was read the new copy. Later reads go to the real files. */
    applied(): void
  }>

/** Contents are in base64. */
type Copy = Readonly<{ contents: Record<string, string>; globs: Record<string, readonly string[]> }>

export const withoutFallback: FallbackFiles = {
  ...nodeConfigFiles,
  loadFirst: (load) => load(),
  usesCopy: () => false,
  applied() {},
}

/** @param directory '' for no fallback. */
export function fallbackFiles(directory: string, name: string, logger: Logger): FallbackFiles {
  if (directory === '') return withoutFallback

  const file = `${directory}/${name}.json`
  // Records the reads of the real files, or replays the stored ones while `usesCopy` is set
  let copy: Copy = { contents: {}, globs: {} }
  let usesCopy = false

  return {
    readFile(path) {
      if (!usesCopy) copy.contents[path] = Buffer.from(nodeConfigFiles.readFile(path)).toString('base64')
      if (copy.contents[path] === undefined) throw new Error(`it is not in ${file}`)
      return Buffer.from(copy.contents[path], 'base64')
    },
    glob: (pattern, warn) =>
      usesCopy ? (copy.globs[pattern] ?? []) : (copy.globs[pattern] = nodeConfigFiles.glob(pattern, warn)),
    loadFirst(load) {
      try {
        return load()
      } catch (thrown) {
        try {
          copy = JSON.parse(readFileSync(file, 'utf8')) as Copy
          usesCopy = true
          const loaded = load()
          logger.error(
            { copy: file, err: messageOf(thrown) },
            'The configuration is invalid. Starting with the last valid one',
          )
          return loaded
        } catch {
          throw thrown
        }
      }
    },
    usesCopy: () => usesCopy,
    applied() {
      try {
        mkdirSync(directory, { recursive: true })
        writeFileSync(`${file}.tmp`, JSON.stringify(copy), { mode: 0o600, flush: true })
        renameSync(`${file}.tmp`, file)
      } catch (thrown) {
        logger.warn({ err: messageOf(thrown) }, 'Cannot save the configuration in --config.fallback-path')
      }
      copy = { contents: {}, globs: {} }
      usesCopy = false
    },
  }
}
