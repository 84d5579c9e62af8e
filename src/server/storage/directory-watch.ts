// Detects that the data directory was deleted or unmounted. Writes to the open file of the log still succeed then, but
// the next start would not find them. The check looks for layout.json, which only a start creates. Other files and
// folders would be no evidence, because their writers create them again.
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'

type Ports = Readonly<{ disk: Disk; clock: Clock; logger: Logger }>

const checkEveryMs = 1_000

export class DirectoryWatch {
  readonly #directory: string
  readonly #ports: Ports
  #checkedMs: number
  #isGone = false

  constructor(directory: string, ports: Ports) {
    this.#directory = directory
    this.#ports = ports
    this.#checkedMs = ports.clock.monotonicMs()
  }

  /** Looks at the disk at most once a second, and logs each change. */
  isGone(): boolean {
    const { disk, clock, logger } = this.#ports
    if (clock.monotonicMs() - this.#checkedMs < checkEveryMs) return this.#isGone
    this.#checkedMs = clock.monotonicMs()

    const wasGone = this.#isGone
    const path = `${this.#directory}/promhive/layout.json`
    try {
      this.#isGone = !disk.exists(path)
    } catch {
      // An I/O error does not show whether the file exists, so keep the last result. Failing writes report the error
    }
    if (this.#isGone && !wasGone)
      logger.error({ missing: path }, 'The data directory is gone: it was deleted or unmounted')
    if (wasGone && !this.#isGone) logger.info({ path: this.#directory }, 'The data directory is back')
    return this.#isGone
  }
}
