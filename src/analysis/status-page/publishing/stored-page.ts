// Keeps the page's files in a folder: a directory, or a bucket's prefix.
//
// A list in the folder names the files that are ours. It is extended before a file is written, and shortened after one
// is removed, so any node can clean up after any crash. A file that is not on it is never replaced or removed.
// The list's first line is the mark of the server whose page it is (ownership.ts).
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { showsStatesUntilMs } from '../files/json.ts'
import { isPageFileName, jsonFile } from '../files/names.ts'
import type { PageFile } from '../files/page-files.ts'
import type { Destination } from './destination.ts'
import type { Ownership } from './ownership.ts'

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

type FileList = Readonly<{ mark: string; names: readonly string[] }>

export const listFile = '.promhive-status-page'

export class StoredPage implements Destination {
  readonly #folder: Folder
  readonly #ownership: Ownership
  readonly #clock: Clock
  /** The texts that this process has written, by name. It spares a bucket the requests for unchanged files. */
  readonly #written = new Map<string, string>()

  constructor(folder: Folder, ownership: Ownership, clock: Clock) {
    this.#folder = folder
    this.#ownership = ownership
    this.#clock = clock
  }

  async claim(): Promise<void> {
    const list = await this.#readList()
    if (list === null) return this.#saveList(await this.#newList())
    if (this.#isOurs(list)) return this.#saveList(list)

    const untilMs = showsStatesUntilMs((await this.#folder.read(jsonFile)) ?? '')
    if (untilMs > this.#clock.nowMs())
      throw this.#refusal(
        'it has the current page of another server. Stop that server, and repeat this. ' +
          `If it has crashed, wait ${Math.ceil((untilMs - this.#clock.nowMs()) / 1000)} s until its page expires`,
      )
    this.#written.clear()
    await this.#saveList({ mark: this.#ownership.take(), names: list.names })
  }

  async publish(files: readonly PageFile[]): Promise<void> {
    const folder = this.#folder
    const { mark, names: owned } = await this.#ownList()

    const names = files.map(({ name }) => name)
    const newNames = names.filter((name) => !owned.includes(name))
    const existing = await folder.list()
    const taken = newNames.filter((name) => existing.includes(name))
    const ours = [...owned, ...newNames.filter((name) => !taken.includes(name))]
    if (ours.length > owned.length) await this.#saveList({ mark, names: ours })

    // Somebody may have deleted files
    for (const name of names) if (!existing.includes(name)) this.#written.delete(name)
    for (const file of files) {
      if (taken.includes(file.name) || this.#written.get(file.name) === file.text) continue
      // A write that fails may have taken effect
      this.#written.delete(file.name)
      await folder.write(file)
      this.#written.set(file.name, file.text)
    }

    const obsolete = ours.filter((name) => !names.includes(name))
    await this.#removeFiles(obsolete)
    if (obsolete.length > 0) await this.#saveList({ mark, names: ours.filter((name) => names.includes(name)) })
    if (taken.length > 0) throw this.#refusal(`${taken.join(', ')} is somebody else's file, and is not replaced`)
  }

  async withdraw(): Promise<void> {
    const list = await this.#readList()
    this.#ownership.setYielded(false)
    if (list === null || !this.#isOurs(list)) return
    await this.#removeFiles(list.names)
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

  #isOurs({ mark }: FileList): boolean {
    return this.#ownership.marks.includes(mark)
  }

  /** Creates the list or renews its mark, as needed. Rejects if the folder is another server's. */
  async #ownList(): Promise<FileList> {
    const ownership = this.#ownership
    const found = await this.#readList()
    if (found === null ? ownership.hasYielded : !this.#isOurs(found)) {
      ownership.setYielded(true)
      throw this.#refusal(`another server has published there. If this one replaces it, run \`${ownership.command}\``)
    }

    const list = found === null ? await this.#newList() : { ...found, mark: ownership.renew(found.mark) }
    if (list.mark !== found?.mark) await this.#saveList(list)
    return list
  }

  /** Null if the folder has no page. */
  async #readList(): Promise<FileList | null> {
    const [mark, ...lines] = (await this.#folder.read(listFile))?.split(/\r?\n/) ?? []
    return mark === undefined ? null : { mark, names: lines.filter(isPageFileName) }
  }

  #saveList({ mark, names }: FileList): Promise<void> {
    return this.#folder.write({ name: listFile, contentType: 'text/plain', text: `${[mark, ...names].join('\n')}\n` })
  }

  /** The folder must be empty. Other files might become public with the page, or their program might read ours. */
  async #newList(): Promise<FileList> {
    const hasFiles = (await this.#folder.list()).some((name) => name !== '' && !name.startsWith('.'))
    if (hasFiles) throw this.#refusal('it has other files. Choose a new or empty one')
    // A folder that cannot be written is tried again and again, which must not rewrite the record each time
    const known = this.#ownership.marks.at(-1)
    this.#ownership.setYielded(false)
    return { mark: known ?? this.#ownership.take(), names: [] }
  }

  #refusal(why: string): PromhiveError {
    return new PromhiveError('BAD_REQUEST', `cannot use ${this.#folder.name}: ${why}`)
  }
}
