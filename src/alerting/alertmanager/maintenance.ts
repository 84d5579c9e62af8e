// Maintenance of the silences or the notification log: removes expired entries and compacts the file, at regular
// intervals and at shutdown.
import { messageOf } from '../../core/base/errors.ts'
import type { Timer } from '../../core/ports/clock.ts'
import type { StateFile } from './state-file.ts'
import type { StateMetrics } from './state-metrics.ts'
import type { StateOptions } from './state-options.ts'

export class Maintenance {
  readonly #options: StateOptions
  readonly #metrics: StateMetrics
  readonly #file: StateFile | null
  readonly #removeExpired: () => void
  /** Null after `close`, so that no further run is scheduled. */
  #timer: Timer | null = null

  /**
   * @param file null if the state is only in memory
   * @param removeExpired removes the expired entries from memory
   */
  constructor(options: StateOptions, metrics: StateMetrics, file: StateFile | null, removeExpired: () => void) {
    this.#options = options
    this.#metrics = metrics
    this.#file = file
    this.#removeExpired = removeExpired
    this.#schedule()
  }

  #schedule(): void {
    this.#timer = this.#options.clock.after(this.#options.maintenanceMs, () => {
      void this.run().finally(() => {
        if (this.#timer !== null) this.#schedule()
      })
    })
  }

  /** Never rejects: disk errors are logged and counted, and the file stays as it is. */
  async run(): Promise<void> {
    const { clock, logger } = this.#options
    this.#metrics.maintenances.inc()
    const startMs = clock.monotonicMs()
    this.#removeExpired()
    const collectedMs = clock.monotonicMs()
    this.#metrics.gcSeconds.observe((collectedMs - startMs) / 1000)
    if (this.#file === null) return
    try {
      const fileBytes = await this.#file.compact()
      this.#metrics.snapshotBytes.set(fileBytes)
      this.#metrics.snapshotSeconds.observe((clock.monotonicMs() - collectedMs) / 1000)
    } catch (thrown) {
      this.#metrics.maintenanceErrors.inc()
      logger.error({ err: messageOf(thrown) }, 'Running maintenance failed')
    }
  }

  async close(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = null
    await this.run()
    await this.#file?.close()
  }
}
