// Copies the samples of scrapes and rules into a buffer (sample-buffer.ts), from the moment at which it is created.
//
// Writers name a series only by its handle, so the labels of the open handles have to be fetched first. What writers do
// meanwhile waits in a backlog, and is then applied in order.
import type { SampleBatch, SeriesHandle } from '../../core/model/appender.ts'
import { decodeLabels } from '../../core/model/label-bytes.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { SampleBuffer } from './sample-buffer.ts'

export type ReadLabels = (onLabels: (handle: SeriesHandle, labels: Uint8Array) => void) => Promise<void>

type CaptureOptions = Readonly<{
  buffer: SampleBuffer
  /** The present time. */
  sinceMs: number
  /** Has a 1 for each handle that later calls may use without opening it. */
  isWanted: Uint8Array
  readLabels: ReadLabels
}>

/** Bounds the backlog if a storage worker does not respond. */
const backlogItemsMax = 4_000_000
/** An open series takes about as much memory as this many samples. */
const itemsPerSeries = 32

export class Capture {
  /** Resolves when the backlog has been applied. Rejects if the labels cannot be fetched; nothing is copied then. */
  readonly ready: Promise<void>
  readonly sinceMs: number
  readonly #buffer: SampleBuffer
  /** Null once it has been applied. */
  #backlog: (() => void)[] | null = []
  #backlogItems = 0
  /** By handle: 1 if its labels are to be fetched. */
  readonly #isWanted: Uint8Array
  readonly #overflow = Promise.withResolvers<never>()

  constructor({ buffer, sinceMs, isWanted, readLabels }: CaptureOptions) {
    this.sinceMs = sinceMs
    this.#buffer = buffer
    this.#isWanted = isWanted
    const reading = readLabels((handle, labels) => {
      if (isWanted[handle] === 1) buffer.open(handle, decodeLabels(labels))
    })
    this.ready = Promise.race([reading, this.#overflow.promise]).then(() => {
      for (const action of this.#backlog!) action()
      this.#backlog = null
    })
  }

  get isReady(): boolean {
    return this.#backlog === null
  }

  open(handle: SeriesHandle, labels: Labels): void {
    // The fetched labels may now be those of the new series, whereas the backlog has samples of the old one
    if (handle < this.#isWanted.length) this.#isWanted[handle] = 0
    this.#run(() => this.#buffer.open(handle, labels), itemsPerSeries)
  }

  release(handle: SeriesHandle): void {
    this.#run(() => this.#buffer.release(handle), 1)
  }

  add(batch: SampleBatch): void {
    const added = this.isReady ? batch : { ...copyFloats(batch), histograms: structuredClone(batch.histograms ?? []) }
    this.#run(() => this.#buffer.add(added), added.length + itemsPerSeries * (added.histograms?.length ?? 0))
  }

  #run(action: () => void, items: number): void {
    if (this.#backlog === null) return action()
    this.#backlogItems += items
    if (this.#backlogItems <= backlogItemsMax) this.#backlog.push(action)
    else this.#overflow.reject(new Error('the labels of the open series have not arrived in time'))
  }
}

/** A writer reuses the columns of its batch as soon as `append` returns. */
export function copyFloats({ length, handles, values, times, timeMs }: SampleBatch): SampleBatch {
  return {
    length,
    handles: handles.slice(0, length),
    values: values.slice(0, length),
    times: times && times.slice(0, length),
    timeMs,
  }
}
