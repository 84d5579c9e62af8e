/** Runs tasks one after the other, in the order in which they were added. A failed task does not affect the others. */
export class Serial {
  #last: Promise<unknown> = Promise.resolve()

  /** Settles like the task. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work)
    this.#last = done.catch(() => {})
    return done
  }
}
