// /dashboards: all dashboards of this server by folder, with filters for titles and tags.
import { useState } from 'preact/hooks'
import type { DashboardList, ListedDashboard } from '../../../protocols/http/dashboards.ts'
import { useChoices, useParameter } from '../navigation/address.ts'
import { editsDashboards, useFlags } from '../server/flags.ts'
import { useLater } from '../navigation/later.ts'
import { useApi } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter } from '../design/choices.tsx'
import { matches, countText } from '../text.ts'
import { SwitchedOff } from '../parts/switched-off.tsx'

const tagsMax = 20

export default function DashboardsPage() {
  const [search, setSearch] = useParameter('search')
  const [tags, toggleTag] = useChoices('tag')
  const { answer } = useApi<DashboardList>('api/promhive/dashboards', {}, 30_000)
  const mayEdit = editsDashboards(useFlags())
  const all = answer?.data.dashboards ?? []
  const found = all.filter((one) => matches(search, `${one.title} ${one.folder} ${one.tags.join(' ')}`))
  const shown = found.filter((one) => tags.every((tag) => one.tags.includes(tag)))
  const counts = Map.groupBy(found.flatMap((one) => one.tags), (tag) => tag) // prettier-ignore
  const chips = [...counts]
    .map(([value, some]) => ({ value, name: value.slice(0, 60), count: some.length }))
    .sort((a, b) => b.count - a.count)
  const folders = [...Map.groupBy(shown, ({ folder }) => folder)].sort(([a], [b]) => a.localeCompare(b))
  const problems = answer?.data.problems ?? []
  return (
    <>
      <div class="bar">
        <h1>Dashboards</h1>
        <Filter value={search} set={setSearch} what="dashboards by title, folder or tag" />
        <span class="hint">{answer !== null && `${countText(shown.length)} ${shown.length === 1 ? 'dashboard' : 'dashboards'}`}</span>
        {mayEdit && <Create />}
        <SwitchedOff feature="Editing dashboards" />
      </div>
      {chips.length > 1 && (
        <div class="bar">
          <Chips
            chips={[...chips.slice(0, tagsMax), ...chips.slice(tagsMax).filter(({ value }) => tags.includes(value))]}
            chosen={tags}
            choose={toggleTag}
          />
        </div>
      )}
      {folders.map(([folder, some]) => (
        <section key={folder}>
          {(folder !== '' || folders.length > 1) && <h2>{folder || 'In no folder'}</h2>}
          <ul class="cards dashboards">
            {some
              .toSorted((a, b) => a.title.localeCompare(b.title))
              .map((one) => (
                <Entry key={one.uid} dashboard={one} />
              ))}
          </ul>
        </section>
      ))}
      {answer !== null && shown.length === 0 && (
        <p class="empty">
          {all.length === 0 ? 'There are no dashboards yet. --web.dashboards names a directory of them.' : 'No dashboard fits.'}
        </p>
      )}
      {problems.length > 0 && (
        <details>
          <summary>{countText(problems.length)} files with problems</summary>
          <ul>
            {problems.slice(0, 500).map(({ file, problem: text }, i) => (
              <li key={i}>
                <b class="name">{file}</b>: {text}
              </li>
            ))}
          </ul>
        </details>
      )}
    </>
  )
}

function Create() {
  const [wanted, setWanted] = useState<'NewDashboard' | 'ImportDashboard' | null>(null)
  const dialogs = useLater(wanted !== null, () => import('../dashboard/editing/create.tsx'))
  const Dialog = wanted === null ? undefined : dialogs?.[wanted]
  return (
    <div class="links push">
      <Button onClick={() => setWanted('ImportDashboard')}>Import</Button>
      <Button kind="primary" onClick={() => setWanted('NewDashboard')}>
        New dashboard
      </Button>
      {Dialog !== undefined && <Dialog close={() => setWanted(null)} />}
    </div>
  )
}

function Entry({ dashboard: { uid, title, tags, panels, drawn } }: { dashboard: ListedDashboard }) {
  return (
    <li>
      <a class="name" href={`dashboard?${new URLSearchParams({ uid }).toString()}`}>
        {title}
      </a>
      <span class="quiet small">
        {panels === 0 ? 'made of its metrics' : drawn === panels ? `${panels} panels` : `${drawn} of ${panels} panels`}
      </span>
      <span class="quiet small name push">{tags.slice(0, 6).join(', ')}</span>
    </li>
  )
}
