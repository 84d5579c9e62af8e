// Lists and changes the notes of the status page. A note is a text, its updates, and finally its end.
import { statusPageLimits, type StatusNote } from '../../../protocols/http/availability/status-page.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { quote } from '../../core/model/labels.ts'
import { readNoteText, refusal } from './input.ts'
import type { StatusPageRecords, UpdateRecord } from './records.ts'

type Dependencies = Readonly<{ nowMs: () => number; newId: () => string }>

const { notesMax, openNotesMax, updatesPerNoteMax, shownDays } = statusPageLimits
/** Short enough to type. */
const idLength = 8
const defaultEndText = 'This is resolved.'

const isOpen = ({ endedMs }: StatusNote): boolean => endedMs === null

export class Notes {
  readonly #records: StatusPageRecords['updates']
  readonly #deps: Dependencies

  constructor(records: StatusPageRecords['updates'], deps: Dependencies) {
    this.#records = records
    this.#deps = deps
  }

  /** The open notes, and those that have ended lately. The newest comes first. */
  list(): StatusNote[] {
    const updates = this.#records.present().sort((a, b) => a.atMs - b.atMs || (a.id < b.id ? -1 : 1))
    const updatesByNote = Map.groupBy(updates, ({ noteId }) => noteId)
    const noteOf = ({ id, services }: UpdateRecord): StatusNote => {
      const own = updatesByNote.get(id)!
      const endedMs = own.findLast(({ endsNote }) => endsNote)?.atMs ?? null
      return { id, services, endedMs, updates: own.map(({ id, atMs, text }) => ({ id, atMs, text })) }
    }
    const shownSinceMs = this.#deps.nowMs() - shownDays * dayMs
    return updates
      .filter(({ id, noteId }) => id === noteId)
      .map(noteOf)
      .filter(({ endedMs }) => endedMs === null || endedMs > shownSinceMs)
      .reverse()
  }

  /** Posting an open note again changes nothing, so a request can be repeated. */
  post(givenText: string, services: readonly string[]): void {
    const text = readNoteText(givenText)
    const notes = this.list()
    const open = notes.filter(isOpen)
    if (open.some((note) => note.updates[0]!.text === text && String(note.services) === String(services))) return
    if (open.length >= openNotesMax) throw refusal(`${openNotesMax} notes are open, which is the limit: end one first`)

    const ended = notes.filter((note) => !isOpen(note)).sort((a, b) => b.endedMs! - a.endedMs!)
    const keptIds = new Set([...open, ...ended].slice(0, notesMax - 1).map(({ id }) => id))
    const removals = this.#removalsOf(({ noteId }) => !keptIds.has(noteId) && this.#records.get(noteId) !== undefined)

    const id = this.#newId()
    const atMs = Math.floor(this.#deps.nowMs())
    // In one step, because a full disk would end the first of two
    this.#records.saveAll([...removals, { id, noteId: id, atMs, text, services, endsNote: false, isRemoved: false }])
  }

  /** @param id '' for the only open note. */
  update(id: string, givenText: string): void {
    const note = this.#openNote(id)
    const text = readNoteText(givenText)
    if (note.updates.at(-1)!.text === text) return
    if (note.updates.length > updatesPerNoteMax)
      throw refusal(`a note can have at most ${updatesPerNoteMax} updates: end it, and post a new one`)
    this.#append(note, { text, endsNote: false })
  }

  /** @param givenText may be empty. */
  end(id: string, givenText: string): void {
    this.#append(this.#openNote(id), { text: readNoteText(givenText.trim() || defaultEndText), endsNote: true })
  }

  /** Removes a note with all its texts, as if it had never been posted. */
  remove(id: string): void {
    const note = id === '' ? this.#openNote(id) : this.#require(id)
    this.#records.saveAll(this.#removalsOf(({ noteId }) => noteId === note.id))
  }

  #append(note: StatusNote, content: Pick<UpdateRecord, 'text' | 'endsNote'>): void {
    // Keeps the order if this node's clock is behind
    const atMs = Math.max(Math.floor(this.#deps.nowMs()), note.updates.at(-1)!.atMs + 1)
    this.#records.save({ ...content, id: this.#newId(), noteId: note.id, atMs, services: [], isRemoved: false })
  }

  #removalsOf(isRemoved: (update: UpdateRecord) => boolean): UpdateRecord[] {
    const removed = this.#records.present().filter(isRemoved)
    return removed.map((update) => ({ ...update, text: '', services: [], isRemoved: true }))
  }

  #newId(): string {
    const id = this.#deps.newId().slice(0, idLength)
    return this.#records.get(id) === undefined ? id : this.#newId()
  }

  #require(id: string): StatusNote {
    const note = this.list().find((listed) => listed.id === id)
    if (note === undefined) throw refusal(`the status page has no note ${quote(id)}`)
    return note
  }

  #openNote(id: string): StatusNote {
    if (id !== '') {
      const note = this.#require(id)
      if (!isOpen(note)) throw refusal(`the note ${id} has ended: post a new one`)
      return note
    }
    const open = this.list().filter(isOpen)
    if (open.length === 0) throw refusal('the status page has no open note')
    if (open.length > 1) throw refusal(`several notes are open, so name one: ${open.map(({ id }) => id).join(', ')}`)
    return open[0]!
  }
}
