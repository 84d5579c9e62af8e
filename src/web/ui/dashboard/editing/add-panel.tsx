// The dialog "Add to dashboard" of the query page. It adds the page's expressions as one panel to an existing or new
// dashboard, and saves that dashboard.
import { useState } from 'preact/hooks'
import type { DashboardEdit } from '../../../../../protocols/http/dashboards/edits.ts'
import type { DashboardList } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { goTo } from '../../navigation/address.ts'
import { useApi } from '../../server/load.ts'
import { Choice } from '../../design/choices.tsx'
import { remember, remembered } from '../../browser/remembered.ts'
import { useUnit } from '../../graphs/use-unit.ts'
import { FormDialog, TitleInput } from './form-dialog.tsx'
import { newDashboardTitle } from './titles.ts'
import { KindChoice } from './kind-choice.tsx'
import { dashboardLink, requestDraft, emptyDashboard, save, saveAsNew, fetchSource } from './requests.ts'
import { firstTenant, TenantChoice } from '../../parts/tenant-choice.tsx'
import { useForm } from '../../browser/drafts.ts'

/** In place of a uid: the choice to create a dashboard. */
const newDashboard = ''
const suggestedTitleCharsMax = 80

/** Loads the dashboard's JSON, has the server apply the edit to it, and saves the result. */
async function addTo(uid: string, edit: DashboardEdit): Promise<string> {
  const original = await requestDraft(await fetchSource(uid))
  const edited = await requestDraft(original.text, [edit])
  await save(uid, edited.text, original.version)
  return uid
}

export function AddPanel({ exprs, close }: Readonly<{ exprs: readonly string[]; close: () => void }>) {
  const { answer } = useApi<DashboardList>('api/promhive/dashboards')
  // `readOnly` is the reason why a dashboard cannot be changed; '' if it can
  const editable = (answer?.data.dashboards ?? [])
    .filter(({ readOnly }) => readOnly === '')
    .sort((a, b) => a.title.localeCompare(b.title))

  // `useForm` keeps the input across reloads until `discard` is called. `chosen` is the uid of a dashboard
  const [{ chosen, tenant, dashboardTitle, title, type }, change, discard] = useForm(`add panel ${exprs.join()}`, {
    chosen: remembered('dashboard'),
    tenant: firstTenant('edit'),
    dashboardTitle: newDashboardTitle,
    title: exprs[0]!.trim().replace(/\s+/g, ' ').slice(0, suggestedTitleCharsMax),
    type: 'timeseries',
  })
  const uid = editable.find((dashboard) => dashboard.uid === chosen)?.uid ?? newDashboard
  const isNew = uid === newDashboard
  const unit = useUnit(exprs)
  /** Null until the panel has been saved. */
  const [savedUid, setSavedUid] = useState<string | null>(null)

  const add = async (): Promise<void> => {
    // No unit is set in two cases: Grafana has none for seconds since 1970 (`time`), and for a heat map the server
    // derives the unit from the buckets
    const edit = {
      kind: 'add',
      title: title.trim(),
      type,
      unit: unit === 'time' || type === 'heatmap' ? '' : unit,
      exprs,
    } as const
    const targetUid = await (isNew
      ? saveAsNew(tenant, emptyDashboard, dashboardTitle.trim(), [edit])
      : addTo(uid, edit))
    remember('dashboard', targetUid)
    setSavedUid(targetUid)
  }

  if (savedUid !== null)
    return (
      <FormDialog
        title="Add to dashboard"
        action="Open the dashboard"
        act={async () => goTo(dashboardLink(savedUid))}
        close={close}
        isDone
      >
        <p role="status">The panel is saved.</p>
      </FormDialog>
    )

  if (answer === null) return null
  const options = editable.map(
    (dashboard) =>
      [dashboard.uid, dashboard.folder === '' ? dashboard.title : `${dashboard.title} (${dashboard.folder})`] as const,
  )
  return (
    <FormDialog title="Add to dashboard" action="Add" act={add} close={close} discard={discard}>
      <label>
        Dashboard
        <Choice
          value={uid}
          choose={(next) => change({ chosen: next })}
          options={[[newDashboard, 'A new dashboard'], ...options]}
        />
      </label>
      {isNew && (
        <TitleInput
          label="Title of the dashboard"
          value={dashboardTitle}
          set={(next) => change({ dashboardTitle: next })}
        />
      )}
      {isNew && <TenantChoice right="edit" value={tenant} choose={(next) => change({ tenant: next })} />}
      <TitleInput label="Title of the panel" value={title} set={(next) => change({ title: next })} />
      <KindChoice needsQueries type={type} set={(next) => change({ type: next })} />
    </FormDialog>
  )
}
