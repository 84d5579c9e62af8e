// The appender of remote write and OTLP. Their receivers start before the storage is open.
import { PromhiveError } from '../../../core/base/errors.ts'
import { growTo } from '../../../core/base/grow-column.ts'
import type { Appender, SeriesHandle } from '../../../core/model/appender.ts'

/** Until `connect` is called, all methods except `admit` throw UNAVAILABLE. */
export class ReceiverAppender implements Appender {
  /** Called for each batch of received samples. */
  onSamples: () => void = () => {}
  /**
   * Called with the encoded labels of each series that `openBytes` opens. `openSporadic` does not call it: a sporadic
   * series has no samples while its sender is idle, so a pause does not mean that the series has ended.
   * @returns the id of the sender whose `up` or `target_info` the series is, or else null.
   */
  onSeries: (labels: Uint8Array) => string | null = () => null
  #storage: Appender | null = null
  readonly #targetIds = new Map<SeriesHandle, string>()
  /** By handle: 1 if it is in `#targetIds`. A lookup in that map would cost too much for each sample. */
  #isTarget = new Uint8Array(0)

  connect(storage: Appender): void {
    this.#storage = storage
  }

  #connected(): Appender {
    if (this.#storage === null) throw new PromhiveError('UNAVAILABLE', 'cannot append: the storage is not open yet')
    return this.#storage
  }

  /** Throws UNAVAILABLE if the storage is behind. */
  admit = (): void => this.#storage?.admit?.()
  open: Appender['open'] = (labels, isExempt) => this.#connected().open(labels, isExempt)
  isRefused: Appender['isRefused'] = (handle) => this.#connected().isRefused(handle)
  openSporadic: Appender['openBytes'] = (labels) => this.#connected().openBytes(labels)

  release: Appender['release'] = (handle) => {
    if (this.#isTarget[handle] === 1) {
      this.#isTarget[handle] = 0
      this.#targetIds.delete(handle)
    }
    this.#connected().release(handle)
  }

  openBytes: Appender['openBytes'] = (labels) => {
    const handle = this.#connected().openBytes(labels)
    if (handle >= this.#isTarget.length) this.#isTarget = growTo(this.#isTarget, 2 * (handle + 1))
    const targetId = this.onSeries(labels)
    if (targetId !== null) {
      this.#isTarget[handle] = 1
      this.#targetIds.set(handle, targetId)
    }
    return handle
  }

  targetsIn: NonNullable<Appender['targetsIn']> = ({ length, handles }) => {
    const isTarget = this.#isTarget
    const ids: string[] = []
    for (let i = 0; i < length; i++) if (isTarget[handles[i]!] === 1) ids.push(this.#targetIds.get(handles[i]!)!)
    return ids
  }

  append: Appender['append'] = (batch) => {
    const storage = this.#connected()
    this.onSamples()
    return storage.append(batch)
  }
}
