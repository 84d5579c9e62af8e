// A trial runs Promhive beside a Prometheus, with the same files. This reloads the trial when Prometheus has reloaded
// or restarted. Watching the files instead would put the trial ahead of Prometheus.
import { messageOf } from '../../core/base/errors.ts'
import { Serial } from '../../core/base/serial.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Prometheus, PrometheusFacts } from './source/prometheus.ts'
import type { PrometheusSamples } from './source/samples.ts'

export type ReloadDependencies = Readonly<{
  prometheus: Prometheus
  samples: PrometheusSamples
  /** The version, flags and configuration of Prometheus, read before the trial loaded its files. */
  facts: PrometheusFacts
  /** Loads the trial's files again. */
  reload: () => Promise<unknown>
  clock: Clock
}>

const retryMs = 60_000

export class Reloads {
  facts: PrometheusFacts
  /** Why and when (monotonic clock) the last reload has failed; null if it has succeeded. */
  failure: Readonly<{ message: string; atMs: number }> | null = null
  readonly #deps: ReloadDependencies
  readonly #serial = new Serial()
  /** The time of Prometheus' last reload, and its rules, when the trial last followed it. */
  #loadedAt: string
  #theirRules: string | undefined

  constructor(deps: ReloadDependencies) {
    this.#deps = deps
    this.facts = deps.facts
    this.#loadedAt = deps.facts.loadedAt
  }

  /**
   * Reloads the trial if Prometheus has reloaded since the last call, or if a failed reload is due for a retry.
   * @param theirRules a text that changes with the rules of Prometheus. Its API shows new rules a moment before it
   * shows the new time of the reload.
   */
  follow(theirRules?: string): Promise<void> {
    return this.#serial.run(async () => {
      const { prometheus, clock } = this.#deps
      // Prometheus gives '' if the time is unknown, which counts as unchanged
      const loadedAt = (await prometheus.loadedAt()) || this.#loadedAt
      // The first rules that a caller passes are no change, and neither is a call without rules
      this.#theirRules ??= theirRules
      const rules = theirRules ?? this.#theirRules
      const isRetryDue = this.failure !== null && clock.monotonicMs() - this.failure.atMs >= retryMs
      const hasChanged = loadedAt !== this.#loadedAt || rules !== this.#theirRules
      if (!hasChanged && !isRetryDue) return

      await this.readFacts()
      await this.reload()
      this.#loadedAt = loadedAt
      this.#theirRules = rules
    })
  }

  async readFacts(): Promise<void> {
    this.facts = await this.#deps.prometheus.facts()
    // The reader of samples must know the external labels, to remove them from the results of remote read
    this.#deps.samples.external = this.facts
  }

  /** Never rejects. */
  async reload(): Promise<void> {
    try {
      await this.#deps.reload()
      this.failure = null
    } catch (thrown) {
      this.failure = { message: messageOf(thrown), atMs: this.#deps.clock.monotonicMs() }
    }
  }
}
