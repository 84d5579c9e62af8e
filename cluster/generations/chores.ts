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
   * @param action identifies the task, and completes the message "This node cannot …".
   */
  async run(action: string, task: () => Promise<void> | void): Promise<void> {
    if (this.#running.has(action)) return
    this.#running.add(action)

    try {
      const result = task()
      // A synchronous task is not awaited, so that it can run again within the same turn of the event loop
      if (result !== undefined) await result
      this.#failures.delete(action)
    } catch (thrown) {
      const message = `This node cannot ${action}: ${messageOf(thrown)}`
      if (!this.#failures.has(action)) this.#logger.warn({}, message)
      this.#failures.set(action, message)
    } finally {
      this.#running.delete(action)
    }
  }
}
