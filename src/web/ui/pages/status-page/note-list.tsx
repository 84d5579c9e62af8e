// The open and the latest notes of the status page.
import { MessageSquareText, Trash2 } from 'lucide'
import { useState } from 'preact/hooks'
import type { StatusNote } from '../../../../../protocols/http/availability/status-page.ts'
import { Button } from '../../design/button.tsx'
import { List } from '../../design/list.tsx'
import { Problem } from '../../design/notice.tsx'
import { State } from '../../design/state.tsx'
import { useFirst } from '../../parts/fold-card.tsx'
import { Sure } from '../../parts/sure.tsx'
import { timeText } from '../../text.ts'
import { useChange } from '../rules/use-change.ts'
import { NoteDialog } from './note-dialog.tsx'
import { changePage, type SetupProps } from './requests.ts'
import styles from './status-page.module.css'

const endedNotesShown = 3
const notesPerClick = 20

export function NoteList({ setup, changed }: SetupProps) {
  const [edited, setEdited] = useState<Readonly<{ note: StatusNote | null }> | null>(null)
  const [toRemove, setToRemove] = useState<StatusNote | null>(null)
  const { problem, run } = useChange()
  const open = setup.notes.filter(({ endedMs }) => endedMs === null)
  const ended = setup.notes.filter(({ endedMs }) => endedMs !== null)
  const [shownEnded, showMoreButton] = useFirst(ended, endedNotesShown, notesPerClick)
  const remove = ({ id }: StatusNote): void =>
    run(async () => void (await changePage('notes/remove', { note: id }).finally(changed)))

  const row = (note: StatusNote) => {
    const isOpen = note.endedMs === null
    const { atMs, text } = isOpen ? note.updates.at(-1)! : note.updates[0]!
    const names = setup.services.filter(({ id }) => note.services.includes(id)).map(({ name }) => name)
    return (
      <li key={note.id} data-state={isOpen ? 'warning' : undefined}>
        <span>
          <State of={isOpen ? 'warning' : 'off'} isBadge children={isOpen ? 'open' : 'ended'} />
        </span>
        <span class={styles.about}>
          {text} <span class={styles.detail}>{[timeText(atMs), ...names].join(', ')}</span>
        </span>
        {setup.mayPostNotes && (
          <span class={styles.actions}>
            {isOpen && <Button onClick={() => setEdited({ note })}>Update or end</Button>}
            <Button kind="plain" icon={Trash2} label="Remove the note" onClick={() => setToRemove(note)} />
          </span>
        )}
      </li>
    )
  }
  return (
    <section>
      <div class={styles.heading}>
        <h2>Notes</h2>
        {setup.mayPostNotes && (
          <Button icon={MessageSquareText} onClick={() => setEdited({ note: null })}>
            Post a note
          </Button>
        )}
      </div>
      <Problem text={problem} />
      {setup.notes.length === 0 ? (
        <p class="hint">During an outage, tell your customers what you know.</p>
      ) : (
        <List class={styles.list}>{[...open, ...shownEnded].map(row)}</List>
      )}
      {showMoreButton !== null && <p>{showMoreButton}</p>}
      {edited !== null && <NoteDialog {...{ setup, changed }} note={edited.note} close={() => setEdited(null)} />}
      {toRemove !== null && (
        <Sure action="Remove" act={() => remove(toRemove)} close={() => setToRemove(null)}>
          The note and its updates will vanish from the page. If the problem is over, end the note instead.
        </Sure>
      )}
    </section>
  )
}
