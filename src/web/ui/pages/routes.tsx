// /routes: shows and tests the routes in use, and edits the routes, receivers and templates of a tenant, or those of no
// tenant.
//
// The server keeps earlier versions. The version '' means that nothing is saved, and in the list it marks a deletion.
// `parts` has the Alertmanager configuration as YAML, and the template files.
import { Save, Trash2 } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import type { SavedRoutesData, SavedRoutesParts } from '../../../../protocols/http/saved-routes.ts'
import { useParameter } from '../navigation/address.ts'
import { messageOf } from '../server/api.ts'
import { exchange } from '../server/changes.ts'
import { tenantHeader, tenantsWith } from '../server/caller.ts'
import { useEdits } from '../browser/drafts.ts'
import { Button } from '../design/button.tsx'
import { Choice } from '../design/choices.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { Sure } from '../parts/sure.tsx'
import { timeText } from '../text.ts'
import { exampleParts, RoutesFields } from './notifications/routes-fields.tsx'
import { RoutingTest } from './notifications/notification-routes.tsx'
import { RoutingTree } from './notifications/routing-tree.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'
import { classes } from '../design/classes.ts'
import { List } from '../design/list.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import styles from './notifications/routes.module.css'

/** Unsaved changes, with the version that they began from. */
type Edited = Readonly<{ parts: SavedRoutesParts; version: string }>

const noBody = null

export default function RoutesPage() {
  // The tenants that the user may configure; null if the user is not restricted to some
  const tenants = tenantsWith('configure')
  const [tenant, setTenant] = useParameter('tenant', tenants?.[0] ?? '')
  const about = `These routes get ${tenant === '' ? 'all alerts' : `the alerts of ${tenant}`}, in addition to the routes of the configuration file.`
  return (
    <>
      <PageHeader title={tenant === '' ? 'Routes' : `Routes of ${tenant}`} about={tenant === '' ? undefined : about}>
        {tenants !== null && tenants.length > 1 && (
          <Choice aria-label="Tenant" value={tenant} choose={setTenant} options={tenants} />
        )}
      </PageHeader>
      {tenant === '' && (
        <>
          <RoutingTree />
          <h2>Test routing</h2>
          <RoutingTest />
          <h2>Additional routes</h2>
          <p class="hint">{about}</p>
        </>
      )}
      <SwitchedOff feature="Saving routes" />
      <Editor key={tenant} tenant={tenant} />
    </>
  )
}

function Editor({ tenant }: { tenant: string }) {
  const [saved, setSaved] = useState<SavedRoutesData | null>(null)
  const [edited, edit] = useEdits<Edited>(`routes ${tenant}`)
  const [outcome, setOutcome] = useState<Readonly<{ done?: string; problem?: string; isBusy?: boolean }>>({})
  const [isDeleting, setDeleting] = useState(false)

  /** @param version '' for the current one. */
  const load = async (version = ''): Promise<SavedRoutesData> => {
    const path = `alertmanager/api/promhive/config?version=${version}`
    return JSON.parse(await exchange('GET', path, noBody, tenantHeader(tenant))) as SavedRoutesData
  }
  /** Disables the form during `work`. Afterwards, shows the message `done`, or the error. */
  const run = (work: () => Promise<void>, done = ''): void => {
    setOutcome({ isBusy: true })
    work().then(
      () => setOutcome({ done }),
      (thrown: unknown) => setOutcome({ problem: messageOf(thrown) }),
    )
  }

  useEffect(() => run(async () => setSaved(await load())), [])
  if (saved === null) return <Problem text={outcome.problem ?? ''} waits />

  const { parts, version } = edited ?? {
    parts: saved.parts ?? exampleParts(saved.destinations),
    version: saved.version,
  }
  const reset = async (): Promise<void> => {
    setSaved(await load())
    edit(null)
  }
  const sendChange = async (method: 'POST' | 'DELETE'): Promise<void> => {
    // The server refuses the change if someone else has saved since the editing began
    const condition = version === '' ? { 'If-None-Match': '*' } : { 'If-Match': `"${version}"` }
    const body = method === 'POST' ? JSON.stringify(parts) : noBody
    await exchange(method, 'mimir/api/v1/alerts', body, { ...tenantHeader(tenant), ...condition })
    await reset()
  }
  /** Puts an earlier version into the editor. Saving it then replaces the current version. */
  const restore = async (earlier: string): Promise<void> =>
    edit({ parts: (await load(earlier)).parts ?? parts, version: saved.version })

  const isBusy = outcome.isBusy === true
  const isSaved = saved.version !== ''
  const statusText = (): string => {
    if (edited !== null) return 'Changed, and not in use yet.'
    if (outcome.done) return outcome.done
    return isSaved ? '' : 'An example, which is not in use.'
  }

  return (
    <>
      {!isSaved && <p class="hint">There are none yet. The text below is only a starting point.</p>}
      <Notice kind={saved.destinations.length === 0 ? 'warning' : 'info'}>
        {saved.destinations.length === 0
          ? 'No destination is allowed yet: an administrator adds them with --alertmanager.allowed-destination.'
          : `Receivers may connect to ${saved.destinations.join(', ')}.`}
      </Notice>
      <Problem text={saved.problems.join('; ')} />
      <div class={styles.page}>
        <div class={classes('box form', styles.editor)}>
          <RoutesFields
            parts={parts}
            isReadOnly={isBusy}
            problem={outcome.problem ?? ''}
            change={(next) => edit({ parts: next, version })}
          />
          <div class="bar">
            <Button
              kind="primary"
              icon={Save}
              disabled={isBusy}
              onClick={() => run(() => sendChange('POST'), 'Saved.')}
            >
              Save
            </Button>
            <Button disabled={isBusy || edited === null} onClick={() => run(reset)}>
              Discard changes
            </Button>
            <span class="hint" role="status">
              {statusText()}
            </span>
            <Button
              kind="danger"
              icon={Trash2}
              class="push"
              disabled={isBusy || !isSaved}
              onClick={() => setDeleting(true)}
            >
              Delete
            </Button>
          </div>
        </div>
        {saved.versions.length > 0 && <Versions saved={saved} restore={(earlier) => run(() => restore(earlier))} />}
      </div>
      {isDeleting && (
        <Sure
          action="Delete the routes"
          act={() => run(() => sendChange('DELETE'), 'Deleted.')}
          close={() => setDeleting(false)}
        >
          These receivers will get no more notifications, not even when a firing alert is resolved.
        </Sure>
      )}
    </>
  )
}

const Versions = ({ saved, restore }: Readonly<{ saved: SavedRoutesData; restore: (version: string) => void }>) => (
  <section class={styles.versions}>
    <h2>Versions</h2>
    <List>
      {saved.versions.map(({ timeMs, version, author }, i) => (
        <li key={i}>
          <span class="name">
            <time>{timeText(timeMs)}</time>{' '}
            <span class="quiet">
              {version === '' && 'deleted'} {author !== '' && `by ${author}`}
            </span>
          </span>
          {version !== '' &&
            (version === saved.version ? (
              <State of="good" isBadge children="Current" />
            ) : (
              <Button isSmall onClick={() => restore(version)}>
                Load into the editor
              </Button>
            ))}
        </li>
      ))}
    </List>
  </section>
)
