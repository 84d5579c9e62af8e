import { PromhiveError } from '../../core/base/errors.ts'
import type { Appender } from '../../core/model/appender.ts'

/** An appender that can be used before the storage is open. Until `become` is called, all methods throw UNAVAILABLE. */
export class DeferredAppender implements Appender {
  #appender: Appender | null = null
  become(appender: Appender): void {
    this.#appender = appender
  }
  #opened(): Appender {
    if (this.#appender === null) throw new PromhiveError('UNAVAILABLE', 'cannot append: the storage is not open yet')
    return this.#appender
  }
  admit = (): void => this.#appender?.admit?.()
  open: Appender['open'] = (labels, isExempt) => this.#opened().open(labels, isExempt)
  openBytes: Appender['openBytes'] = (labels) => this.#opened().openBytes(labels)
  isRefused: Appender['isRefused'] = (handle) => this.#opened().isRefused(handle)
  release: Appender['release'] = (handle) => this.#opened().release(handle)
  append: Appender['append'] = (batch) => this.#opened().append(batch)
}
