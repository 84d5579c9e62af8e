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
import { dashboardLink, drafted, save, saveAsNew, sourceOf } from './requests.ts'
import { firstTenant, TenantChoice } from '../../parts/tenant-choice.tsx'
import { useForm } from '../../browser/drafts.ts'

/** Loads the dashboard's JSON, has the server apply the edit to it (`drafted`), and saves the result. */
async function addTo(uid: string, edit: DashboardEdit): Promise<string> {
  const { text, version } = await drafted(await sourceOf(uid))
  await save(uid, (await drafted(text, [edit])).text, version)
  return uid
}

export function AddPanel({ exprs, close }: Readonly<{ exprs: readonly string[]; close: () => void }>) {
  const { answer } = useApi<DashboardList>('api/promhive/dashboards')
  // `readOnly` is the reason why a dashboard cannot be changed; '' if it can
  const editable = (answer?.data.dashboards ?? [])
    .filter(({ readOnly }) => readOnly === '')
    .sort((a, b) => a.title.localeCompare(b.title))
  const [{ chosen, tenant, dashboardTitle, title, type }, change, discard] = useForm(`add panel ${exprs.join()}`, {
    chosen: remembered('dashboard'),
    tenant: firstTenant('edit'),
    dashboardTitle: newDashboardTitle,
    title: exprs[0]!.trim().replace(/\s+/g, ' ').slice(0, 80),
    type: 'timeseries',
  })
  /** The chosen dashboard; '' for a new one. */
  const uid = editable.find((one) => one.uid === chosen)?.uid ?? ''
  const unit = useUnit(exprs)
  const [savedUid, setSavedUid] = useState('')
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
    // A new dashboard begins with an empty text
    const saved = await (uid === '' ? saveAsNew(tenant, '', dashboardTitle.trim(), [edit]) : addTo(uid, edit))
    remember('dashboard', saved)
    setSavedUid(saved)
  }
  // `savedUid` is set once the panel has been saved
  if (savedUid !== '')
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
    (one) => [one.uid, one.folder === '' ? one.title : `${one.title} (${one.folder})`] as const,
  )
  return (
    <FormDialog title="Add to dashboard" action="Add" act={add} close={close} discard={discard}>
      <label>
        Dashboard
        <Choice
          value={uid}
          choose={(next) => change({ chosen: next })}
          options={[['', 'A new dashboard'], ...options]}
        />
      </label>
      {uid === '' && (
        <TitleInput
          label="Title of the dashboard"
          value={dashboardTitle}
          set={(next) => change({ dashboardTitle: next })}
        />
      )}
      {uid === '' && <TenantChoice right="edit" value={tenant} choose={(next) => change({ tenant: next })} />}
      <TitleInput label="Title of the panel" value={title} set={(next) => change({ title: next })} />
      <KindChoice needsQueries type={type} set={(next) => change({ type: next })} />
    </FormDialog>
  )
}
