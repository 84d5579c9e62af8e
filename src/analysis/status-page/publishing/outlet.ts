// One destination as this node uses it. Each has its own queue, so a slow bucket delays no other destination.
import type { DestinationKind } from '../../../../protocols/http/availability/status-page.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { Serial } from '../../../core/base/serial.ts'
import type { PageFile } from '../files/page-files.ts'
import type { Destination, OpenDestination } from './destination.ts'

export class Outlet {
  readonly kind: DestinationKind
  readonly address: string
  /** Why the last attempt has failed; '' if it has not. */
  problem = ''
  /** Whether the destination has the last files that it was given, or is getting them. */
  isCurrent = false
  readonly #open: OpenDestination
  readonly #queue = new Serial()
  #destination: Destination | null = null
  /** The newest files, if they still wait. */
  #waiting: readonly PageFile[] | null = null

  constructor(kind: DestinationKind, address: string, open: OpenDestination) {
    this.kind = kind
    this.address = address
    this.#open = open
  }

  /** Rejects if the page cannot be published there. */
  claim(): Promise<void> {
    return this.#queue.run(() => this.#use((destination) => destination.claim()))
  }

  /** Replaces files that still wait. A failure sets `problem`. */
  publish(files: readonly PageFile[]): Promise<void> {
    this.#waiting = files
    this.isCurrent = true
    return this.#queue.run(async () => {
      const newest = this.#waiting
      this.#waiting = null
      if (newest !== null) await this.#attempt((destination) => destination.publish(newest))
    })
  }

  /** A failure sets `problem`. Resolves to false if the destination has no configuration, which no retry would mend. */
  withdraw(): Promise<boolean> {
    this.#waiting = null
    this.isCurrent = false
    return this.#queue.run(async () => {
      const failure = await this.#attempt((destination) => destination.withdraw())
      await this.#release()
      const isUnconfigured = failure instanceof PromhiveError && failure.detail['isUnconfigured'] === true
      if (isUnconfigured) this.problem = ''
      return !isUnconfigured
    })
  }

  /** Leaves the files there. It can be used again, and then assumes nothing about them. */
  close(): Promise<void> {
    this.isCurrent = false
    return this.#queue.run(() => this.#release())
  }

  /** Resolves to the error, or to null. */
  async #attempt(work: (destination: Destination) => Promise<void>): Promise<unknown> {
    try {
      await this.#use(work)
      this.problem = ''
      return null
    } catch (thrown) {
      this.problem = messageOf(thrown)
      this.isCurrent = false
      return thrown
    }
  }

  /** After a failure, the destination is opened again, which also reads a corrected configuration. */
  async #use(work: (destination: Destination) => Promise<void>): Promise<void> {
    try {
      this.#destination ??= await this.#open(this.kind, this.address)
      await work(this.#destination)
    } catch (thrown) {
      await this.#release()
      throw thrown
    }
  }

  async #release(): Promise<void> {
    const destination = this.#destination
    this.#destination = null
    await destination?.close()
  }
}
