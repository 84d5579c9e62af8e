// The dialog that posts a note on the status page, or updates or ends an open one.
import { manualTopics } from '../../../../../protocols/http/manual-topics.ts'
import { statusPageLimits, type StatusNote } from '../../../../../protocols/http/availability/status-page.ts'
import { useForm } from '../../browser/drafts.ts'
import { Notice } from '../../design/notice.tsx'
import { ChangeDialog } from './change-dialog.tsx'
import { changePage, type SetupProps } from './requests.ts'
import styles from './status-page.module.css'

type Props = SetupProps &
  Readonly<{
    /** Null for a new note. */
    note: StatusNote | null
    /** The ids of the services that a new note concerns at first. */
    concerned?: readonly string[]
    close: () => void
  }>

export function NoteDialog({ setup, note, concerned = [], changed, close }: Props) {
  const initial = { text: '', services: concerned, endsNote: false }
  const [{ text, services, endsNote }, change, discard] = useForm(`status note ${note?.id ?? ''}`, initial)
  const toggle = (id: string): void =>
    change({ services: services.includes(id) ? services.filter((other) => other !== id) : [...services, id] })

  const send = (): Promise<unknown> =>
    note === null
      ? changePage('notes', { text, service: services })
      : changePage(endsNote ? 'notes/end' : 'notes/update', { text, note: note.id })
  const discardAndClose = (): void => {
    discard()
    close()
  }
  const failure = setup.publications.find(({ problem }) => problem !== null)?.problem
  return (
    <ChangeDialog
      title={note === null ? 'Post a public note' : 'Update the public note'}
      action={endsNote ? 'Post and end' : 'Post'}
      {...{ send, changed }}
      close={discardAndClose}
    >
      {failure && <Notice manual={manualTopics.statusPage}>The note may not be seen: {failure}</Notice>}
      {note !== null && <p class={styles.quoted}>{note.updates.at(-1)!.text}</p>}
      <label>
        Text, for everybody to read
        <textarea
          class={styles.noteInput}
          rows={4}
          required={!endsNote}
          maxLength={statusPageLimits.noteLengthMax}
          placeholder={endsNote ? 'This is resolved.' : 'We are investigating.'}
          value={text}
          onInput={(event) => change({ text: event.currentTarget.value })}
        />
      </label>
      {note !== null && (
        <label>
          <input type="checkbox" checked={endsNote} onChange={() => change({ endsNote: !endsNote })} />
          It is resolved: end the note
        </label>
      )}
      {note === null && setup.services.length > 0 && (
        <fieldset class={styles.choices}>
          <legend>It concerns</legend>
          {setup.services.map(({ id, name }) => (
            <label key={id}>
              <input type="checkbox" checked={services.includes(id)} onChange={() => toggle(id)} />
              {name}
            </label>
          ))}
        </fieldset>
      )}
    </ChangeDialog>
  )
}
