// Runs repeated tasks whose failure must not stop the node. A failure is logged once, and shown in the status until the
// task succeeds.
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'

export class Chores {
  readonly #logger: Logger
  readonly #running = new Set<string>()
  /** By task: the message of its last failure. */
  readonly #failures = new Map<string, string>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  get failures(): string[] {
    return [...this.#failures.values()]
  }

  /**
   * Does nothing while the same task is still running. Never rejects.
   * @param what identifies the task, and completes the message "This node cannot …".
   */
  async run(what: string, task: () => Promise<void> | void): Promise<void> {
    if (this.#running.has(what)) return
    this.#running.add(what)

    try {
      const result = task()
      // A synchronous task is not awaited, so that it can run again within the same turn of the event loop
      if (result !== undefined) await result
      this.#failures.delete(what)
    } catch (thrown) {
      const text = `This node cannot ${what}: ${messageOf(thrown)}`
      if (!this.#failures.has(what)) this.#logger.warn({}, text)
      this.#failures.set(what, text)
    } finally {
      this.#running.delete(what)
    }
  }
}
