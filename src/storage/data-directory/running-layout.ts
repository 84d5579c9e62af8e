// The layout.json of an open storage. Its version rises only when the storage begins to use a newer format, so that
// older releases can open the directory until then. It rises for the first split of a shard, and further for the first
// dense block, which is one in Promhive's own, smaller format.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { hasDenseBlocks } from './dense-mark.ts'
import { writeLayout, type Layout } from './layout.ts'
import { denseLayout, layoutVersion } from './newer-formats.ts'

type Dependencies = Readonly<{ disk: Disk; logger: Logger }>

export class RunningLayout {
  readonly #dataDirectory: string
  readonly #deps: Dependencies
  #layout: Layout

  constructor(dataDirectory: string, layout: Layout, deps: Dependencies) {
    this.#dataDirectory = dataDirectory
    this.#deps = deps
    // Until `close`, the file says that the run was not shut down cleanly
    this.#layout = { ...layout, clean: false }
  }

  get isDense(): boolean {
    return this.#layout.version === denseLayout.version
  }

  /** Must succeed before a dense block is written. */
  markDense(): void {
    if (!this.isDense) this.#write({ version: denseLayout.version })
  }

  /** Updates the version at a start: dense blocks may have been copied in, or the last one may have expired. */
  matchBlocks(): void {
    this.#tryOrWarn(() => {
      if (hasDenseBlocks(this.#deps.disk, this.#dataDirectory)) this.markDense()
      else if (this.isDense) this.#write({ version: layoutVersion })
    })
  }

  /** Raises the version for a split of a shard. If the file cannot be written, the split goes on: `close` writes it. */
  markSplit(): void {
    if (this.#layout.version >= layoutVersion) return
    this.#layout = { ...this.#layout, version: layoutVersion }
    this.#tryOrWarn(() => this.#write())
  }

  /** Records a clean shutdown. */
  close(): void {
    this.#write({ clean: true })
  }

  #write(change: Partial<Layout> = {}): void {
    const layout = { ...this.#layout, ...change }
    writeLayout(this.#deps.disk, `${this.#dataDirectory}/promhive`, layout)
    this.#layout = layout
  }

  #tryOrWarn(change: () => void): void {
    try {
      change()
    } catch (thrown) {
      this.#deps.logger.warn({ err: messageOf(thrown) }, 'Cannot note which releases may open the data directory')
    }
  }
}
