// The bucket that a configuration names. When the bucket refuses the credentials, the configuration is read again,
// because it may have new ones by now.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Bucket, BucketObject } from './bucket.ts'
import { objstoreConfigOf, openBucket } from './open.ts'
import type { BucketPorts } from './requests.ts'

export class ConfiguredBucket implements Bucket {
  readonly #readConfig: () => string
  readonly #path: string
  readonly #ports: BucketPorts
  #configText: string
  #bucket: Bucket

  /**
   * Throws CONFIG_INVALID, and whatever `read` throws.
   * @param read returns the text of the configuration.
   * @param path for messages.
   */
  constructor(read: () => string, path: string, ports: BucketPorts) {
    this.#readConfig = read
    this.#path = path
    this.#ports = ports
    this.#configText = read()
    this.#bucket = this.#open(this.#configText)
  }

  get name(): string {
    return this.#bucket.name
  }

  get address(): string {
    return this.#bucket.address ?? this.name
  }

  async *list(...args: Parameters<Bucket['list']>): AsyncIterable<readonly BucketObject[]> {
    const usedBucket = this.#bucket
    let lastKey = Buffer.alloc(0)
    try {
      for await (const page of usedBucket.list(...args)) {
        if (page.length > 0) lastKey = Buffer.from(page.at(-1)!.key)
        yield page
      }
    } catch (thrown) {
      const hasNewBucket = this.#reloadAfterFailure(usedBucket, thrown)
      if (!hasNewBucket) throw thrown
      // List again with the new credentials, and skip the keys that were already yielded
      for await (const page of this.#bucket.list(...args))
        yield page.filter(({ key }) => Buffer.compare(Buffer.from(key), lastKey) > 0)
    }
  }

  get(...args: Parameters<Bucket['get']>): Promise<Uint8Array> {
    return this.#run((bucket) => bucket.get(...args))
  }
  put(...args: Parameters<Bucket['put']>): Promise<void> {
    return this.#run((bucket) => bucket.put(...args))
  }
  remove(key: string): Promise<void> {
    return this.#run((bucket) => bucket.remove(key))
  }
  close(): Promise<void> {
    return this.#bucket.close()
  }

  /** Runs a request, and once more if the configuration has changed after its failure. */
  async #run<T>(operation: (bucket: Bucket) => Promise<T>): Promise<T> {
    const usedBucket = this.#bucket
    try {
      return await operation(usedBucket)
    } catch (thrown) {
      const hasNewBucket = this.#reloadAfterFailure(usedBucket, thrown)
      if (!hasNewBucket) throw thrown
      return operation(this.#bucket)
    }
  }

  /**
   * Reads the configuration again if the error calls for it. Returns whether there is a newer bucket than the one that
   * failed, possibly from a concurrent request.
   */
  #reloadAfterFailure(usedBucket: Bucket, thrown: unknown): boolean {
    if (usedBucket !== this.#bucket) return true
    if (!(thrown instanceof PromhiveError && thrown.code === 'CONFIG_INVALID')) return false
    const text = this.#readConfig()
    if (text === this.#configText) return false
    this.#bucket = this.#open(text)
    this.#configText = text
    // Not awaited, because `close` waits for the other requests that are in progress
    void usedBucket.close()
    return true
  }

  #open(text: string): Bucket {
    return openBucket(objstoreConfigOf(text, this.#path, this.#ports.logger), this.#ports)
  }
}
