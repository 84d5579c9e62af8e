// A YAML file with the edits that a command intends. Nothing is written here.
import { decodeText } from '../../core/base/text-file.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import type { Permissions } from '../../core/ports/node/files/write-atomically.ts'
import { editYaml, type YamlEdit } from '../../core/yaml/text-edit.ts'
import { readIfPresent } from '../init/installation.ts'

export class Draft {
  readonly path: string
  /** Null for a new file. */
  readonly before: Uint8Array | null
  readonly #permissions: Permissions
  #text: string
  /** How a person makes each of the edits by hand. */
  readonly instructions: string[] = []
  /** Why an edit is missing from `text`; null if none is. */
  problem: string | null = null

  /** @param ofNewFile applies only if the file does not exist. */
  constructor(path: string, ofNewFile: Readonly<{ header: string; permissions: Permissions }>) {
    this.path = path
    this.before = readIfPresent(path)
    this.#permissions = ofNewFile.permissions
    this.#text = this.before === null ? ofNewFile.header : decodeText(this.before)
  }

  get text(): string {
    return this.#text
  }

  get isEdited(): boolean {
    return this.instructions.length > 0
  }

  /** @param instruction continues "In FILE, …". */
  edit(edit: YamlEdit, instruction: string): void {
    this.instructions.push(instruction)
    // The path of an edit may depend on the one before it
    if (this.problem !== null) return
    const edited = editYaml(this.#text, [edit])
    if (edited.problem === null) this.#text = edited.value
    else this.problem = edited.problem
  }

  change(): FileChange {
    return { path: this.path, before: this.before, text: this.#text, permissions: this.#permissions }
  }
}
