// /dashboards: all dashboards of this server by folder, with filters for titles and tags.
import { Boxes, Folder, LayoutDashboard, Plus, SearchX, Star, Upload } from 'lucide'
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
  const valueOf = (some: readonly WireSeries[], name: string): number =>
    Number(some.find(({ metric }) => metric[expressionTag] === name)?.value?.[1] ?? 0)
  return new Map(Array.from(byUid, ([uid, some]) => [uid, { all: valueOf(some, 'all'), down: valueOf(some, 'down') }]))
}

/** The uids of the dashboards that the user has starred in this browser. */
function useStars(): [readonly string[], (uid: string) => void] {
  const stored = (): string[] => remembered('stars')?.split('\n') ?? []
  const [stars, setStars] = useState(stored)
  const toggle = (uid: string): void => {
    // Another tab may have changed the stars
    const next = [...stored().filter((one) => one !== uid), ...(stars.includes(uid) ? [] : [uid])]
    remember('stars', next.join('\n') || null)
    setStars(next)
  }
  return [stars, toggle]
}

export default function DashboardsPage() {
  const [search, setSearch] = useParameter('search')
  const [tags, toggleTag] = useChoices('tag')
  const { answer } = useApi<DashboardList>('api/promhive/dashboards', { everyMs: 30_000 })
  const mayEdit = editsDashboards(useFlags())
  const all = answer?.data.dashboards ?? []
  const found = all.filter((one) => matches(search, `${one.title} ${one.folder} ${one.tags.join(' ')}`))
  const shown = found.filter((one) => tags.every((tag) => one.tags.includes(tag)))
  const counts = Map.groupBy(
    found.flatMap((one) => one.tags),
    (tag) => tag,
  )
  const chips = [...counts]
    .map(([value, some]) => ({ value, name: value.slice(0, 60), count: some.length }))
    .sort((a, b) => b.count - a.count)
  // Users' own dashboards come first, and the many generated ones of jobs last.
  // `isOwn` marks the built-in dashboards
  const rankOf = (some: readonly ListedDashboard[]): number =>
    Number(some.every(({ isOwn }) => isOwn)) + Number(some.every(isOfJob))
  const folders = [...Map.groupBy(shown, ({ folder }) => folder)].sort(
    ([a, inA], [b, inB]) => rankOf(inA) - rankOf(inB) || a.localeCompare(b),
  )
  const health = useJobHealth(all.some(isOfJob))
  const [stars, toggleStar] = useStars()
  const starred = shown.filter(({ uid }) => stars.includes(uid))
  const entries = (some: readonly ListedDashboard[]) => (
    <ul>
      {some
        .toSorted((a, b) => a.title.localeCompare(b.title))
        .map((one) => (
          <Entry
            key={one.uid}
            dashboard={one}
            health={health.get(one.uid)}
            isStarred={stars.includes(one.uid)}
            toggleStar={toggleStar}
          />
        ))}
    </ul>
  )
  const problems = answer?.data.problems ?? []
  return (
    <>
      <PageHeader title="Dashboards">{mayEdit && <Create />}</PageHeader>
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
          {entries(starred)}
        </section>
      )}
      {folders.map(([folder, some]) => (
        <section key={folder} class={styles.folder}>
          {(folder !== '' || folders.length > 1 || starred.length > 0) && (
            <h2>
              <Icon of={Folder} /> {folder || 'General'} <small>{countText(some.length)}</small>
            </h2>
          )}
          {entries(some)}
        </section>
      ))}
      {answer !== null &&
        shown.length === 0 &&
        (all.length === 0 ? (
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
        {problems.slice(0, 500).map(({ file, problem }, i) => (
          <li key={i}>
            <b>{file}</b>: {problem}
          </li>
        ))}
      </ul>
    </details>
  </Notice>
)

function Create() {
  const [wanted, setWanted] = useState<'NewDashboard' | 'ImportDashboard' | null>(null)
  const dialogs = useLaterIf(wanted !== null, () => import('../dashboard/editing/create.tsx'))
  const Dialog = wanted === null ? undefined : dialogs?.[wanted]
  return (
    <>
      <Button icon={Upload} onClick={() => setWanted('ImportDashboard')}>
        Import
      </Button>
      <Button kind="primary" icon={Plus} onClick={() => setWanted('NewDashboard')}>
        New dashboard
      </Button>
      {Dialog !== undefined && <Dialog close={() => setWanted(null)} />}
    </>
  )
}

const JobHealth = ({ all, down }: Health) => (
  <State of={down > 0 ? 'bad' : 'good'}>
    {countText(down > 0 ? down : all)} of {countText(all)} {all === 1 ? 'target' : 'targets'} {down > 0 ? 'down' : 'up'}
  </State>
)

type EntryProps = Readonly<{
  dashboard: ListedDashboard
  health: Health | undefined
  isStarred: boolean
  toggleStar: (uid: string) => void
}>

function Entry({ dashboard, health, isStarred, toggleStar }: EntryProps) {
  const { uid, title, tags, panels, drawn } = dashboard
  // `drawn` counts the panels that this application can draw
  const size = `${drawn === panels ? '' : `${drawn} of `}${panels} ${panels === 1 ? 'panel' : 'panels'}`
  return (
    <li class={styles.entry}>
      <Icon of={isOfJob(dashboard) ? Boxes : LayoutDashboard} />
      <a href={`dashboard?${new URLSearchParams({ uid }).toString()}`}>{title}</a>
      <span>
        {health !== undefined ? (
          <JobHealth {...health} />
        ) : isOfJob(dashboard) ? (
          'Generated from its metrics'
        ) : (
          [size, ...(tags.length > 0 ? [tags.slice(0, 6).join(', ')] : [])].join(' · ')
        )}
      </span>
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
