// /dashboards: all dashboards of this server by folder, with filters for titles and tags.
import { Boxes, Folder, LayoutDashboard, Plus, SearchX, Star, Trash2, Upload } from 'lucide'
import { useState } from 'preact/hooks'
import type { DashboardList, ListedDashboard } from '../../../../protocols/http/dashboards/dashboards.ts'
import type { WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { go, useChoices, useParameter } from '../navigation/address.ts'
import { editsDashboards, useFlags } from '../server/flags.ts'
import { useLaterIf } from '../navigation/later.ts'
import { useApi } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter } from '../design/choices.tsx'
import { matches, countText } from '../text.ts'
import { SwitchedOff } from '../parts/switched-off.tsx'
import { Summary } from '../design/disclosure.tsx'
import { Empty } from '../design/empty.tsx'
import { Icon } from '../design/icon.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { remember, remembered } from '../browser/remembered.ts'
import { combined, tag as expressionTag } from './overview/combined-query.ts'
import styles from './dashboards/dashboard-list.module.css'

const tagsMax = 12
const tagLengthMax = 60
const tagsPerEntryMax = 6
const problemsMax = 500

/** Whether the server has generated the dashboard from the metrics of a job. */
const isOfJob = ({ uid }: ListedDashboard): boolean => uid.startsWith('job:')
// A failed probe also counts as down. For a probed site, `up` only says that the blackbox exporter responds
const healthQuery = combined({
  all: 'count by (job) (up)',
  down: 'count by (job) (up == 0 or up and on (job, instance) probe_success == 0)',
})

type Health = Readonly<{ all: number; down: number }>

/** For each job, the number of its targets and of those that are down, by the uid of its dashboard. */
function useJobHealth(isWanted: boolean): ReadonlyMap<string, Health> {
  const { answer } = useApi<Readonly<{ result: readonly WireSeries[] }>>('api/v1/query', {
    parameters: { query: healthQuery },
    everyMs: 30_000,
    isEnabled: isWanted,
  })
  // `combined` has joined both expressions into one query. The label `expressionTag` says which one a series comes from
  const byUid = Map.groupBy(answer?.data.result ?? [], ({ metric }) => `job:${metric['job']}`)
  const health = new Map<string, Health>()
  for (const [uid, jobSeries] of byUid) {
    const countOf = (expressionName: keyof Health): number => {
      const series = jobSeries.find(({ metric }) => metric[expressionTag] === expressionName)
      const [, count = 0] = series?.value ?? []
      return Number(count)
    }
    health.set(uid, { all: countOf('all'), down: countOf('down') })
  }
  return health
}

/** The uids of the dashboards that the user has starred in this browser. */
function useStars(): [readonly string[], (uid: string) => void] {
  const readStars = (): string[] => remembered('stars')?.split('\n') ?? []
  const [stars, setStars] = useState(readStars)
  const toggle = (uid: string): void => {
    // Another tab may have changed the stars
    const others = readStars().filter((other) => other !== uid)
    const next = stars.includes(uid) ? others : [...others, uid]
    remember('stars', next.join('\n') || null)
    setStars(next)
  }
  return [stars, toggle]
}

/** Users' own dashboards come first, then the built-in ones (`isOwn`), and the many generated ones of jobs last. */
function folderRank(dashboards: readonly ListedDashboard[]): number {
  let rank = 0
  if (dashboards.every(({ isOwn }) => isOwn)) rank++
  if (dashboards.every(isOfJob)) rank++
  return rank
}

