// /status-page: sets up the public status page, and posts its notes.
import { ExternalLink } from 'lucide'
import { LinkButton } from '../design/button.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { may } from '../server/caller.ts'
import { useApi } from '../server/load.ts'
import type { StatusPageSetup } from '../../../../protocols/http/availability/status-page.ts'
import { Appearance } from './status-page/appearance.tsx'
import { Destinations } from './status-page/destinations.tsx'
import { NoteList } from './status-page/note-list.tsx'
import { setupApi } from './status-page/requests.ts'
import { ServiceList } from './status-page/service-list.tsx'

const pollEveryMs = 5_000

export default function StatusPagePage() {
  const { answer, again: changed } = useApi<StatusPageSetup>(setupApi, { everyMs: pollEveryMs })
  const setup = answer?.data
  return (
    <>
      <PageHeader
        title="Status page"
        aside={setup && <PublicState setup={setup} />}
        about="A public page for your customers. It shows only the names and notes that you enter here."
      >
        <LinkButton icon={ExternalLink} href={`${setupApi}/preview`} target="_blank" rel="noopener">
          Preview
        </LinkButton>
      </PageHeader>
      {setup !== undefined && (
        <>
          {setup.warnings.map((text) => (
            <Notice key={text}>{text}</Notice>
          ))}
          {!setup.maySetUp && may('admin') && (
            <Notice kind="info">To change the page, start the server with --web.enable-target-editing.</Notice>
          )}
          {(setup.publications.length > 0 || setup.notes.length > 0) && <NoteList {...{ setup, changed }} />}
          <ServiceList {...{ setup, changed }} />
          <Destinations {...{ setup, changed }} />
          {setup.maySetUp && <Appearance {...{ setup, changed }} />}
        </>
      )}
    </>
  )
}

function PublicState({ setup: { publications } }: { setup: StatusPageSetup }) {
  if (publications.length === 0) return <State of="off" isBadge children="not public" />
  const isFailing = publications.some(({ problem }) => problem !== null)
  return <State of={isFailing ? 'bad' : 'good'} isBadge children={isFailing ? 'publishing fails' : 'public'} />
}
