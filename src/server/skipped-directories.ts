// Tracks the directories that the globs of a configuration skip for lack of read permission, as they do in Prometheus.
// The load succeeds, unless files in such a directory are in use: a reload would then drop their rules, jobs or
// templates, and is refused.
import { resolve, sep } from 'node:path'
import { PromhiveError } from '../core/base/errors.ts'
import type { ConfigFiles } from '../config/config-files.ts'

/** Records the skipped directories of one load of a configuration. */
export class SkippedDirectories {
  /** Wraps the constructor's `source`. The load must read through this object, so that skips are recorded. */
  readonly files: ConfigFiles
  readonly #skipped: Readonly<{ warning: string; path: string }>[] = []

  constructor(source: ConfigFiles) {
    const record = (warning: string, path: string): void => void this.#skipped.push({ warning, path })
    this.files = { ...source, glob: (pattern, warn = record) => source.glob(pattern, warn) }
  }

  get warnings(): string[] {
    return this.#skipped.map(({ warning }) => warning)
  }

  get paths(): string[] {
    return [...new Set(this.#skipped.map(({ path }) => path))]
  }

  /** @throws PromhiveError CONFIG_INVALID if a file in use is not among the loaded ones, and may have been skipped. */
  refuseLoss(inUse: Iterable<string>, loaded: Iterable<string>): void {
    if (this.#skipped.length === 0) return

    const loadedPaths = new Set(Array.from(loaded, (file) => resolve(file)))
    const pathsInUse = Array.from(inUse, (file) => resolve(file))
    const droppedPaths = pathsInUse.filter((file) => !loadedPaths.has(file))

    for (const { warning, path } of this.#skipped) {
      const lostFile = droppedPaths.find((file) => file === path || file.startsWith(path + sep))
      if (lostFile !== undefined)
        throw new PromhiveError('CONFIG_INVALID', `cannot reload ${lostFile}, which is in use: ${warning}`)
    }
  }
}
