// Keeps the page's files in a folder: a directory, or a bucket's prefix.
//
// A list in the folder names the files that are ours. It is extended before a file is written, and shortened after one
// is removed, so any node can clean up after any crash. A file that is not on it is never replaced or removed.
import { PromhiveError } from '../../../core/base/errors.ts'
import { isPageFileName } from '../files/names.ts'
import type { PageFile } from '../files/page-files.ts'
import type { Destination } from './destination.ts'

export interface Folder {
  /** For messages. */
  readonly name: string
  /** The names of its entries. It may stop after the first thousand. */
  list(): Promise<readonly string[]>
  /** Null if there is no such file. */
  read(name: string): Promise<string | null>
  /** Readers see the old or the new content, and never a part. */
  write(file: PageFile): Promise<void>
  /** Does nothing if there is no such file. */
  remove(name: string): Promise<void>
  close(): Promise<void>
}

export const listFile = '.promhive-status-page'

export class StoredPage implements Destination {
  readonly #folder: Folder
  /** The texts that this process has written, by name. It spares a bucket the requests for unchanged files. */
  readonly #written = new Map<string, string>()

  constructor(folder: Folder) {
    this.#folder = folder
  }

  async claim(): Promise<void> {
    await this.#saveList((await this.#readList()) ?? (await this.#requireEmpty()))
  }

  async publish(files: readonly PageFile[]): Promise<void> {
    const folder = this.#folder
    const owned = (await this.#readList()) ?? (await this.#requireEmpty())

    const names = files.map(({ name }) => name)
    const newNames = names.filter((name) => !owned.includes(name))
    const existing = newNames.length === 0 ? [] : await folder.list()
    const taken = newNames.filter((name) => existing.includes(name))
    const ours = [...owned, ...newNames.filter((name) => !taken.includes(name))]
    if (ours.length > owned.length) await this.#saveList(ours)

    for (const name of newNames) this.#written.delete(name)
    for (const file of files) {
      if (taken.includes(file.name) || this.#written.get(file.name) === file.text) continue
      // A write that fails may have taken effect
      this.#written.delete(file.name)
      await folder.write(file)
      this.#written.set(file.name, file.text)
    }

    const obsolete = ours.filter((name) => !names.includes(name))
    await this.#removeFiles(obsolete)
    if (obsolete.length > 0) await this.#saveList(ours.filter((name) => names.includes(name)))
    if (taken.length > 0) throw this.#refusal(`${taken.join(', ')} is somebody else's file, and is not replaced`)
  }

  async withdraw(): Promise<void> {
    const owned = await this.#readList()
    if (owned === null) return
    await this.#removeFiles(owned)
    await this.#folder.remove(listFile)
  }

  close(): Promise<void> {
    return this.#folder.close()
  }

  async #removeFiles(names: readonly string[]): Promise<void> {
    for (const name of names) {
      this.#written.delete(name)
      await this.#folder.remove(name)
    }
  }

  /** Null if the folder has no page. */
  async #readList(): Promise<string[] | null> {
    return (await this.#folder.read(listFile))?.split(/\r?\n/).filter(isPageFileName) ?? null
  }

  #saveList(names: readonly string[]): Promise<void> {
    return this.#folder.write({ name: listFile, contentType: 'text/plain', text: `${names.join('\n')}\n` })
  }

  /** Other files might become public with the page, or their program might read ours. */
  async #requireEmpty(): Promise<[]> {
    const hasFiles = (await this.#folder.list()).some((name) => name !== '' && !name.startsWith('.'))
    if (hasFiles) throw this.#refusal('it has other files. Choose a new or empty one')
    return []
  }

  #refusal(why: string): PromhiveError {
    return new PromhiveError('BAD_REQUEST', `cannot use ${this.#folder.name}: ${why}`)
  }
}
