// A bucket that is a directory (`type: FILESYSTEM`): for one machine, for disks that several machines share, and for
// trying things out.
import { PromhiveError } from '../../../core/base/errors.ts'
import { compareText } from '../../../core/model/labels.ts'
import { makeDurableDirectory, replaceFileAsync, type Disk } from '../../../core/ports/disk.ts'
import type { Bucket, BucketObject, ByteRange, UploadSource } from './bucket.ts'

/**
 * Suffix of files that are being written. Thanos writes in place, so its half-written files cannot be distinguished
 * from complete ones.
 */
const draftSuffix = '.promhive-draft'
const rootDirectory = ''
const pageObjects = 1_000
const copiedAtOnceBytes = 4 << 20

export class DirectoryBucket implements Bucket {
  readonly name: string
  readonly #disk: Disk
  readonly #directory: string

  /** @param prefix of all keys: '' or a path that ends with a slash. */
  constructor(disk: Disk, directory: string, prefix = '') {
    // Removes trailing slashes, except that of the root
    this.#directory = directory.replace(/(?<=.)\/+$/, '')
    // The name is also the path under which the keys lie
    this.name = `${this.#directory}/${prefix}`.slice(0, -1)
    this.#disk = disk
  }

  async *list(prefix: string): AsyncIterable<readonly BucketObject[]> {
    this.#checkMounted('list')
    let page: BucketObject[] = []
    for (const object of this.#walk(rootDirectory, prefix)) {
      page.push(object)
      if (page.length < pageObjects) continue
      yield page
      page = []
    }
    // If the disk was unmounted during the listing, its folders were read as empty
    this.#checkMounted('list')
    yield page
  }

  async get(key: string, range?: ByteRange): Promise<Uint8Array> {
    const path = this.#path(key)
    if (range === undefined) return this.#disk.read(path)
    const file = this.#disk.open(path, 'read')
    try {
      const bytes = new Uint8Array(range.length)
      const bytesRead = file.read(bytes, range.offset)
      if (bytesRead < range.length)
        throw new PromhiveError(
          'STORAGE_CORRUPT',
          `cannot read ${path}: it ends after ${range.offset + bytesRead} bytes`,
          {
            path,
          },
        )
      return bytes
    } finally {
      file.close()
    }
  }

  async put(key: string, source: UploadSource): Promise<void> {
    this.#checkMounted('write to')
    const path = this.#path(key)
    const draft = path + draftSuffix
    const directory = path.slice(0, path.lastIndexOf('/'))
    makeDurableDirectory(this.#disk, directory)
    await replaceFileAsync(this.#disk, { path, draft }, (file) => {
      for (let offset = 0; offset < source.sizeBytes; offset += copiedAtOnceBytes)
        file.write(source.read(offset, Math.min(copiedAtOnceBytes, source.sizeBytes - offset)), offset)
    })
    this.#disk.syncDirectory(directory)
  }

  async remove(key: string): Promise<void> {
    const path = this.#path(key)
    if (!this.#disk.exists(path)) return
    this.#disk.remove(path)

    // Object storage has no empty directories, so remove the parents that are now empty, innermost first
    for (let slash = path.lastIndexOf('/'); slash > this.name.length; slash = path.lastIndexOf('/', slash - 1)) {
      const directory = path.slice(0, slash)
      if (this.#disk.list(directory).length > 0) return this.#disk.syncDirectory(directory)
      this.#disk.remove(directory)
    }
    this.#disk.syncDirectory(this.name)
  }

  async close(): Promise<void> {}

  /** Walks a directory, in the order of keys. @param directory `rootDirectory` or a path that ends with a slash. */
  *#walk(directory: string, prefix: string): Generator<BucketObject> {
    const isWanted = (key: string): boolean => key.startsWith(prefix) || prefix.startsWith(key)
    const entries: (BucketObject & { isDirectory: boolean })[] = []
    for (const name of this.#disk.list(`${this.name}/${directory}`)) {
      const path = directory + name
      if (name.endsWith(draftSuffix) || !isWanted(path)) continue
      const { isDirectory, sizeBytes, modifiedMs } = this.#disk.stat(`${this.name}/${path}`)
      entries.push({ key: isDirectory ? `${path}/` : path, sizeBytes, modifiedMs, isDirectory })
    }
    // sorted by the whole key, because a slash sorts after some characters that names may have
    entries.sort((a, b) => compareText(a.key, b.key))
    for (const { isDirectory, ...object } of entries) {
      if (isDirectory) yield* this.#walk(object.key, prefix)
      else if (object.key.startsWith(prefix)) yield object
    }
  }

  /** A disk that is not mounted must not look like an empty bucket. */
  #checkMounted(verb: string): void {
    if (!this.#disk.exists(this.#directory))
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot ${verb} ${this.name}: there is no directory ${this.#directory}. Mount its disk, or create it for a new bucket`,
      )
  }

  #path(key: string): string {
    return `${this.name}/${key}`
  }
}
