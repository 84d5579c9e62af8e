// /routes: edits the routes, receivers and templates of a tenant, or those of no tenant.
import { useEffect, useState } from 'preact/hooks'
import type { SavedRoutesData, SavedRoutesParts } from '../../../protocols/http/saved-routes.ts'
import { useParameter } from '../navigation/address.ts'
import { messageOf } from '../server/api.ts'
import { exchange } from '../server/changes.ts'
import { tenantHeader, tenantsWith } from '../server/caller.ts'
import { draft, keepDraft } from '../browser/drafts.ts'
import { Button } from '../design/button.tsx'
import { Choice } from '../design/choices.tsx'
import { Problem } from '../design/notice.tsx'
import { Sure } from '../parts/sure.tsx'
import { timeText } from '../text.ts'
import { exampleParts, RoutesFields } from './notifications/routes-fields.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'

/** Unsaved changes, with the version that they began from. */
type Edited = Readonly<{ parts: SavedRoutesParts; version: string }>

export default function RoutesPage() {
  const tenants = tenantsWith('configure')
  const [tenant, setTenant] = useParameter('tenant', tenants?.[0] ?? '')
  return (
    <>
      <div class="bar">
        <h1>Routes{tenant !== '' && ` of ${tenant}`}</h1>
        {tenants !== null && tenants.length > 1 && <Choice aria-label="Tenant" value={tenant} choose={setTenant} options={tenants} />}
      </div>
      <SwitchedOff feature="Saving routes" />
      <Editor key={tenant} tenant={tenant} />
    </>
  )
}

function Editor({ tenant }: { tenant: string }) {
  const draftKey = `routes ${tenant}`
  const [saved, setSaved] = useState<SavedRoutesData | null>(null)
  const [edited, setEdited] = useState(() => JSON.parse(draft(draftKey) ?? 'null') as Edited | null)
  const [outcome, setOutcome] = useState<Readonly<{ done?: string; problem?: string; isBusy?: boolean }>>({})
  const [isDeleting, setDeleting] = useState(false)
  const edit = (next: Edited | null): void => {
    keepDraft(draftKey, next && JSON.stringify(next))
    setEdited(next)
  }
  const load = async (version = '') =>
    JSON.parse(await exchange('GET', `alertmanager/api/promhive/config?version=${version}`, null, tenantHeader(tenant))) as SavedRoutesData
  const run = (work: () => Promise<void>, done = ''): void => {
    setOutcome({ isBusy: true })
    work().then(
      () => setOutcome({ done }),
      (thrown: unknown) => setOutcome({ problem: messageOf(thrown) }),
    )
  }
  useEffect(() => run(async () => setSaved(await load())), [])
  if (saved === null) return <Problem text={outcome.problem ?? ''} waits />

  const { parts, version } = edited ?? { parts: saved.parts ?? exampleParts(saved.destinations), version: saved.version }
  const reset = async (): Promise<void> => {
    setSaved(await load())
    edit(null)
  }
  const change = async (method: 'POST' | 'DELETE'): Promise<void> => {
    const condition = version === '' ? { 'If-None-Match': '*' } : { 'If-Match': `"${version}"` }
    await exchange(method, 'mimir/api/v1/alerts', method === 'POST' ? JSON.stringify(parts) : null, {
      ...tenantHeader(tenant),
      ...condition,
    })
    await reset()
  }
  const restore = async (earlier: string): Promise<void> => edit({ parts: (await load(earlier)).parts ?? parts, version: saved.version })
  const isBusy = outcome.isBusy === true
  return (
    <div class="form">
      <p class="hint">
        These routes get {tenant === '' ? 'all alerts' : `the alerts of ${tenant}`}, in addition to the routes of the configuration file.{' '}
        {saved.destinations.length === 0
          ? 'No destination is allowed yet: an administrator adds them with --alertmanager.allowed-destination.'
          : `Receivers may connect to ${saved.destinations.join(', ')}.`}
      </p>
      <Problem text={saved.problems.join('; ')} />
      <RoutesFields parts={parts} isReadOnly={isBusy} problem={outcome.problem ?? ''} change={(next) => edit({ parts: next, version })} />
      <p class="bar">
        <Button kind="primary" disabled={isBusy} onClick={() => run(() => change('POST'), 'Saved.')}>
          Save
        </Button>
        <Button disabled={isBusy || edited === null} onClick={() => run(reset)}>
          Discard changes
        </Button>
        <Button disabled={isBusy || saved.version === ''} onClick={() => setDeleting(true)}>
          Delete
        </Button>
        <span class="hint" role="status">
          {edited !== null ? 'Changed, and not in use yet.' : outcome.done || (saved.version === '' && 'An example, which is not in use.')}
        </span>
      </p>
      {saved.versions.length > 0 && <h2>Versions</h2>}
      {saved.versions.map((one, i) => (
        <p key={i} class="bar">
          {timeText(one.timeMs)} {one.version === '' && 'deleted'} {one.author !== '' && `by ${one.author}`}
          {![saved.version, ''].includes(one.version) && (
            <Button onClick={() => run(() => restore(one.version))}>Load into the editor</Button>
          )}
        </p>
      ))}
      {isDeleting && (
        <Sure action="Delete the routes" act={() => run(() => change('DELETE'), 'Deleted.')} close={() => setDeleting(false)}>
          These receivers will get no more notifications, not even when a firing alert is resolved.
        </Sure>
      )}
    </div>
  )
}
