// The unsaved state of a dashboard. Edits go to the server in order, one request at a time, and each response replaces
// the text. The text is also kept in the browser's tab, so that it survives a reload.
//
// `requestDraft(text, edits, path)` is that request. The server applies the edits to the dashboard's JSON text without
// saving it, and describes the panel at `path`. The response's `version` is equal for equal texts.
import type { DashboardEdit, DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { isTransient } from '../../server/api.ts'
import { draft as storedDraft, keepDraft } from '../../browser/drafts.ts'
import { requestDraft, messageOf, fetchSource } from './requests.ts'

const typingPauseMs = 300
const undoStepsMax = 50

/** Whether an edit may renumber panels or rows. Later edits address a panel by its JSON path, and a row by number. */
const changesPaths = (edit: DashboardEdit): boolean =>
  ['duplicate', 'remove', 'move', 'moveRow', 'removeRow'].includes(edit.kind) ||
  (edit.kind === 'add' && edit.into !== undefined)

/** The members of an edit that say what it changes. The other members are the new values. */
const addressKeys = ['kind', 'path', 'index', 'name', 'row']

/** A key that is equal for edits of the same setting, so that a newer edit can replace an unsent one. */
const settingKey = (edit: DashboardEdit): string =>
  JSON.stringify(Object.entries(edit).map(([key, value]) => (addressKeys.includes(key) ? value : key)))

export class Draft {
  /** Null until the dashboard is loaded. Its `panel` is the selected one. */
  data: DraftData | null = null
  /** The saved version that the edits began with. */
  base = ''
  /** The error message of the last request; '' if it succeeded. */
  problem = ''
  readonly #uid: string
  readonly #onChange: () => void
  /** The earlier texts, the newest last. */
  readonly #undoSteps: string[] = []
  #unsentEdits: DashboardEdit[] = []
  /** The text of the latest call of `replace`. */
  #replacement = ''
  #timer = 0
  /** The end of the queue of requests. Resolves with whether the last one succeeded. */
  #queueEnd: Promise<boolean> = Promise.resolve(true)
  /** The number of requests in that queue. */
  #queueLength = 0
  #isDiscarded = false
  /** True while an edit that renumbers panels or rows is pending. New edits are ignored meanwhile. */
  #arePathsChanging = false

  constructor(uid: string, onChange: () => void) {
    this.#uid = uid
    this.#onChange = onChange
  }

  get isBusy(): boolean {
    return this.#queueLength > 0 || this.#unsentEdits.length > 0
  }

  get isChanged(): boolean {
    if (this.#isDiscarded) return false
    const differsFromSaved = this.data !== null && this.data.version !== this.base
    return differsFromSaved || this.#unsentEdits.length > 0
  }

  get canUndo(): boolean {
    return this.#undoSteps.length > 0
  }

  /** Continues with the text that this tab has kept, or else with the saved one. */
  load(): void {
    this.#enqueue(async () => {
      const storedJson = storedDraft(this.#storageKey) ?? 'null'
      const stored = JSON.parse(storedJson) as Readonly<{ base: string; text: string }> | null
      const data = await requestDraft(stored?.text ?? (await fetchSource(this.#uid)))
      this.base = stored?.base ?? data.version
      return data
    })
  }

  /** Ends the draft, and drops the text that this tab has kept. */
  discard(): void {
    this.#unsentEdits = []
    this.#isDiscarded = true
    keepDraft(this.#storageKey, null)
  }

  /** Sends an edit when the user pauses. */
  type(edit: DashboardEdit): void {
    if (this.#arePathsChanging) return
    this.#unsentEdits = [...this.#unsentEdits.filter((unsent) => settingKey(unsent) !== settingKey(edit)), edit]
    window.clearTimeout(this.#timer)
    this.#timer = window.setTimeout(() => this.#flush(), typingPauseMs)
    this.#onChange()
  }

  /** Sends an edit at once. */
  apply(edit: DashboardEdit): void {
    // The second click of a double click would delete the next panel
    if (this.#arePathsChanging) return
    this.#arePathsChanging = changesPaths(edit)
    this.#unsentEdits.push(edit)
    this.#flush()
  }

  /** Applies, as one step, edits that depend on the result of all earlier ones. */
  derive(editsOf: (data: DraftData) => readonly DashboardEdit[]): void {
    if (this.#arePathsChanging) return
    this.#flush()
    this.#enqueue(() => this.#send(editsOf(this.data!)))
  }

  /** Makes the panel at this JSON path the selected one, `data.panel`. */
  select(path: string): void {
    this.#flush()
    this.#enqueue(() => requestDraft(this.data!.text, [], path))
  }

  /** Replaces the whole text. Of several texts that are waiting, only the last is sent. */
  replace(text: string): void {
    this.#flush()
    this.#replacement = text
    this.#enqueue(async () => (this.#replacement === text ? this.#withUndoStep(requestDraft(text)) : this.data!))
  }

  undo(): void {
    this.#flush()
    this.#enqueue(async () => {
      const data = await requestDraft(this.#undoSteps.at(-1) ?? this.data!.text, [], this.data!.panel?.path)
      this.#undoSteps.pop()
      return data
    })
  }

  /** Sends all edits and waits for the pending requests. Resolves with false if the last of them fails. */
  async settled(): Promise<boolean> {
    this.#flush()
    if (this.#queueLength === 0) return true
    return this.#queueEnd
  }

  get #storageKey(): string {
    return `dashboard ${this.#uid}`
  }

  #flush(): void {
    const edits = this.#unsentEdits
    this.#unsentEdits = []
    if (edits.length > 0) this.#enqueue(() => this.#send(edits))
  }

  async #send(edits: readonly DashboardEdit[]): Promise<DraftData> {
    try {
      return await this.#withUndoStep(requestDraft(this.data!.text, edits, this.data!.panel?.path))
    } catch (thrown) {
      // The fields still show these edits, so the next edit or a save sends them again
      if (isTransient(thrown))
        this.#unsentEdits = [...edits.filter((edit) => !changesPaths(edit)), ...this.#unsentEdits]
      throw thrown
    } finally {
      if (edits.some(changesPaths)) this.#arePathsChanging = false
    }
  }

  /** Keeps the current text for `undo`, if the request changes it. */
  async #withUndoStep(request: Promise<DraftData>): Promise<DraftData> {
    const data = await request
    if (data.version !== this.data!.version) this.#undoSteps.push(this.data!.text)
    if (this.#undoSteps.length > undoStepsMax) this.#undoSteps.shift()
    return data
  }

  /** Runs `step` after all earlier requests. Its result becomes `data`, and is kept in the tab if it is unsaved. */
  #enqueue(step: () => Promise<DraftData>): void {
    this.#queueLength++
    this.#onChange()
    this.#queueEnd = this.#queueEnd.then(async () => {
      try {
        this.data = await step()
        this.problem = ''
        keepDraft(this.#storageKey, this.isChanged ? JSON.stringify({ base: this.base, text: this.data.text }) : null)
      } catch (thrown) {
        this.problem = messageOf(thrown)
      }
      this.#queueLength--
      this.#onChange()
      return this.problem === ''
    })
  }
}
