// The settings of a whole dashboard: title, tags, folder, time range, variables, and its earlier versions.
import { Download, Trash2 } from 'lucide'
import { useState } from 'preact/hooks'
import type { VersionData } from '../../../../../protocols/http/dashboards/edits.ts'
import type { DashboardData, DashboardList } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { useApi, useApiState } from '../../server/load.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { timeText } from '../../text.ts'
import type { Draft } from './draft.ts'
import styles from './editing-sheet.module.css'
import { ChoiceField, JsonField, TextField } from './fields.tsx'
import { fetchEarlierSource, messageOf, remove } from './requests.ts'
import { Actions, Sheet, type SheetProps } from './sheet.tsx'
import { download } from '../../browser/download.ts'
import { goTo, useAddress } from '../../navigation/address.ts'
import { Sure } from '../../parts/sure.tsx'
import { List } from '../../design/list.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { nowMs } from '../../server/clock.ts'
import { calendarRanges, rangeText } from '../../time/range-text.ts'
import { Variables } from './settings/variables.tsx'

export function DashboardSheet({
  uid,
  draft,
  data: { dashboard, text },
  close,
}: SheetProps & Readonly<{ uid: string }>) {
  /** Whether the confirmation dialog, `Sure`, is open. */
  const [isDeleting, setDeleting] = useState(false)
  const [problem, setProblem] = useState('')
  const deleteDashboard = (): void =>
    void remove(uid, draft.base).then(
      () => {
        draft.discard()
        goTo('dashboards')
      },
      (thrown: unknown) => setProblem(messageOf(thrown)),
    )

  const tabs = {
    Dashboard: (
      <>
        <DashboardSettings draft={draft} dashboard={dashboard} uid={uid} />
        <Problem text={problem} />
        <Actions>
          <Button icon={Download} onClick={() => download(text, 'application/json', `${uid}.json`)}>
            Download
          </Button>
          <Button kind="danger" icon={Trash2} onClick={() => setDeleting(true)}>
            Delete the dashboard
          </Button>
        </Actions>
        {isDeleting && (
          <Sure action="Delete" act={deleteDashboard} close={() => setDeleting(false)}>
            Delete the dashboard {dashboard.title} for everybody? It can be restored from the list of dashboards.
          </Sure>
        )}
      </>
    ),
    Versions: <Versions draft={draft} uid={uid} />,
    // Browsers remove the carriage returns from the text of a field, so they are restored if the file had them
    JSON: (
      <JsonField
        label="JSON of the dashboard"
        value={text}
        hasFailed={draft.problem !== ''}
        isBusy={draft.isBusy}
        set={(json) => draft.replace(text.includes('\r\n') ? json.replace(/\r?\n/g, '\r\n') : json)}
      />
    ),
  }
  return <Sheet label="Settings of the dashboard" tabs={tabs} close={close} />
}

function DashboardSettings({
  draft,
  dashboard,
  uid,
}: Readonly<{ draft: Draft; dashboard: DashboardData; uid: string }>) {
  const { isBusy } = draft
  const setTags = (text: string): void => {
    const tags = text.split(',').map((tag) => tag.trim())
    draft.type({ kind: 'dashboard', tags: tags.filter((tag) => tag !== '') })
  }
  return (
    <>
      <TextField
        label="Title"
        value={dashboard.title}
        isBusy={isBusy}
        set={(title) => draft.type({ kind: 'dashboard', title })}
      />
      <TextField
        label="Tags"
        placeholder="Separated by commas"
        value={dashboard.tags.join(', ')}
        isBusy={isBusy}
        set={setTags}
      />
      <Folder draft={draft} folder={dashboard.folder} uid={uid} />
      <DefaultRange draft={draft} dashboard={dashboard} />
      <Variables draft={draft} variables={dashboard.variables} />
    </>
  )
}

/** Suggests the folders of the other dashboards of the same owner. */
function Folder({ draft, folder, uid }: Readonly<{ draft: Draft; folder: string; uid: string }>) {
  const dashboards = useApi<DashboardList>('api/promhive/dashboards').answer?.data.dashboards ?? []
  const tenant = dashboards.find((dashboard) => dashboard.uid === uid)?.tenant
  // In the list, a tenant's folders begin with the tenant's name
  const prefixLength = tenant === undefined ? 0 : `${tenant}/`.length
  const folders = dashboards
    .filter((dashboard) => dashboard.tenant === tenant)
    .map((dashboard) => dashboard.folder.slice(prefixLength))
  return (
    <>
      <TextField
        label="Folder"
        list="folders"
        placeholder="That of its file"
        value={folder}
        isBusy={draft.isBusy}
        set={(next) => draft.type({ kind: 'dashboard', folder: next })}
      />
      <datalist id="folders">
        {[...new Set(folders)].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  )
}

const usualRanges = ['5m', '15m', '1h', '3h', '6h', '12h', '24h', '7d', '30d', '90d'].map((length) => ({
  from: `now-${length}`,
  to: 'now',
}))

/**
 * Chooses the time range with which the dashboard opens. The page's current range is among the options, so the time
 * picker can supply a range that is not listed.
 */
function DefaultRange({ draft, dashboard: { from, to } }: Readonly<{ draft: Draft; dashboard: DashboardData }>) {
  const { parameters } = useAddress()
  // The address has absolute times as ms since 1970, but a dashboard's file has them as ISO dates
  const timeInAddress = (name: string): string | undefined =>
    parameters.get(name)?.replace(/^\d{10,14}$/, (ms) => new Date(Number(ms)).toISOString())

  const offered = [
    ...usualRanges,
    ...Object.values(calendarRanges),
    { from, to },
    { from: timeInAddress('from') ?? from, to: timeInAddress('to') ?? to },
  ]
  const ranges = new Map(offered.map((range) => [`${range.from} ${range.to}`, range]))
  return (
    <ChoiceField
      label="Opens with"
      value={`${from} ${to}`}
      options={Array.from(ranges, ([key, range]) => [key, rangeText(range, nowMs())])}
      isBusy={draft.isBusy}
      set={(key) => draft.apply({ kind: 'dashboard', time: ranges.get(key) })}
    />
  )
}

/** The `version` of an entry that records a deletion. */
const deletion = ''

/** Loading a version is an edit like any other: it is shown, and can be saved or undone. */
function Versions({ draft, uid }: Readonly<{ draft: Draft; uid: string }>) {
  const loaded = useApiState<readonly VersionData[]>('api/promhive/dashboard/versions', { parameters: { uid } })
  const { answer } = loaded
  const [failure, setFailure] = useState('')
  const load = (version: string): void =>
    void fetchEarlierSource(uid, version).then(
      (text) => draft.replace(text),
      (thrown: unknown) => setFailure(messageOf(thrown)),
    )
  return (
    <>
      <LoadBoundary of={[loaded]} />
      <Problem text={failure} />
      {answer?.data.length === 0 && <p class="hint">This dashboard has not been saved here yet.</p>}
      <List>
        {answer?.data.map(({ version, author, isFromFile, timeMs }, i) => (
          <li key={i} class={styles.version}>
            <span class="name">
              {timeText(timeMs)} <b>{isFromFile ? 'found in the file' : author}</b>
            </span>
            {version === deletion || version === draft.data?.version ? (
              <span class="quiet push">{version === deletion ? 'deleted' : 'shown'}</span>
            ) : (
              <Button
                isSmall
                class="push"
                aria-label={`Load the version of ${timeText(timeMs)}`}
                onClick={() => load(version)}
              >
                Load
              </Button>
            )}
          </li>
        ))}
      </List>
    </>
  )
}
