/** Runs tasks one after the other, in the order in which they were added. A failed task does not affect the others. */
export class Serial {
  #lastTask: Promise<unknown> = Promise.resolve()

  /** Settles like the task. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastTask.then(work)
    this.#lastTask = result.catch(() => {})
    return result
  }
}
