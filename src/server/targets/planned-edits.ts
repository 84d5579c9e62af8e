// Collects changes of the files that people maintain, so that they can be checked before any is written.
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import { editYaml, type YamlEdit } from '../../core/yaml/text-edit.ts'
import type { FilesContext } from './context.ts'

/** A change of a file, as it is shown to the user. `addedText` has the new lines. */
export type SetupChange = Readonly<{ file: string; purpose: string; addedText: string }>

export class PlannedEdits {
  readonly changes: SetupChange[] = []
  readonly #context: FilesContext
  readonly #writes = new Map<string, FileChange & Readonly<{ text: string }>>()

  constructor(context: FilesContext) {
    this.#context = context
  }

  /** In the order of each file's last change. */
  get writes(): FileChange[] {
    return [...this.#writes.values()]
  }

  /** A context in which the files have their planned contents. Patterns do not match files that are yet to be made. */
  get contextAfter(): FilesContext {
    const { source } = this.#context
    const readFile = (path: string): Uint8Array => {
      const write = this.#writes.get(path)
      return write === undefined ? source.readFile(path) : Buffer.from(write.text)
    }
    return { ...this.#context, source: { ...source, readFile } }
  }

  create(change: SetupChange): void {
    this.#writes.set(change.file, { path: change.file, before: null, text: change.addedText })
    this.changes.push(change)
  }

  /** Throws, and says what to add by hand, if the file cannot be edited safely. */
  edit(change: SetupChange, edit: YamlEdit): void {
    const { file, purpose, addedText } = change
    const earlier = this.#writes.get(file)
    const before = earlier?.before ?? this.#context.source.readFile(file)
    const edited = editYaml(earlier?.text ?? decodeText(before), [edit])
    if (edited.problem !== null)
      throw new PromhiveError(
        'CONFIG_INVALID',
        `cannot change ${file}: ${edited.problem}. Add ${purpose} yourself, and try again:\n\n${addedText}`,
      )

    this.#writes.delete(file)
    this.#writes.set(file, { path: file, before, text: edited.value })
    this.changes.push(change)
  }
}
