// The dialog that lists deleted dashboards, and restores one by saving its last version again.
import { useState } from 'preact/hooks'
import type { DeletedDashboard } from '../../../../../protocols/http/dashboards/edits.ts'
import { Button } from '../../design/button.tsx'
import { Dialog } from '../../design/dialog.tsx'
import { List } from '../../design/list.tsx'
import { Problem } from '../../design/notice.tsx'
import { goTo } from '../../navigation/address.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { useApiState } from '../../server/load.ts'
import { clockText } from '../../text.ts'
import styles from './editing-sheet.module.css'
import { dashboardLink, fetchEarlierSource, messageOf, save } from './requests.ts'

export function DeletedDashboards({ close }: Readonly<{ close: () => void }>) {
  const loaded = useApiState<readonly DeletedDashboard[]>('api/promhive/dashboard/deleted', { everyMs: 30_000 })
  const [isRestoring, setRestoring] = useState(false)
  const [problem, setProblem] = useState('')

  const restore = async ({ uid, version }: DeletedDashboard): Promise<void> => {
    setRestoring(true)
    try {
      const noCurrentVersion = null
      await save(uid, await fetchEarlierSource(uid, version), noCurrentVersion)
      goTo(dashboardLink(uid))
    } catch (thrown) {
      setProblem(messageOf(thrown))
      setRestoring(false)
      loaded.again()
    }
  }

  return (
    <Dialog title="Deleted dashboards" close={close}>
      <LoadBoundary of={[loaded]} />
      <Problem text={problem} />
      {loaded.answer?.data.length === 0 && <p class="hint">There is no dashboard to restore.</p>}
      <List>
        {loaded.answer?.data.map((deleted) => (
          <li key={deleted.uid} class={styles.version}>
            <span class="name">
              <b>{deleted.title}</b>{' '}
              <span class="quiet small">
                deleted {clockText(deleted.timeMs)}
                {deleted.author !== '' && ` by ${deleted.author}`}
              </span>
            </span>
            <Button
              isSmall
              class="push"
              aria-label={`Restore ${deleted.title}`}
              disabled={isRestoring}
              onClick={() => void restore(deleted)}
            >
              Restore
            </Button>
          </li>
        ))}
      </List>
    </Dialog>
  )
}
