// /dashboard?uid=…: loads one dashboard, and follows the changes of its file.
import { useEffect, useMemo } from 'preact/hooks'
import type { DashboardData } from '../../../protocols/http/dashboards.ts'
import { go, useAddress } from '../address.ts'
import { valuesForLabels } from '../dashboard/variables/options.ts'
import { Dashboard } from '../dashboard/view.tsx'
import { useApi } from '../load.ts'
import { useOutage } from '../outage.ts'
import { Problem } from '../parts/elements.tsx'

/** An unchanged dashboard costs a response with status 304. */
const pollEveryMs = 10_000

export default function DashboardPage() {
  const { parameters } = useAddress()
  const uid = parameters.get('uid') ?? ''
  const { answer, problem } = useApi<DashboardData>(uid === '' ? '' : 'api/promhive/dashboard', { uid }, pollEveryMs)
  // An unchanged dashboard stays the same object, so that nothing is drawn again
  const content = useMemo(() => JSON.stringify(answer?.data), [answer])
  const dashboard = useMemo(() => answer?.data, [content])
  const outage = useOutage()
  if (uid === '') return <p class="empty">Choose one on the page Dashboards.</p>
  if (dashboard?.uid !== uid) return <Problem text={problem} waits />
  return (
    <>
      {outage === '' && <Problem text={problem} />}
      <Opened key={`${uid} ${parameters.get('timezone')}`} dashboard={dashboard} parameters={parameters} />
    </>
  )
}

/** The dashboard after loading. Links from an alert contain its labels, which set the variables with the same names. */
function Opened({ dashboard, parameters }: { dashboard: DashboardData; parameters: URLSearchParams }) {
  const labels = Object.fromEntries([...parameters].flatMap(([name, value]) => (name.startsWith('label-') ? [[name.slice(6), value]] : [])))
  const hasLabels = Object.keys(labels).length > 0
  useEffect(() => {
    if (!hasLabels) return
    const next = new URLSearchParams([...parameters].filter(([name]) => !name.startsWith('label-')))
    for (const [name, value] of valuesForLabels(dashboard.variables, labels)) next.set(`var-${name}`, value)
    go('dashboard', next, true)
  }, [hasLabels])
  return hasLabels ? null : <Dashboard dashboard={dashboard} parameters={parameters} />
}