export default function DashboardsPage() {
  const [search, setSearch] = useParameter('search')
  const [tags, toggleTag] = useChoices('tag')
  const { answer } = useApi<DashboardList>('api/promhive/dashboards', { everyMs: 30_000 })
  const mayEdit = editsDashboards(useFlags())

  const allDashboards = answer?.data.dashboards ?? []
  const searched = allDashboards.filter((dashboard) =>
    matches(search, `${dashboard.title} ${dashboard.folder} ${dashboard.tags.join(' ')}`),
  )
  const shownDashboards = searched.filter((dashboard) => tags.every((tag) => dashboard.tags.includes(tag)))

  const tagUses = searched.flatMap((dashboard) => dashboard.tags)
  const chips = [...Map.groupBy(tagUses, (tag) => tag)]
    .map(([tag, uses]) => ({ value: tag, name: tag.slice(0, tagLengthMax), count: uses.length }))
    .sort((a, b) => b.count - a.count)

  const folders = [...Map.groupBy(shownDashboards, ({ folder }) => folder)].sort(
    ([nameA, dashboardsA], [nameB, dashboardsB]) =>
      folderRank(dashboardsA) - folderRank(dashboardsB) || nameA.localeCompare(nameB),
  )
  const health = useJobHealth(allDashboards.some(isOfJob))
  const [stars, toggleStar] = useStars()
  const starred = shownDashboards.filter(({ uid }) => stars.includes(uid))

  const renderEntries = (dashboards: readonly ListedDashboard[]) => (
    <ul>
      {dashboards
        .toSorted((a, b) => a.title.localeCompare(b.title))
        .map((dashboard) => (
          <Entry
            key={dashboard.uid}
            dashboard={dashboard}
            health={health.get(dashboard.uid)}
            isStarred={stars.includes(dashboard.uid)}
            toggleStar={toggleStar}
          />
        ))}
    </ul>
  )
  const problems = answer?.data.problems ?? []
  return (
    <>
      <PageHeader title="Dashboards">
        {mayEdit && <DeletedButton />}
        {mayEdit && <CreateButtons />}
      </PageHeader>
      <div class="bar" data-undimmed>
        <Filter
          value={search}
          set={setSearch}
          what="dashboards by title, folder or tag"
          placeholder="Filter by title, folder or tag"
        />
        {(chips.length > 1 || tags.length > 0) && (
          <Chips
            chips={chips.filter(({ value }, i) => i < tagsMax || tags.includes(value))}
            chosen={tags}
            choose={toggleTag}
          />
        )}
      </div>
      {problems.length > 0 && <Problems problems={problems} />}
      {starred.length > 0 && (
        <section class={styles.folder}>
          <h2>
            <Icon of={Star} /> Starred <small>{countText(starred.length)}</small>
          </h2>
          {renderEntries(starred)}
        </section>
      )}
      {folders.map(([folder, dashboards]) => (
        <section key={folder} class={styles.folder}>
          {(folder !== '' || folders.length > 1 || starred.length > 0) && (
            <h2>
              <Icon of={Folder} /> {folder || 'General'} <small>{countText(dashboards.length)}</small>
            </h2>
          )}
          {renderEntries(dashboards)}
        </section>
      ))}
      {answer !== null &&
        shownDashboards.length === 0 &&
        (allDashboards.length === 0 ? (
          <Empty icon={LayoutDashboard} title="No dashboards yet">
            Start the server with <code>--web.dashboards</code> to read a directory of Grafana dashboards.
          </Empty>
        ) : (
          <Empty icon={SearchX} title="No dashboard matches the filter">
            <Button onClick={() => go('dashboards')}>Show all</Button>
          </Empty>
        ))}
      <SwitchedOff feature="Editing dashboards" />
    </>
  )
}

const Problems = ({ problems }: Pick<DashboardList, 'problems'>) => (
  <Notice>
    <details>
      <Summary>
        {countText(problems.length)} {problems.length === 1 ? 'file' : 'files'} with problems
      </Summary>
      <ul>
        {problems.slice(0, problemsMax).map(({ file, problem }, i) => (
          <li key={i}>
            <b>{file}</b>: {problem}
          </li>
        ))}
      </ul>
    </details>
  </Notice>
)

function DeletedButton() {
  const [isOpen, setOpen] = useState(false)
  const Dialog = useLaterIf(
    isOpen,
    async () => (await import('../dashboard/editing/deleted-dashboards.tsx')).DeletedDashboards,
  )
  return (
    <>
      <Button kind="plain" icon={Trash2} onClick={() => setOpen(true)}>
        Deleted
      </Button>
      {isOpen && Dialog !== null && <Dialog close={() => setOpen(false)} />}
    </>
  )
}

function CreateButtons() {
  const [openDialog, setOpenDialog] = useState<'NewDashboard' | 'ImportDashboard' | null>(null)
  const dialogs = useLaterIf(openDialog !== null, () => import('../dashboard/editing/create.tsx'))
  const Dialog = openDialog === null ? undefined : dialogs?.[openDialog]
  return (
    <>
      <Button icon={Upload} onClick={() => setOpenDialog('ImportDashboard')}>
        Import
      </Button>
      <Button kind="primary" icon={Plus} onClick={() => setOpenDialog('NewDashboard')}>
        New dashboard
      </Button>
      {Dialog !== undefined && <Dialog close={() => setOpenDialog(null)} />}
    </>
  )
}

const JobHealth = ({ all, down }: Health) => (
  <State of={down > 0 ? 'bad' : 'good'}>
    {countText(down > 0 ? down : all)} of {countText(all)} {all === 1 ? 'target' : 'targets'} {down > 0 ? 'down' : 'up'}
  </State>
)

/** Such as `10 of 12 panels · linux, node`. */
function description(dashboard: ListedDashboard): string {
  if (isOfJob(dashboard)) return 'Generated from its metrics'

  // `drawn` counts the panels that this application can draw
  const { tags, panels, drawn } = dashboard
  const count = drawn === panels ? panels : `${drawn} of ${panels}`
  const size = `${count} ${panels === 1 ? 'panel' : 'panels'}`
  return tags.length === 0 ? size : `${size} · ${tags.slice(0, tagsPerEntryMax).join(', ')}`
}

type EntryProps = Readonly<{
  dashboard: ListedDashboard
  health: Health | undefined
  isStarred: boolean
  toggleStar: (uid: string) => void
}>

function Entry({ dashboard, health, isStarred, toggleStar }: EntryProps) {
  const { uid, title } = dashboard
  return (
    <li class={styles.entry}>
      <Icon of={isOfJob(dashboard) ? Boxes : LayoutDashboard} />
      <a href={`dashboard?${new URLSearchParams({ uid }).toString()}`}>{title}</a>
      <span>{health === undefined ? description(dashboard) : <JobHealth {...health} />}</span>
      <Button
        kind="plain"
        icon={Star}
        label={`Star ${title}`}
        aria-pressed={isStarred}
        onClick={() => toggleStar(uid)}
      />
    </li>
  )
}
