// The button on the page of an alert or an incident that posts a note on the status page, or updates the open one.
import { MessageSquareText } from 'lucide'
import { useState } from 'preact/hooks'
import type { StatusPageSetup } from '../../../../../protocols/http/availability/status-page.ts'
import { Button } from '../../design/button.tsx'
import { isTrial } from '../../navigation/address.ts'
import { isTenant, may } from '../../server/caller.ts'
import { useApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'
import { NoteDialog } from './note-dialog.tsx'
import { setupApi } from './requests.ts'

/** Shows nothing unless the page is public. */
export function NoteButton({ labels }: { labels: LabelSet }) {
  const [isOpen, setOpen] = useState(false)
  const { answer, again } = useApi<StatusPageSetup>(setupApi, {
    isEnabled: may('silence') && !isTenant && !isTrial,
  })
  const setup = answer?.data
  if (setup === undefined || !setup.mayPostNotes || setup.publications.length === 0) return null

  const concerned = setup.services
    .filter(({ checks }) =>
      checks.some(({ job, instance }) => job === labels['job'] && instance === labels['instance']),
    )
    .map(({ id }) => id)
  const note = setup.notes.find(
    ({ endedMs, services }) =>
      endedMs === null && (services.length === 0 || services.some((id) => concerned.includes(id))),
  )
  const open = (): void => {
    // Somebody else may have posted a note since this page was loaded
    again()
    setOpen(true)
  }
  return (
    <>
      <Button icon={MessageSquareText} onClick={open}>
        {note === undefined ? 'Post a note' : 'Update the note'}
      </Button>
      {isOpen && (
        <NoteDialog {...{ setup, concerned }} note={note ?? null} changed={again} close={() => setOpen(false)} />
      )}
    </>
  )
}
