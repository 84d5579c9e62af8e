// The unsaved state of a dashboard. Edits go to the server in order, one request at a time, and each response replaces
// the text. The text is also kept in the browser's tab, so that it survives a reload.
//
// `drafted(text, edits, path)` is that request. The server applies the edits to the dashboard's JSON text without
// saving it, and describes the panel at `path`. The response's `version` is equal for equal texts.
import type { DashboardEdit, DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { isTransient } from '../../server/api.ts'
import { draft as keptDraft, keepDraft } from '../../browser/drafts.ts'
import { drafted, messageOf, sourceOf } from './requests.ts'

const typingPauseMs = 300
const undoStepsMax = 50

/** Whether an edit may renumber panels or rows. Later edits address a panel by its JSON path, and a row by number. */
const changesPaths = (edit: DashboardEdit): boolean =>
  ['duplicate', 'remove', 'move', 'moveRow', 'removeRow'].includes(edit.kind) ||
  (edit.kind === 'add' && edit.into !== undefined)
/** A key that is equal for edits of the same setting, so that a newer edit can replace an unsent one. */
const targetOf = (edit: DashboardEdit): string =>
  JSON.stringify(
    Object.entries(edit).map(([key, value]) => (['kind', 'path', 'index', 'name', 'row'].includes(key) ? value : key)),
  )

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
  /** Edits that have not been sent yet. */
  #typed: DashboardEdit[] = []
  /** The text of the latest call of `replace`. */
  #replacement = ''
  #timer = 0
  /** The end of the queue of requests. Resolves with whether the last one succeeded. */
  #last: Promise<boolean> = Promise.resolve(true)
  /** The number of requests in that queue. */
  #running = 0
  /** Set by `discard`. */
  #isEnded = false
  /** True while an edit that renumbers panels or rows is pending. New edits are ignored meanwhile. */
  #arePathsChanging = false

  constructor(uid: string, onChange: () => void) {
    this.#uid = uid
    this.#onChange = onChange
  }

  get isBusy(): boolean {
    return this.#running > 0 || this.#typed.length > 0
  }

  get isChanged(): boolean {
    return !this.#isEnded && (this.#typed.length > 0 || (this.data !== null && this.data.version !== this.base))
  }

  get canUndo(): boolean {
    return this.#undoSteps.length > 0
  }

  /** Continues with the text that this tab has kept, or else with the saved one. */
  load(): void {
    this.#enqueue(async () => {
      const kept = JSON.parse(keptDraft(this.#key) ?? 'null') as Readonly<{ base: string; text: string }> | null
      const data = await drafted(kept?.text ?? (await sourceOf(this.#uid)))
      this.base = kept?.base ?? data.version
      return data
    })
  }

  /** Ends the draft, and drops the text that this tab has kept. */
  discard(): void {
    this.#typed = []
    this.#isEnded = true
    keepDraft(this.#key, null)
  }

  /** Sends an edit when the user pauses. */
  type(edit: DashboardEdit): void {
    if (this.#arePathsChanging) return
    this.#typed = [...this.#typed.filter((one) => targetOf(one) !== targetOf(edit)), edit]
    window.clearTimeout(this.#timer)
    this.#timer = window.setTimeout(() => this.#flush(), typingPauseMs)
    this.#onChange()
  }

  /** Sends an edit at once. */
  apply(edit: DashboardEdit): void {
    // The second click of a double click would delete the next panel
    if (this.#arePathsChanging) return
    this.#arePathsChanging = changesPaths(edit)
    this.#typed.push(edit)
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
    this.#enqueue(() => drafted(this.data!.text, [], path))
  }

  /** Replaces the whole text. Of several texts that are waiting, only the last is sent. */
  replace(text: string): void {
    this.#flush()
    this.#replacement = text
    this.#enqueue(async () => (this.#replacement === text ? this.#undoable(drafted(text)) : this.data!))
  }

  undo(): void {
    this.#flush()
    this.#enqueue(async () => {
      const data = await drafted(this.#undoSteps.at(-1) ?? this.data!.text, [], this.data!.panel?.path)
      this.#undoSteps.pop()
      return data
    })
  }

  /** Sends all edits and waits for the pending requests. Resolves with false if the last of them fails. */
  async settled(): Promise<boolean> {
    this.#flush()
    return this.#running === 0 || this.#last
  }

  get #key(): string {
    return `dashboard ${this.#uid}`
  }

  #flush(): void {
    const edits = this.#typed
    this.#typed = []
    if (edits.length > 0) this.#enqueue(() => this.#send(edits))
  }

  async #send(edits: readonly DashboardEdit[]): Promise<DraftData> {
    try {
      return await this.#undoable(drafted(this.data!.text, edits, this.data!.panel?.path))
    } catch (thrown) {
      // The fields still show these edits, so the next edit or a save sends them again
      if (isTransient(thrown)) this.#typed = [...edits.filter((edit) => !changesPaths(edit)), ...this.#typed]
      throw thrown
    } finally {
      if (edits.some(changesPaths)) this.#arePathsChanging = false
    }
  }

  /** Keeps the current text for `undo`, if the request changes it. */
  async #undoable(request: Promise<DraftData>): Promise<DraftData> {
    const data = await request
    if (data.version !== this.data!.version) this.#undoSteps.push(this.data!.text)
    if (this.#undoSteps.length > undoStepsMax) this.#undoSteps.shift()
    return data
  }

  /** Runs `step` after all earlier requests. Its result becomes `data`, and is kept in the tab if it is unsaved. */
  #enqueue(step: () => Promise<DraftData>): void {
    this.#running++
    this.#onChange()
    this.#last = this.#last.then(async () => {
      try {
        this.data = await step()
        this.problem = ''
        keepDraft(this.#key, this.isChanged ? JSON.stringify({ base: this.base, text: this.data.text }) : null)
      } catch (thrown) {
        this.problem = messageOf(thrown)
      }
      this.#running--
      this.#onChange()
      return this.problem === ''
    })
  }
}
