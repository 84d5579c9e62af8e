// /dashboard?uid=…: loads one dashboard, and follows the changes of its file.
import { CopyPlus, LayoutDashboard, Pencil } from 'lucide'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { DashboardData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { go, useAddress } from '../navigation/address.ts'
import { callApi } from '../server/api.ts'
import { nowMs } from '../server/clock.ts'
import { Dashboard } from '../dashboard/view.tsx'
import { editsDashboards, useFlags } from '../server/flags.ts'
import { useLaterIf } from '../navigation/later.ts'
import { useApi } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { LaterEmpty } from '../dashboard/later.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { resolveRange } from '../time/range.ts'

/** Polling is cheap, because the server responds with 304 while the dashboard is unchanged. */
const pollEveryMs = 10_000
const labelPrefix = 'label-'

export default function DashboardPage() {
  const { parameters } = useAddress()
  const uid = parameters.get('uid') ?? ''
  const { answer, again } = useApi<DashboardData>('api/promhive/dashboard', {
    parameters: { uid },
    everyMs: pollEveryMs,
    isEnabled: uid !== '',
  })
  // An unchanged dashboard stays the same object, so that nothing is drawn again
  const content = useMemo(() => JSON.stringify(answer?.data), [answer])
  const dashboard = useMemo(() => answer?.data, [content])

  if (uid === '')
    return (
      <LaterEmpty icon={LayoutDashboard} title="No dashboard is selected">
        Choose one from the <a href="dashboards">list of dashboards</a>.
      </LaterEmpty>
    )
  // The dashboard is still loading, or has failed to. The page's frame shows that
  if (dashboard?.uid !== uid) return null
  return (
    <>
      {dashboard.conflict !== undefined && (
        <Notice>
          This dashboard has a conflict: {dashboard.conflict}. The editor lists all versions; save the right one there.
        </Notice>
      )}
      <LoadedDashboard
        key={`${uid} ${parameters.get('timezone')}`}
        dashboard={dashboard}
        parameters={parameters}
        reload={again}
      />
    </>
  )
}

type LoadedProps = Readonly<{ dashboard: DashboardData; parameters: URLSearchParams; reload: () => void }>

/**
 * The dashboard after loading. A link from an alert has the alert's labels as parameters `label-…`. These are first
 * converted to values of the dashboard's variables.
 */
function LoadedDashboard({ dashboard, parameters, reload }: LoadedProps) {
  const labelParameters = [...parameters].filter(([name]) => name.startsWith(labelPrefix))
  const labels = Object.fromEntries(labelParameters.map(([name, value]) => [name.slice(labelPrefix.length), value]))
  // While this is true, the page shows "Loading …". The effect replaces the labels in the URL
  const hasLabels = Object.keys(labels).length > 0

  useEffect(() => {
    if (!hasLabels) return

    const next = new URLSearchParams([...parameters].filter(([name]) => !name.startsWith(labelPrefix)))
    const { startMs, endMs } = resolveRange(
      { from: next.get('from') ?? dashboard.from, to: next.get('to') ?? dashboard.to },
      nowMs(),
    )
    const range = { start: String(startMs / 1000), end: String(endMs / 1000) }

    const controller = new AbortController()
    // A failure is ignored here. The later request for the variable's options would fail too, and show the error
    const labelValues = (label: string, selector: string): Promise<readonly string[]> =>
      callApi<readonly string[]>(
        `api/v1/label/${label}/values`,
        { ...range, 'match[]': selector },
        controller.signal,
      ).then(
        ({ data }) => data,
        () => [],
      )

    void import('../dashboard/variables/options.ts').then(async ({ valuesForLabels }) => {
      const values = await valuesForLabels(dashboard.variables, labels, labelValues)
      for (const [name, value] of values) next.set(`var-${name}`, value)
      if (!controller.signal.aborted) go('dashboard', next, { replace: true })
    })
    return () => controller.abort()
  }, [hasLabels])

  if (hasLabels) return <Problem text="" waits />
  return <Editable dashboard={dashboard} parameters={parameters} reload={reload} />
}

/** Loads the editor if the URL has `edit`. */
function Editable({ dashboard, parameters, reload }: LoadedProps) {
  const mayEdit = editsDashboards(useFlags())
  const { uid, readOnly: readOnlyReason } = dashboard
  const isWritable = readOnlyReason === ''
  const isEditing = mayEdit && isWritable && parameters.has('edit')
  const [isCopying, setCopying] = useState(false)
  const Editor = useLaterIf(isEditing, async () => (await import('../dashboard/editing/edit-mode.tsx')).Editor)
  const Copy = useLaterIf(isCopying, async () => (await import('../dashboard/editing/create.tsx')).CopyDashboard)

  const setEditing = (isOn: boolean): void => {
    const next = new URLSearchParams(location.search)
    if (isOn) next.set('edit', '1')
    else next.delete('edit')
    go('dashboard', next, { replace: true })
  }
  if (isEditing && Editor !== null)
    return <Editor uid={uid} parameters={parameters} close={() => (reload(), setEditing(false))} />

  const action = isWritable ? (
    <Button icon={Pencil} onClick={() => setEditing(true)}>
      <span>Edit</span>
    </Button>
  ) : (
    <Button
      icon={CopyPlus}
      title={`This dashboard cannot be changed: ${readOnlyReason}`}
      onClick={() => setCopying(true)}
    >
      <span>Save a copy</span>
    </Button>
  )
  return (
    <>
      <Dashboard dashboard={dashboard} parameters={parameters} action={mayEdit && action} />
      {isCopying && Copy !== null && <Copy dashboard={dashboard} close={() => setCopying(false)} />}
    </>
  )
}
