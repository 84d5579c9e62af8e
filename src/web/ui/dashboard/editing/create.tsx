// Dialogs that create a dashboard: an empty one, a copy, or one from a file or pasted JSON.
//
// `saveAsNew(tenant, json, title)` saves a dashboard under a new uid, and begins an empty one if `json` is ''. The
// tenant is '' for users who are not restricted to tenants. `useForm` keeps a form's input across reloads until
// `discard` is called.
import { useState } from 'preact/hooks'
import { tenantUid, type DashboardData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { goTo } from '../../navigation/address.ts'
import { Problem } from '../../design/notice.tsx'
import { DropZone } from './drop-zone.tsx'
import { FormDialog, TitleInput } from './form-dialog.tsx'
import { newDashboardTitle } from './titles.ts'
import { fileText } from './file-text.ts'
import { dashboardLink, drafted, failureKind, messageOf, save, saveAsNew, sourceOf } from './requests.ts'
import { firstTenant, TenantChoice } from '../../parts/tenant-choice.tsx'
import { useForm } from '../../browser/drafts.ts'

type Closable = Readonly<{ close: () => void }>

export function NewDashboard({ close }: Closable) {
  const [{ title, tenant }, change, discard] = useForm('new dashboard', {
    title: newDashboardTitle,
    tenant: firstTenant('edit'),
  })
  const act = async (): Promise<void> => goTo(`${dashboardLink(await saveAsNew(tenant, '', title.trim()))}&edit=1`)
  return (
    <FormDialog title="New dashboard" action="Create" act={act} close={close} discard={discard}>
      <TitleInput label="Title" value={title} set={(next) => change({ title: next })} />
      <TenantChoice right="edit" value={tenant} choose={(next) => change({ tenant: next })} />
    </FormDialog>
  )
}

export function CopyDashboard({ dashboard, close }: Closable & Readonly<{ dashboard: DashboardData }>) {
  const [{ title, tenant }, change, discard] = useForm(`copy ${dashboard.uid}`, {
    title: `${dashboard.title} (copy)`,
    tenant: firstTenant('edit'),
  })
  const act = async (): Promise<void> =>
    goTo(`${dashboardLink(await saveAsNew(tenant, await sourceOf(dashboard.uid), title.trim()))}&edit=1`)
  return (
    <FormDialog title="Save a copy" action="Save" act={act} close={close} discard={discard}>
      <p>This dashboard cannot be changed, because {dashboard.readOnly}. A copy can.</p>
      <TitleInput label="Title" value={title} set={(next) => change({ title: next })} />
      <TenantChoice right="edit" value={tenant} choose={(next) => change({ tenant: next })} />
    </FormDialog>
  )
}

/** An imported dashboard keeps its uid, unless that is invalid or taken, because other dashboards link to it by uid. */
export function ImportDashboard({ close }: Closable) {
  const [{ text, tenant }, change, discard] = useForm('import', { text: '', tenant: firstTenant('edit') })
  /** True after the server has refused the uid, because it exists. The next attempt then imports a copy. */
  const [isTaken, setTaken] = useState(false)
  const [fileProblem, setFileProblem] = useState('')
  const show = (next: string, problem = ''): void => {
    change({ text: next })
    setTaken(false)
    setFileProblem(problem)
  }
  const load = (file: File | undefined): void => {
    if (file !== undefined) fileText(file).then(show, (thrown: unknown) => show('', messageOf(thrown)))
  }
  const act = async (): Promise<void> => {
    // The server parses the text, without saving it
    const { uid, title } = (await drafted(text)).dashboard
    if (isTaken || !/^[\w-]{1,40}$/.test(uid))
      return goTo(dashboardLink(await saveAsNew(tenant, text, isTaken ? `${title} (copy)` : title || 'Imported')))
    try {
      // Null: there must be no earlier version
      await save(tenantUid(uid, tenant), text, null)
    } catch (thrown) {
      setTaken(failureKind(thrown) === 'conflict')
      throw thrown
    }
    goTo(dashboardLink(tenantUid(uid, tenant)))
  }
  return (
    <FormDialog
      title="Import a dashboard"
      action={isTaken ? 'Import as a copy' : 'Import'}
      act={act}
      close={close}
      discard={discard}
    >
      <DropZone choose={load} />
      <Problem text={fileProblem} />
      <label>
        JSON, as Grafana exports it
        <textarea required spellcheck={false} value={text} onInput={(event) => show(event.currentTarget.value)} />
      </label>
      <TenantChoice right="edit" value={tenant} choose={(next) => change({ tenant: next })} />
    </FormDialog>
  )
}
